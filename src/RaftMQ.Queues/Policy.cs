using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues;

/// <summary>
/// Gives settings to all queues whose names fit a pattern. If several policies fit a queue, the one
/// with the highest priority holds, and among equal ones the first by name.
/// </summary>
/// <param name="VirtualHost">The number of its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Pattern">The pattern; * stands for any characters, also none.</param>
/// <param name="Priority">The priority.</param>
/// <param name="Settings">The settings. A queue that was declared with another value than the
/// default one keeps its value.</param>
public sealed record Policy(uint VirtualHost, Utf8Text Name, Utf8Text Pattern, int Priority, SettingChanges Settings)
{
    /// <summary>The highest priority.</summary>
    public const int MaxPriority = 1_000_000;

    /// <summary>The most steps of <see cref="Work"/> that <see cref="Fits"/> takes.</summary>
    internal int WorkToMatch => 1 + (Pattern.Bytes.Length / 16);

    /// <summary>Whether the pattern fits the name of a queue.</summary>
    internal bool Fits(QueueName queue)
    {
        if (queue.VirtualHost != VirtualHost)
        {
            return false;
        }

        ReadOnlySpan<byte> pattern = Pattern.Bytes.Span;
        ReadOnlySpan<byte> name = queue.Utf8.Span;
        (int first, int last) = (pattern.IndexOf((byte)'*'), pattern.LastIndexOf((byte)'*'));
        if (first < 0 || !name.StartsWith(pattern[..first]) || !name[first..].EndsWith(pattern[(last + 1)..]))
        {
            return first < 0 && name.SequenceEqual(pattern);
        }

        // The earliest place of each part between two stars leaves the most room for the next parts, so nothing is retried.
        name = name[first..^(pattern.Length - last - 1)];
        ReadOnlySpan<byte> middle = pattern[first..last];
        foreach (Range range in middle.Split((byte)'*'))
        {
            int place = name.IndexOf(middle[range]);
            if (place < 0)
            {
                return false;
            }

            name = name[(place + middle[range].Length)..];
        }

        return true;
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Name);
        writer.Text(Pattern);
        writer.Number(Priority);
        Settings.Write(writer);
    }

    internal static Policy Read(ref PayloadReader reader) => new(
        reader.SmallNumber(),
        reader.Text().Copy(),
        reader.Text().Copy(),
        (int)reader.Number(MaxPriority),
        SettingChanges.Read(ref reader));
}
