using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Every entry that was in any log. An index and a term identify one entry and all earlier entries (I4). So the same pair must
/// always have the same content and the same previous term. By induction this is the Log Matching Property of §5.3.
/// </summary>
internal sealed class KnownEntries(Findings findings)
{
    private readonly Dictionary<(ulong Index, ulong Term), (LogEntry Entry, ulong TermBefore)> _entries = [];

    /// <summary>Returns an entry that some server has had.</summary>
    public bool TryGet(ulong index, ulong term, out LogEntry entry)
    {
        bool found = _entries.TryGetValue((index, term), out (LogEntry Entry, ulong TermBefore) known);
        entry = known.Entry;
        return found;
    }

    /// <summary>Returns the log that ends with an entry, from its first entry on.</summary>
    public Stack<LogEntry> LogUpTo(LogPosition last)
    {
        var log = new Stack<LogEntry>();
        for ((ulong index, ulong term) = (last.Index.Value, last.Term.Value); index > 0; index--)
        {
            (LogEntry entry, term) = _entries[(index, term)];
            log.Push(entry);
        }

        return log;
    }

    /// <summary>
    /// Records that a server has this entry after an entry of the given term. Checks the entry against its earlier copies.
    /// </summary>
    public void Record(ServerId server, in LogEntry entry, ulong termBefore)
    {
        findings.Checks++;
        if (_entries.TryAdd((entry.Index.Value, entry.Term.Value), (entry, termBefore)))
        {
            return;
        }

        (LogEntry known, ulong knownBefore) = _entries[(entry.Index.Value, entry.Term.Value)];
        bool isSame = known.Kind == entry.Kind && known.Time == entry.Time
            && (known.Payload.Equals(entry.Payload) || known.Payload.Span.SequenceEqual(entry.Payload.Span));
        if (!isSame || knownBefore != termBefore)
        {
            findings.Report(
                "I4",
                $"entry {entry.Position} on server {server} ({entry.Kind}, {entry.Payload.Length} bytes, after term "
                + $"{termBefore}) differs on another server "
                + $"({known.Kind}, {known.Payload.Length} bytes, after term {knownBefore})");
        }
    }
}
