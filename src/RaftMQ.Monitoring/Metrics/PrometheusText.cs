namespace RaftMQ.Monitoring.Metrics;

/// <summary>The text format of Prometheus, version 0.0.4.</summary>
internal static class PrometheusText
{
    /// <summary>The maximum size of a line after the name of its series, in bytes: a space, a number and a line break.</summary>
    private const int MaxValueBytes = 32;

    /// <summary>Formats labels, without the enclosing braces.</summary>
    public static string LabelsOf(IEnumerable<KeyValuePair<string, object?>> tags) =>
        string.Join(',', tags.Select(tag => $"{tag.Key.Replace('.', '_')}=\"{Escaped($"{tag.Value}")}\""));

    public static string Escaped(string value) => value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n");

    /// <summary>Returns the same memory if the value needs no change.</summary>
    public static ReadOnlyMemory<byte> Escaped(ReadOnlyMemory<byte> value) =>
        System.Text.Unicode.Utf8.IsValid(value.Span) && !value.Span.ContainsAny("\\\"\n"u8) ? value
            : Encoding.UTF8.GetBytes(Escaped(Encoding.UTF8.GetString(value.Span)));

    public static void WriteHead(IBufferWriter<byte> output, string name, string type, string? help) =>
        Encoding.UTF8.GetBytes($"# HELP {name} {help}\n# TYPE {name} {type}\n", output);

    public static void WriteSample(IBufferWriter<byte> output, string name, string labels, double value)
    {
        string series = labels.Length == 0 ? name : $"{name}{{{labels}}}";
        string number = double.IsPositiveInfinity(value) ? "+Inf" : value.ToString(CultureInfo.InvariantCulture);
        Encoding.UTF8.GetBytes($"{series} {number}\n", output);
    }

    /// <summary>Writes a sample without an allocation. The name of the series is given in parts.</summary>
    public static void WriteSample(IBufferWriter<byte> output, ReadOnlySpan<ReadOnlyMemory<byte>> series, long value)
    {
        foreach (ReadOnlyMemory<byte> part in series)
        {
            output.Write(part.Span);
        }

        Span<byte> line = output.GetSpan(MaxValueBytes);
        int length = 0;
        line[length++] = (byte)' ';
        value.TryFormat(line[length..], out int digits, provider: CultureInfo.InvariantCulture);
        line[length + digits] = (byte)'\n';
        output.Advance(length + digits + 1);
    }
}
