using System.Buffers.Binary;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>What one node learns from the <see cref="ImportHistory"/> at its start, and how it adds to it.</summary>
public sealed class EarlierImports
{
    private readonly BrokerSession _session;
    private readonly ImportHistory _history;

    private EarlierImports(BrokerSession session, ImportHistory history, bool isUntouched)
    {
        _session = session;
        _history = history;
        IsClusterNew = history.Records.IsEmpty ? isUntouched : history.Records.All(record => record.Fingerprints.IsEmpty);
    }

    /// <summary>Whether nobody has changed the cluster, except for a first import that has not ended.</summary>
    public bool IsClusterNew { get; }

    /// <summary>Whether there may have been imports that nobody has recorded, because the cluster had an older version.</summary>
    public bool AreUnknown => _history.Records.IsEmpty && !IsClusterNew
        && !new ClusterFeatures(_session.Node.Status.RecoveredVersion ?? _session.Features.Version).RecordsImports;

    private uint Node => _session.Broker.Configuration.Node.Value;

    /// <param name="session">The session of the node's setup.</param>
    /// <exception cref="ProblemException">The cluster is not available.</exception>
    public static async Task<EarlierImports> ReadAsync(BrokerSession session)
    {
        // A first user takes two changes: the user and its permission.
        AccessOptions options = session.Broker.Options;
        int firstChanges = (options.FirstUser is null ? 0 : 2) + (options.AdminPasswordHash is null ? 0 : 1);

        // The history is read last. So it has the record with which another node has begun the import that this node sees.
        ImportState state = await session.VirtualHosts.ReadForImportAsync();
        bool isUntouched =
            state.Accounts.Version <= firstChanges && state.Definitions is { Queues: [], Policies: [], Bindings: [] };
        return new EarlierImports(session, await session.ReadAsync(engine => engine.ImportHistory), isUntouched);
    }

    /// <summary>
    /// The definitions that need no import: those that this node had at its last start, and those that other nodes have recorded
    /// since. So a change is imported once, by the first node that sees it, and a node with an old file undoes nothing. A node
    /// without a record of its own takes all records.
    /// </summary>
    public HashSet<ulong> Fingerprints()
    {
        int own = Array.FindIndex([.. _history.Records], record => record.Node == Node);
        return [.. _history.Records.Skip(own).SelectMany(record => record.Fingerprints.ToArray().Chunk(sizeof(ulong)))
            .Where(bytes => bytes.Length == sizeof(ulong)).Select(bytes => BinaryPrimitives.ReadUInt64LittleEndian(bytes))];
    }

    /// <summary>Stores what this node has imported, unless its record has that already.</summary>
    /// <returns>Whether the record has changed.</returns>
    /// <exception cref="ProblemException">The cluster is unavailable or full.</exception>
    public async Task<bool> RecordAsync(IReadOnlySet<ulong> fingerprints)
    {
        ulong[] sorted = [.. fingerprints.Order().Take(RecordImport.MaxBytes / sizeof(ulong))];
        byte[] bytes = new byte[sorted.Length * sizeof(ulong)];
        for (int i = 0; i < sorted.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(i * sizeof(ulong)), sorted[i]);
        }

        if (_history.Records.Any(record => record.Node == Node && record.Fingerprints.Span.SequenceEqual(bytes)))
        {
            return false;
        }

        await _session.ExecuteAsync(new RecordImport(Node, bytes), "");
        return true;
    }
}
