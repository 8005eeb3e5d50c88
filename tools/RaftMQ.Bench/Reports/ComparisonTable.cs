using System.Globalization;

namespace RaftMQ.Bench.Reports;

/// <summary>A Markdown table with one column for each broker.</summary>
/// <param name="report">Gets each figure immediately, prints it as progress, and stores it for the JSON file.</param>
internal sealed class ComparisonTable(Report report)
{
    private readonly List<string> _brokers = [];
    private readonly OrderedDictionary<string, List<string>> _rows = [];
    private string _broker = "";

    /// <summary>Selects the column of a broker. Figures that are added afterwards go into this column.</summary>
    public void SelectColumn(string broker)
    {
        if (!_brokers.Contains(broker))
        {
            _brokers.Add(broker);
        }

        _broker = broker;
        Console.WriteLine(broker);
    }

    public void Add(string name, string key, double value, string unit, string format)
    {
        report.Record($"{key}{_broker}", value);
        Add(name, $"{value.ToString(format, CultureInfo.InvariantCulture)} {unit}");
    }

    public void Add(string name, string text)
    {
        report.Row($"{name}:", text);
        _rows.TryAdd(name, []);
        _rows[name].Add(text);
    }

    public void Print()
    {
        Console.WriteLine($"| | {string.Join(" | ", _brokers)} |");
        Console.WriteLine($"|---|{string.Concat(_brokers.Select(_ => "---|"))}");
        foreach ((string name, List<string> cells) in _rows)
        {
            Console.WriteLine($"| {name} | {string.Join(" | ", cells)} |");
        }
    }
}
