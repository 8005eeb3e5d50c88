using System.Reflection;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Messages;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Tests;

/// <summary>Changes one to three fields of a message: by one, to the end of their range, or to a random value.</summary>
internal sealed class FieldChanges(Random random)
{
    /// <summary>Values at which a limit begins or a number overflows.</summary>
    private static readonly long[] Limits =
    [
        0, -1, int.MaxValue, uint.MaxValue, Message.MaxTimeMs, (long)EntryRules.MaxSnapshotIndex,
        (long)Message.MaxEntry, (long)(ulong.MaxValue >> 8), long.MaxValue,
    ];

    public static LogEntry[] EntriesOf(PeerMessage message) => message switch
    {
        RaftPeerMessage { Message: AppendEntries append } => append.Entries.ToArray(),
        BootstrapMessage first => [first.Entry],
        _ => [],
    };

    /// <summary>Returns a message with changed fields. Sender and receiver stay, because the transport checks them.</summary>
    public object To(object message)
    {
        for (int i = random.Next(1, 4); i > 0; i--)
        {
            message = Change(message);
        }

        return message;
    }

    private object Change(object record)
    {
        ConstructorInfo constructor = record.GetType().GetConstructors().MaxBy(
            candidate => candidate.GetParameters().Length)!;
        ParameterInfo[] fields = constructor.GetParameters();
        object?[] values = [.. fields.Select(field => record.GetType().GetProperty(field.Name!)!.GetValue(record))];
        int[] changeable = [.. Enumerable.Range(0, fields.Length).Where(i => fields[i].Name is not ("From" or "To"))];
        int which = changeable[random.Next(changeable.Length)];
        values[which] = Other(values[which]!);
        return constructor.Invoke(values);
    }

    private object Other(object value) => value switch
    {
        bool flag => !flag,
        byte number => (byte)(number + random.Next(1, 256)),
        int number => (int)Other((long)number),
        uint number => (uint)Other((long)number),
        ulong number => (ulong)Other((long)number),
        long number => Other(number),
        Enum kind => Enum.GetValues(kind.GetType()).GetValue(random.Next(Enum.GetValues(kind.GetType()).Length))!,
        ReadOnlyMemory<byte> bytes => new ReadOnlyMemory<byte>(Other(bytes.ToArray())),
        ReadOnlyMemory<LogEntry> entries => new ReadOnlyMemory<LogEntry>(Other(entries.ToArray())),
        _ => Change(value),
    };

    public long Other(long number) => random.Next(6) switch
    {
        0 => number - 1,
        1 => number + 1,
        2 => random.Next(20),
        3 => random.NextInt64(),
        4 => Limits[random.Next(Limits.Length)],
        _ => Limits[random.Next(Limits.Length)] + random.Next(-2, 3),
    };

    public byte[] Other(byte[] bytes)
    {
        for (int i = random.Next(3); i > 0 && bytes.Length > 0; i--)
        {
            bytes[random.Next(bytes.Length)] = (byte)random.Next(random.Next(2) == 0 ? 8 : 256);
        }

        return random.Next(3) == 0 ? bytes[..random.Next(bytes.Length + 1)] : bytes;
    }

    private LogEntry AnyEntry() => new(
        new LogIndex((ulong)random.Next(30)), new Term((ulong)random.Next(5)), (EntryKind)random.Next(1, 5),
        new LogTime(random.Next(5)), default);

    private LogEntry[] Other(LogEntry[] entries)
    {
        int at = random.Next(entries.Length + 1);
        return random.Next(3) switch
        {
            0 => entries[at..],
            1 when at < entries.Length => [.. entries[..at], (LogEntry)Change(entries[at]), .. entries[(at + 1)..]],
            _ => [.. entries, AnyEntry()],
        };
    }
}
