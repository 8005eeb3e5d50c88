using System.Text.Encodings.Web;
using System.Text.Json;

namespace RaftMQ.Server.Commands.Queues;

/// <summary>
/// Lines with columns. People get them aligned and with titles. Programs get one tab between two
/// columns, no titles, and nothing is cut.
/// </summary>
/// <param name="titles">The titles of the columns; empty if the first column says
/// everything.</param>
internal sealed class Table(params string[] titles)
{
    private const int MostCharacters = 60;
    private const string Gap = "  ";

    private readonly List<string[]> _rows = [];

    public bool IsEmpty => _rows.Count == 0;

    /// <summary>Adds a line.</summary>
    public void Add(params IEnumerable<string> cells) => _rows.Add([.. cells.Select(Printable)]);

    /// <summary>The lines, without a line break at the end.</summary>
    /// <param name="isTerminal">Whether a person reads them.</param>
    public string Text(bool isTerminal)
    {
        if (!isTerminal)
        {
            return string.Join('\n', _rows.Select(row => string.Join('\t', row)));
        }

        IEnumerable<string[]> rows = _rows.Select(row => row.Select(Cut).ToArray());
        string[][] lines = [.. titles.Length > 0 ? rows.Prepend(titles) : rows];
        int[] widths = [.. Enumerable.Range(0, lines.Max(line => line.Length))
            .Select(column => lines.Max(line => column < line.Length ? line[column].Length : 0))];
        return string.Join('\n', lines.Select(line =>
            string.Join(Gap, line.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd()));
    }

    /// <summary>
    /// A message or a name may have anything in it. Control characters would end the line, or
    /// change the terminal.
    /// </summary>
    public static string Printable(string cell) =>
        cell.Any(char.IsControl) ? JsonEncodedText.Encode(cell, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).Value : cell;

    private static string Cut(string cell) => cell.Length > MostCharacters ? $"{cell[..(MostCharacters - 1)]}…" : cell;
}
