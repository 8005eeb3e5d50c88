namespace RaftMQ.Testing;

/// <summary>
/// Generates the tables between <c>&lt;!-- begin NAME --&gt;</c> and <c>&lt;!-- end NAME --&gt;</c> in <c>docs/reference</c>.
/// </summary>
public static class ReferencePages
{
    /// <summary>A cell for which the code has no text. The row with the same first cell in the page supplies the text.</summary>
    public const string ByHand = "(write this cell by hand)";

    /// <summary>The root folder of the repository.</summary>
    public static string Root()
    {
        DirectoryInfo folder = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "RaftMQ.slnx")))
        {
            folder = folder.Parent.ShouldNotBeNull("the tests run inside the repository");
        }

        return folder.FullName;
    }

    public static string PathOf(string page) => Path.Combine(Root(), "docs", "reference", page);

    /// <summary>The lines of a page.</summary>
    public static string[] Read(string page) => File.ReadAllLines(PathOf(page));

    /// <summary>Fails if the block is not this table. <c>scripts/regenerate</c> writes the table instead.</summary>
    public static void ShouldHaveTable(string page, string block, string[] titles, IEnumerable<string[]> rows)
    {
        string[] lines = Read(page);
        int begin = Array.IndexOf(lines, $"<!-- begin {block} -->") + 1;
        int end = Array.IndexOf(lines, $"<!-- end {block} -->");
        (begin > 0 && end >= begin).ShouldBeTrue($"{page} needs the lines <!-- begin {block} --> and <!-- end {block} -->");

        string[] written = lines[begin..end];
        string rule = $"|{string.Concat(titles.Select(_ => "---|"))}";
        string[] table = ["", Line(titles, []), rule, .. rows.Select(row => Line(row, written)), ""];
        GeneratedFile.ShouldHave(PathOf(page), string.Join('\n', lines[..begin].Concat(table).Concat(lines[end..])) + '\n');
        table.Where(line => line.Contains(ByHand, StringComparison.Ordinal)).ShouldBeEmpty($"complete these rows of {page}");
    }

    private static string Line(string[] cells, string[] written)
    {
        string[] old = written.FirstOrDefault(line => line.StartsWith($"| {cells[0]} | ", StringComparison.Ordinal))?[2..^2]
            .Split(" | ") ?? [];
        IEnumerable<string> texts = cells.Select((cell, column) => cell == ByHand && column < old.Length
            ? old[column]
            : cell.ReplaceLineEndings(" ").Replace("|", "\\|", StringComparison.Ordinal));
        return $"| {string.Join(" | ", texts)} |";
    }
}
