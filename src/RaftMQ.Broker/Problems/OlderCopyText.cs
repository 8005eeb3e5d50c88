namespace RaftMQ.Broker.Problems;

/// <summary>Explains why a node whose data folder is an older copy no longer takes part in its cluster.</summary>
public static class OlderCopyText
{
    public static string Describe(OlderCopy copy)
    {
        if (copy.IsReplaced)
        {
            return "this node no longer takes part in its cluster, because another process was started with a copy of its data "
                + "folder; stop one of the two, and never start a copy: a new node gets its data from the others";
        }

        string entry = copy.ConfirmedIndex == LogIndex.Zero ? string.Empty : $" and entry {copy.ConfirmedIndex}";
        return "this node no longer takes part in its cluster, because its data folder is an older copy: "
            + $"it ends at term {copy.Term} and entry {copy.LastIndex}, "
            + $"and the node has confirmed term {copy.ConfirmedTerm}{entry} to node {copy.ReportedBy}; "
            + "stop the node, move all files out of its data folder, and start it again: "
            + "the other nodes send it everything";
    }
}
