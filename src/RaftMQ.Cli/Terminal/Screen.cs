namespace RaftMQ.Cli.Terminal;

/// <summary>
/// Shows a text in place of the previous text, on the alternate screen of a terminal. Disposing restores the previous screen.
/// </summary>
internal sealed class Screen : IDisposable
{
    private const string Enter = "\e[?1049h\e[?25l";
    private const string Leave = "\e[?25h\e[?1049l";
    private const string Home = "\e[H";
    private const string ClearLine = "\e[K";
    private const string ClearRest = "\e[J";

    private readonly TextWriter _terminal;

    public Screen(TextWriter terminal) => (_terminal = terminal).Write(Enter);

    /// <summary>Replaces the screen with a text. Long lines are wrapped, and lines below the last row are left out.</summary>
    /// <param name="width">The columns of the terminal; 0 if unknown.</param>
    /// <param name="height">The rows of the terminal; 0 if unknown.</param>
    public void Show(string text, int width, int height)
    {
        // Leave the last column empty, because a terminal wraps a line that reaches its last column.
        int columns = (width > 1 ? width : 80) - 1;
        IEnumerable<string> rows = text.Split('\n').SelectMany(line => Wrap(line, columns)).Take(height > 0 ? height : 24);
        _terminal.Write(new StringBuilder(Home).AppendJoin(ClearLine + "\n", rows).Append(ClearRest).ToString());
    }

    public void Dispose() => _terminal.Write(Leave);

    /// <summary>Breaks a line at spaces into lines that are not longer than the given columns.</summary>
    public static IEnumerable<string> Wrap(string line, int columns)
    {
        while (line.Length > columns)
        {
            int end = line.LastIndexOf(' ', columns) is > 0 and var space ? space : columns;
            yield return line[..end];
            line = line[end..].TrimStart();
        }

        yield return line;
    }
}
