namespace RaftMQ.Broker.Definitions;

/// <summary>Collects the report of an import. The report has a bounded size, whatever the file has.</summary>
internal sealed class ImportNotes(ImportOptions options)
{
    /// <summary>How many items get the same warning by name. So a frequent warning does not push the others out.</summary>
    private const int MaxEqualWarnings = 10;

    private readonly Dictionary<string, int> _counts = [];
    private readonly Dictionary<(string Kind, string Text), int> _equalWarnings = [];
    private readonly List<ImportNote> _problems = [];
    private readonly List<ImportNote> _skipped = [];
    private readonly List<ImportNote> _warnings = [];
    private int _omitted;

    public bool HasProblems => _problems.Count > 0;

    public void Count(ImportItem item) => _counts[item.Kind] = _counts.GetValueOrDefault(item.Kind) + 1;

    /// <summary>Refuses the file because of an invalid item.</summary>
    public void Refuse(ImportItem item, string text) => Add(_problems, item.NoteOf(text));

    /// <summary>Like <see cref="Refuse"/>, for checks and for the steps of a dry run, which run concurrently.</summary>
    public void RefuseConcurrently(ImportItem item, string text, bool dependsOnClients)
    {
        lock (_warnings)
        {
            Add(_problems, item.NoteOf(text) with { DependsOnClients = dependsOnClients });
        }
    }

    /// <summary>Refuses the file because of a valid item; see <see cref="ImportNote.DependsOnClients"/>.</summary>
    public void RefuseForNow(ImportItem item, string text) => Add(_problems, item.NoteOf(text) with { DependsOnClients = true });

    /// <summary>Refuses the file because of an unsupported item, or notes that the item is left out.</summary>
    public void Unsupported(ImportItem item, string text) =>
        Add(options.SkipUnsupported ? _skipped : _problems, item.NoteOf(text) with { Unsupported = true });

    /// <summary>Notes an item that is left out, but is no reason to refuse the file.</summary>
    public void Skip(ImportItem item, string text) => Add(_skipped, item.NoteOf(text));

    /// <summary>Thread-safe, because the steps of an import run concurrently.</summary>
    public void Warn(ImportItem item, string text)
    {
        ImportNote note = item.NoteOf(text);
        lock (_warnings)
        {
            int before = _equalWarnings.GetValueOrDefault((note.Kind, note.Text));
            if (before >= MaxEqualWarnings || Add(_warnings, note))
            {
                _equalWarnings[(note.Kind, note.Text)] = before + 1;
            }
        }
    }

    public ImportReport ToReport()
    {
        foreach (((string kind, string text), int count) in _equalWarnings.Where(each => each.Value > MaxEqualWarnings))
        {
            Add(_warnings, new ImportNote(kind, "", $"the same warning for {count - MaxEqualWarnings} more items: {text}"));
        }

        return new ImportReport(!HasProblems, options.DryRun, _counts, _problems, _skipped, _warnings, _omitted);
    }

    private bool Add(List<ImportNote> notes, ImportNote note)
    {
        if (notes.Count == ImportReport.MaxNotes)
        {
            _omitted++;
            return false;
        }

        notes.Add(note);
        return true;
    }
}

/// <summary>Identifies an item of a definitions file; see <see cref="ImportNote"/>.</summary>
internal readonly record struct ImportItem(string Kind, string Name, string? Host = null)
{
    /// <summary>The maximum length of each text in a note, in characters. Every valid name is shorter.</summary>
    private const int MaxCharacters = 600;

    /// <summary>The file as a whole.</summary>
    public static ImportItem File { get; } = new("file", "");

    public ImportNote NoteOf(string text) => new(Kind, Printable(Name), Printable(text), Host is null ? null : Printable(Host));

    /// <summary>Shortens a text and replaces its control characters, because notes reach terminals and logs.</summary>
    private static string Printable(string text) =>
        string.Concat(text.EnumerateRunes().Take(MaxCharacters).Select(rune => Rune.IsControl(rune) ? new('?') : rune));
}
