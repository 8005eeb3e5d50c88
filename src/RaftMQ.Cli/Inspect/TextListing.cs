namespace RaftMQ.Cli.Inspect;

/// <summary>
/// Lists entries, one in each line, in the order in which they were written. Truncations and damage are listed between the
/// entries.
/// </summary>
internal sealed class TextListing(TextWriter output, IndexRange range) : ILogVisitor
{
    private bool _hasTitle;

    public bool Wants(LogIndex index) => range.Holds(index);

    public void Entry(in LogEntry entry)
    {
        if (!_hasTitle)
        {
            _hasTitle = true;
            output.WriteLine("     index    term  kind        time                          bytes  what");
        }

        string line = string.Create(
            CultureInfo.InvariantCulture,
            $"{entry.Index,10}  {entry.Term,6}  {EntryText.KindOf(entry.Kind),-10}  {EntryText.TimeOf(entry.Time),-24}  "
            + $"{entry.Payload.Length,9:N0}  {EntryText.ContentOf(entry)}");
        output.WriteLine(line.TrimEnd());
    }

    public void Truncation(LogIndex from)
    {
        if (from.Value <= range.Last)
        {
            output.WriteLine($"            entries from {from} on are dropped here: replaced by entries of another leader");
        }
    }

    public void Damage(Finding finding) => output.WriteLine($"            {InspectionText.Describe(finding)}");
}
