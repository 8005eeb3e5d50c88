namespace RaftMQ.Storage.Inspection;

/// <summary>Receives the records of a log in order during an inspection.</summary>
public interface ILogVisitor
{
    /// <summary>Whether the visitor wants the entries with this index. The payloads of unwanted entries are not copied.</summary>
    bool Wants(LogIndex index);

    /// <summary>Receives an entry. A later truncation may remove the entry.</summary>
    void Entry(in LogEntry entry);

    /// <summary>Receives a truncation: all entries from this index on are removed.</summary>
    void Truncation(LogIndex from);

    /// <summary>Receives a report of damage. Records may be missing before the next record.</summary>
    void Damage(Finding finding);
}
