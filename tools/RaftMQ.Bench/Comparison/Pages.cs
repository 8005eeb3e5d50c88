using System.Text;
using System.Text.RegularExpressions;

namespace RaftMQ.Bench.Comparison;

/// <summary>The places in the documentation that show the figures of a comparison.</summary>
internal sealed class Pages
{
    private const string Performance = "docs/internals/performance.md";

    private static readonly (string File, string Place, Func<Tables, string> Text)[] Places =
    [
        (Performance, Between("comparison"), tables => $"{tables.Conditions}\n\n{tables.Comparison}"),
        (Performance, Between("costs"), tables => tables.Costs),
    ];

    private readonly string _repository;

    /// <summary>Checks the places at once, so that a wrong folder does not waste a measurement.</summary>
    public Pages(string repository)
    {
        _repository = repository;
        foreach ((string file, string place, _) in Places)
        {
            string path = Path.Combine(repository, file);
            if (!File.Exists(path) || !Regex.IsMatch(File.ReadAllText(path), place))
            {
                throw new BenchFailedException($"{path} has no place for the figures; --write needs the repository's root");
            }
        }
    }

    public void Write(Tables tables)
    {
        foreach ((string file, string place, Func<Tables, string> text) in Places)
        {
            string path = Path.Combine(_repository, file);
            File.WriteAllText(path, Regex.Replace(File.ReadAllText(path), place, _ => text(tables)));
        }

        foreach (IGrouping<bool, Row> rows in tables.Rows.GroupBy(row => row.Metric.IsMoreBetter))
        {
            File.WriteAllText(
                Path.Combine(_repository, $"docs/internals/performance-{(rows.Key ? "throughput" : "costs")}.svg"),
                Chart(rows.Key ? "Messages per second: longer is better" : "Time and memory: shorter is better", [.. rows]));
        }
    }

    private static string Between(string name) => $@"(?s)(?<=<!-- begin {name} -->\n).*?(?=\n<!-- end {name} -->)";

    /// <summary>Each pair of bars has its own scale. The chart has its own background, so it is readable on any page.</summary>
    private static string Chart(string title, Row[] rows)
    {
        const int Top = 50, RowHeight = 62, BarHeight = 16, BarLeft = 84, LongestBar = 240;
        var svg = new StringBuilder($$"""
            <svg xmlns="http://www.w3.org/2000/svg" width="410" height="{{Top + (rows.Length * RowHeight) - 8}}" role="img"
              font-family="sans-serif" font-size="12" fill="#1f2328">
            <title>{{title}}</title>
            <style>@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .page { fill: #0d1117 } }</style>
            <rect class="page" width="100%" height="100%" rx="6" fill="#ffffff"/>
            <text x="12" y="24" font-size="14" font-weight="bold">{{title}}</text>

            """);
        foreach ((int index, Row row) in rows.Index())
        {
            int y = Top + (index * RowHeight);
            Add($"""<text x="12" y="{y}" font-weight="bold">{row.Name}</text>""");
            Bar(row, "RaftMQ", row.Ours, "#2f81f7", y + 6);
            Bar(row, "RabbitMQ", row.Theirs, "#8b949e", y + 8 + BarHeight);
        }

        return svg.Append("</svg>\n").ToString();

        void Add(string element) => svg.Append(element).Append('\n');

        void Bar(Row row, string broker, double value, string colour, int y)
        {
            double width = LongestBar * value / Math.Max(row.Ours, row.Theirs);
            Add($"""<text x="12" y="{y + 12}">{broker}</text>""");
            Add($"""<rect x="{BarLeft}" y="{y}" width="{width:F1}" height="{BarHeight}" fill="{colour}"/>""");
            Add($"""<text x="{BarLeft + width + 6:F1}" y="{y + 12}">{row.Metric.Text(value)}</text>""");
        }
    }
}
