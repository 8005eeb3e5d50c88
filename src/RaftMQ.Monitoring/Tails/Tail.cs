using System.Text.Unicode;
using System.Threading.Channels;
using RaftMQ.Broker.Messages;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Monitoring.Tails;

/// <summary>
/// The bounded buffer between the replica's thread and the reader of one tail. A writer never waits: it counts a message that
/// does not fit. The reader gets that count at the place of the gap.
/// </summary>
internal sealed class Tail(TailFilter filter, int maxBytes, TimeProvider clock)
{
    public const int MaxMessagesPerSecond = 1_000;

    /// <summary>A match may always take so many steps on the replica's thread. That is enough for the usual keys.</summary>
    private const int FreeSteps = 12;

    /// <summary>The further steps of all matches of one second. They take a few milliseconds.</summary>
    private const int StepsPerSecond = 500_000;

    /// <summary>The objects of an item, without their texts.</summary>
    private const int ItemBytes = 400;

    private static readonly TailSkip Snapshot = new(
        "snapshot", "this node fell behind and got a snapshot, so an unknown number of messages is missing here");

    private readonly Channel<TailItem> _items = Channel.CreateUnbounded<TailItem>();
    private long _bytes;
    private long _skipped;
    private bool _hasMissedEntries;
    private TailSkip? _waitingGap;

    // Only the replica's thread uses these three.
    private long _secondBegan = clock.GetTimestamp();
    private int _messagesOfSecond;
    private int _stepsLeft = StepsPerSecond;

    public TailFilter Filter => filter;

    /// <summary>Whether the reader is on another node, which sees all messages with a log entry itself.</summary>
    public bool IsRemote { get; init; }

    private bool IsFull => Interlocked.Read(ref _bytes) >= maxBytes;

    /// <summary>Also true if the tail has used up its steps. The reader then finishes the match.</summary>
    public bool MayMatch(uint virtualHost, in MessageContent content)
    {
        int steps = FreeSteps + _stepsLeft;
        bool mayMatch = filter.MayMatch(virtualHost, content, ref steps);
        _stepsLeft = Math.Min(_stepsLeft, steps);
        return mayMatch;
    }

    /// <summary>Adds a message that may match the filter. Allocates nothing if it skips the message.</summary>
    /// <param name="timeMs">In milliseconds since 1970.</param>
    public void Offer(in TappedPublish publish, long timeMs)
    {
        if (clock.GetElapsedTime(_secondBegan).TotalSeconds >= 1)
        {
            _secondBegan = clock.GetTimestamp();
            _messagesOfSecond = 0;
            _stepsLeft = StepsPerSecond;
        }

        if (_messagesOfSecond >= MaxMessagesPerSecond || IsFull)
        {
            Skip(1);
            return;
        }

        _messagesOfSecond++;
        Add(new TailItem(MessageOf(publish, timeMs), Skip: null)
        {
            RoutingKey = publish.Content.RoutingKey.ToArray(),
            OwningUser = publish.OwningUser,
        });
    }

    /// <summary>If the buffer is full, a message counts as skipped, and the report of a gap waits for room.</summary>
    public void Add(TailItem item)
    {
        if (!IsFull)
        {
            WriteGaps();
            Write(item);
        }
        else if (item.Skip is { Count: null } gap)
        {
            Volatile.Write(ref _waitingGap, gap);
        }
        else
        {
            Skip(item.Skip?.Count ?? 1);
        }
    }

    public void OnEntriesMissed() => Volatile.Write(ref _hasMissedEntries, true);

    /// <returns>Null if the buffer is empty.</returns>
    public TailItem? Take()
    {
        if (_items.Reader.TryRead(out TailItem? item))
        {
            Interlocked.Add(ref _bytes, -BytesOf(item));
        }

        return item;
    }

    /// <summary>Takes the items that the buffer has now, and the gaps that no message has followed yet.</summary>
    public IEnumerable<TailItem> TakeAll()
    {
        WriteGaps();
        for (int left = _items.Reader.Count; left > 0 && Take() is { } item; left--)
        {
            yield return item;
        }
    }

