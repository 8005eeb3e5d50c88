using System.Text.RegularExpressions;

namespace RaftMQ.Cli.Terminal;

/// <summary>Reads and writes the durations and sizes of the command line, such as <c>1h30m</c> and <c>2GiB</c>.</summary>
internal sealed partial class Quantity
{
    public const long SecondMs = 1_000;
    public const long DayMs = 86_400_000;

    private readonly (string Name, long Size)[] _units;

    private Quantity(string placeholder, string rule, params (string Name, long Size)[] units) =>
        (Placeholder, Rule, _units) = (placeholder, rule, units);

    public static Quantity Count { get; } = new("N", "a whole number");

    /// <summary>A duration in milliseconds.</summary>
    public static Quantity Duration { get; } = new(
        "TIME", "a duration such as 500ms, 90s, 15m, 1h30m or 7d",
        ("d", DayMs), ("h", 3_600_000), ("m", 60_000), ("s", SecondMs), ("ms", 1),
        ("D", DayMs), ("w", 7 * DayMs), ("y", 365 * DayMs));

    /// <summary>A size in bytes.</summary>
    public static Quantity Size { get; } = new(
        "SIZE", "a size such as 4096, 512KiB, 100MB or 2GiB",
        ("TiB", 1L << 40), ("TB", 1_000_000_000_000), ("GiB", 1 << 30), ("GB", 1_000_000_000),
        ("MiB", 1 << 20), ("MB", 1_000_000), ("KiB", 1 << 10), ("kB", 1_000), ("B", 1));

    /// <summary>The name of a value in the help.</summary>
    public string Placeholder { get; }

    /// <summary>What is allowed, for the help and for error messages.</summary>
    public string Rule { get; }

    /// <summary>The quantity of a setting or a limit. The names of the API end with their unit.</summary>
    public static Quantity Of(string field) => field switch
    {
        [.., 'M', 's'] => Duration,
        _ when field.EndsWith("Bytes", StringComparison.Ordinal) => Size,
        _ => Count,
    };

    /// <summary>Returns the value, rounded up; null if the text is invalid, or the value does not fit into 63 bits.</summary>
    /// <param name="plainUnit">The unit of a number that has none; null if only 0 may have none.</param>
    public long? Parse(string text, long? plainUnit = 1)
    {
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long plain))
        {
            return plain == 0 ? 0 : Checked((decimal)plain * plainUnit);
        }

        // 1M is no minute: RabbitMQ means a month. So only the units of sizes ignore case.
        StringComparison comparison = this == Size ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        GroupCollection parts = Parts().Match(text).Groups;
        decimal? sum = parts[0].Success ? 0 : null;
        foreach ((Capture number, Capture name) in parts[1].Captures.Zip(parts[2].Captures))
        {
            long unit = Array.Find(_units, each => each.Name.Equals(name.Value, comparison)).Size;
            sum += unit == 0 ? null : decimal.Parse(number.Value, CultureInfo.InvariantCulture) * unit;
        }

        return Checked(sum);

        static long? Checked(decimal? value) => value <= long.MaxValue ? (long)Math.Ceiling(value.Value) : null;
    }

    /// <summary>Writes a value exactly, so that <see cref="Parse"/> returns the same value.</summary>
    public string TextOf(long value)
    {
        var text = new StringBuilder();
        foreach ((string name, long size) in _units)
        {
            if (value >= size && (this == Duration || value % size == 0))
            {
                text.Append(CultureInfo.InvariantCulture, $"{value / size}{name}");
                value %= size;
            }
        }

        return text.Length > 0 ? text.ToString() : value.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Writes a count, or a size in the largest binary unit that leaves two digits or more, rounded down.</summary>
    public string RoundedTextOf(long value) =>
        Array.Find(_units, unit => value / unit.Size >= 10 && unit.Size % 1_000 != 0) is { Size: > 0 } largest
            ? string.Create(CultureInfo.InvariantCulture, $"{value / largest.Size}{largest.Name}")
            : TextOf(value);

    /// <summary>Up to five numbers with their units. With 15 digits each, their sum fits into a decimal.</summary>
    [GeneratedRegex(@"^(?:([0-9]{1,15}(?:\.[0-9]{1,9})?) ?([A-Za-z]+)){1,5}\z")]
    private static partial Regex Parts();
}
