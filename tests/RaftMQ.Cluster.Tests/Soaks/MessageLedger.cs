using System.Collections.Concurrent;
using System.Globalization;
using System.Text;

namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>
/// Records what happened to each AMQP or MQTT message, in one byte. A message is published only once, so every repeated
/// delivery comes from the cluster.
/// </summary>
internal sealed class MessageLedger
{
    private const int BodyBytes = 200;

    /// <summary>How far the log times of two leaders may differ. A clock fault would move a delay by an hour.</summary>
    private const int ToleranceMs = 1_000;

    private readonly List<Events> _messages = [];
    private readonly Dictionary<int, long> _dueMs = [];
    private readonly Lock _gate = new();

    [Flags]
    private enum Events : byte
    {
        None = 0,
        Confirmed = 1,
        Delivered = 2,
        DeliveredWithoutFlag = 4,
    }

    public int Confirmed { get; private set; }

    /// <summary>The number of different messages that were delivered.</summary>
    public int Delivered { get; private set; }

    /// <summary>The number of different messages that were delivered after a delay.</summary>
    public int Delayed { get; private set; }

    public int Repeated { get; private set; }

    public ConcurrentQueue<string> Violations { get; } = [];

    public static byte[] BodyOf(int number) =>
        Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture).PadRight(BodyBytes));

    /// <summary>Returns the id for a new message.</summary>
    public int Begin(int delayMs = 0)
    {
        lock (_gate)
        {
            if (delayMs > 0)
            {
                _dueMs[_messages.Count] = Environment.TickCount64 + delayMs;
            }

            _messages.Add(Events.None);
            return _messages.Count - 1;
        }
    }

    public void Confirm(int number)
    {
        lock (_gate)
        {
            _messages[number] |= Events.Confirmed;
            Confirmed++;
        }
    }

    /// <summary>
    /// Records a delivery. At most one delivery of a message may lack the redelivered flag. That delivery need not arrive first,
    /// because its node may be paused.
    /// </summary>
    public void Deliver(ReadOnlySpan<byte> body, bool isRedelivered)
    {
        lock (_gate)
        {
            if (!int.TryParse(body, CultureInfo.InvariantCulture, out int number) || (uint)number >= _messages.Count
                || !body.SequenceEqual(BodyOf(number)))
            {
                Violations.Enqueue($"never published: {Encoding.ASCII.GetString(body).TrimEnd()}");
                return;
            }

            if (_dueMs.Remove(number, out long dueMs))
            {
                Delayed++;
                if (dueMs - Environment.TickCount64 > ToleranceMs)
                {
                    Violations.Enqueue($"message {number} was delivered {dueMs - Environment.TickCount64} ms before it was due");
                }
            }

            Events before = _messages[number];
            if (!isRedelivered && before.HasFlag(Events.DeliveredWithoutFlag))
            {
                Violations.Enqueue($"message {number} was delivered twice without the flag redelivered");
            }

            _messages[number] |= isRedelivered ? Events.Delivered : Events.Delivered | Events.DeliveredWithoutFlag;
            Repeated += before.HasFlag(Events.Delivered) ? 1 : 0;
            Delivered += before.HasFlag(Events.Delivered) ? 0 : 1;
        }
    }

    /// <summary>The messages that were confirmed but not delivered.</summary>
    public int[] Lost()
    {
        lock (_gate)
        {
            return [.. Enumerable.Range(0, _messages.Count).Where(number => _messages[number] == Events.Confirmed)];
        }
    }

    public override string ToString() => FormattableString.Invariant(
        $"{_messages.Count:N0} published, {Confirmed:N0} confirmed, {Delivered:N0} delivered ({Delayed:N0} after a delay), ")
        + FormattableString.Invariant($"{Repeated:N0} delivered again");
}
