using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Reports;

/// <summary>Collects figures, and writes them both as a table and as JSON.</summary>
internal sealed class Report
{
    private const double Megabyte = 1e6;

    private readonly JsonObject _json = [];

    public Report(string command)
    {
        _json["command"] = command;
        _json["at"] = DateTimeOffset.UtcNow.ToString("O", CultureInfo.InvariantCulture);
        _json["processors"] = Environment.ProcessorCount;
        _json["system"] = RuntimeInformation.OSDescription;
        _json["runtime"] = RuntimeInformation.FrameworkDescription;
        Console.WriteLine($"{command} on {Environment.ProcessorCount} processors, {RuntimeInformation.FrameworkDescription}");
    }

    /// <summary>Whether a target was missed.</summary>
    public bool HasMissed { get; private set; }

    /// <summary>Reports a number with its unit.</summary>
    public void Add(string name, string key, double value, string unit, string format = "#,0.##")
    {
        Row(name, $"{value.ToString(format, CultureInfo.InvariantCulture)} {unit}".TrimEnd());
        _json[key] = value;
    }

    /// <summary>Reports a text.</summary>
    public void Add(string name, string key, string value)
    {
        Row(name, value);
        _json[key] = value;
    }

    /// <summary>Reports the percentiles of a measurement.</summary>
    public void Add(string name, string key, LatencyHistogram latency)
    {
        Row(
            name,
            $"p50 {Ms(latency.Percentile(0.5))}  p90 {Ms(latency.Percentile(0.9))}  p99 {Ms(latency.Percentile(0.99))}  max "
                + $"{Ms(latency.Max)}");
        _json[key] = new JsonObject
        {
            ["count"] = latency.Count,
            ["p50Ms"] = latency.Percentile(0.5).TotalMilliseconds,
            ["p90Ms"] = latency.Percentile(0.9).TotalMilliseconds,
            ["p99Ms"] = latency.Percentile(0.99).TotalMilliseconds,
            ["maxMs"] = latency.Max.TotalMilliseconds,
        };
    }

    /// <summary>Reports the rate, the percentiles and the unexpected responses of a closed loop.</summary>
    public void Add(string name, string key, LoadResult load)
    {
        Add($"{name}, {load.Connections} conn.", $"{key}Latency", load.Latency);
        Add("", $"{key}PerSecond", load.PerSecond, "requests/s", "#,0");
        if (load.Errors > 0)
        {
            IEnumerable<string> others = load.Statuses.Select(pair =>
                pair.Key == 0 ? $"{pair.Value} connections lost" : $"{pair.Value} with status {pair.Key}");
            Row("", string.Join(", ", others));
        }

        _json[$"{key}Errors"] = load.Errors;
    }

    /// <summary>Records a figure in the JSON output only.</summary>
    public void Record(string key, double value) => _json[key] = value;

    /// <summary>Reports whether a target was met. If not, the command fails.</summary>
    /// <param name="key">The name in the JSON output.</param>
    /// <param name="aim">The description of the target.</param>
    /// <param name="found">The measured figure.</param>
    public void Aim(string key, string aim, bool isMet, string found)
    {
        Row($"  aim: {aim}", isMet ? $"met ({found})" : $"MISSED: {found}");
        _json[$"{key}AimMet"] = isMet;
        HasMissed |= !isMet;
    }

    /// <summary>Prints a row at once, so that a long benchmark shows its progress.</summary>
    public void Row(string name, string value)
    {
        Console.WriteLine($"  {name,-34} {value}");
    }

    /// <summary>Writes the JSON file, unless the path is null.</summary>
    public void Save(string? path)
    {
        if (path is not null)
        {
            File.WriteAllText(path, _json.ToJsonString(new JsonSerializerOptions { WriteIndented = true }) + "\n");
            Console.WriteLine($"written to {path}");
        }
    }

    /// <summary>Formats a number of bytes as megabytes (1 MB is 1,000,000 bytes).</summary>
    public static string Mb(double bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / Megabyte:#,0.0} MB");

    public static string Ms(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:#,0.000} ms");
}