    /// <summary>Waits until the buffer has an item, or the token is cancelled. Does not throw.</summary>
    public async Task WaitAsync(CancellationToken until) =>
        await ((Task)_items.Reader.WaitToReadAsync(until).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static int BytesOf(TailItem item) => ItemBytes + item.RoutingKey.Length + (item.Message is not { } message ? 0
        : sizeof(char) * (message.RoutingKey.Length + Length(message.Topic) + Length(message.MessageId) + Length(message.User)
            + Length(message.Client) + Length(message.Address) + Length(message.Body ?? message.BodyBase64)));

    private static int Length(string? text) => text?.Length ?? 0;

    private static string? TextOf(Utf8Text text) => text.IsEmpty ? null : text.ToString();

    /// <returns>Null if the bytes are not UTF-8. A character that the cut has split is left out.</returns>
    private static string? TextOf(ReadOnlySpan<byte> body, bool isCut)
    {
        Span<char> text = stackalloc char[body.Length];
        OperationStatus status = Utf8.ToUtf16(body, text, out _, out int length, replaceInvalidSequences: false, !isCut);
        return status == OperationStatus.InvalidData ? null : new string(text[..length]);
    }

#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
    private static string NameOf(PublishOutcome outcome) => outcome switch
    {
        PublishOutcome.Routed => "routed",
        PublishOutcome.Delayed => "delayed",
        PublishOutcome.Retained => "retained",
        PublishOutcome.Unroutable => "unroutable",
        PublishOutcome.Returned => "returned",
        PublishOutcome.Duplicate => "duplicate",
    };
#pragma warning restore CS8524

    private void Skip(long count) => Interlocked.Add(ref _skipped, count);

    private void WriteGaps()
    {
        if (Interlocked.Exchange(ref _skipped, 0) is > 0 and var count)
        {
            string text = $"skipped {Plural.Of(count, "message")} that came too fast; a narrower or simpler filter helps";
            Write(new TailItem(Message: null, new TailSkip("too-fast", text) { Count = count }));
        }

        if (Interlocked.Exchange(ref _hasMissedEntries, false))
        {
            Write(new TailItem(Message: null, Snapshot));
        }

        if (Interlocked.Exchange(ref _waitingGap, null) is { } gap)
        {
            Write(new TailItem(Message: null, gap));
        }
    }

    private void Write(TailItem item)
    {
        Interlocked.Add(ref _bytes, BytesOf(item));
        _items.Writer.TryWrite(item);
    }

    private TailMessage MessageOf(in TappedPublish publish, long timeMs)
    {
        ReadOnlySpan<byte> whole = Amqp10Content.PlainBodyOf(publish.Content).Span;
        ReadOnlySpan<byte> body = whole[..Math.Min(whole.Length, filter.MaxBodyBytes)];
        bool isCut = body.Length < whole.Length;
        string? text = TextOf(body, isCut);
        var key = new Utf8Text(publish.Content.RoutingKey);
        return new TailMessage(timeMs, key.ToString(), NameOf(publish.Outcome), publish.Queues, whole.Length, isCut)
        {
            Topic = filter.Topic is null ? null : MqttTopics.SwapSeparators(key).ToString(),
            MessageId = TextOf(MessageNames.Of(publish.Content.Properties, maxHeaderBytes: 0, out _).MessageId),
            Id = publish.Id?.ToString(),
            User = TextOf(publish.Sender.User),
            Client = TextOf(publish.Sender.Client),
            Address = TextOf(publish.Sender.Address),
            Body = text,
            BodyBase64 = text is null ? Convert.ToBase64String(body) : null,
        };
    }
}

/// <summary>Either a message or the report of a gap.</summary>
internal sealed record TailItem(TailMessage? Message, TailSkip? Skip)
{
    /// <summary>The exact key of the message, for the filter and the topic permission.</summary>
    public byte[] RoutingKey { get; init; } = [];

    /// <inheritdoc cref="TappedPublish.OwningUser"/>
    public ulong OwningUser { get; init; }
}
