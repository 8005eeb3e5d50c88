using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Texts that a search of raw bytes can trace to one message, for <see cref="PromiseKind.Erasure"/>. A block stores a text as its
/// difference to another one. So a mark begins and ends with random letters, and its number stays in one piece.
/// </summary>
public static class Marks
{
    private static readonly Regex Number = new("<([0-7][0-9a-f]{7})>");

    public static string Of(int number)
    {
        var random = new RandomSource((ulong)number);
        return $"{Letters()}<{number:x8}>{Letters()}";

        string Letters() => new([.. Enumerable.Range(0, 4).Select(_ => (char)('a' + random.Below(26)))]);
    }

    /// <summary>The numbers of all marks in some bytes.</summary>
    public static IEnumerable<int> In(ReadOnlySpan<byte> bytes) =>
        Number.Matches(Encoding.Latin1.GetString(bytes)).Select(match => Convert.ToInt32(match.Groups[1].Value, 16));

    /// <summary>Checks that a snapshot has only the marks that a user can still read in a queue or in the trash.</summary>
    /// <returns>Null if the promise holds.</returns>
    public static BrokenPromise? CheckSnapshot(QueueEngine engine)
    {
        using EngineSnapshot snapshot = engine.Capture();
        HashSet<int> found = [.. snapshot.Encode(chunkBytes: 1 << 20).SelectMany(chunk => In(chunk.Span))];
        EngineState state = engine.State;
        IEnumerable<Queue> queues = state.Queues.InOrder.Concat(state.Queues.PendingCleanup)
            .Concat(state.Trash.InOrder.Select(entry => entry.Queue).OfType<Queue>());
        found.ExceptWith(
            from queue in found.Count == 0 ? [] : queues
            from stored in queue.Messages.InOrder()
            let origin = queue.Messages.OriginOf(stored.Position, stored.Message)
            where origin is not null
            from number in In(origin.Encoded.Span)
            select number);
        return found.Count == 0 ? null
            : new(PromiseKind.Erasure, $"a snapshot has {found.Count} keys or notes of removed messages");
    }
}
