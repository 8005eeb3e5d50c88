using RaftMQ.Memory;

namespace RaftMQ.Replica.Apply;

/// <summary>
/// Reads the payloads of messages for requests of this node's clients. The state machine only knows where a message is in the
/// log. Most payloads are still in memory. The others are read from disk, many at once.
/// </summary>
internal sealed class ContentLoader(ReplicaContext context)
{
    /// <summary>The maximum number of messages in one read. Each message may need a separate disk access.</summary>
    private const int MaxMessagesPerLoad = 1_024;

    /// <summary>
    /// The maximum number of stream readers in one read. The limit keeps replays from delaying the deliveries of queues.
    /// </summary>
    private const int MaxReplaysPerLoad = 2;

    private readonly Queue<PartialRead> _waiting = new();
    private readonly Queue<PartialRead> _replays = new();
    private readonly List<PartialRead> _loading = [];

    /// <summary>The messages that the disk is reading now, in log order.</summary>
    private (PartialRead Partial, int Place)[] _asked = [];

    /// <summary>Whether a request waits for the disk.</summary>
    public bool IsBusy => _waiting.Count > 0 || _replays.Count > 0 || _loading.Count > 0;

    /// <summary>Returns the messages of a request, if all of them are in memory.</summary>
    /// <returns>Null if the request has to wait until they are read from disk.</returns>
    public ReceivedMessage[]? TryLoad(IContentRequest request)
    {
        var messages = new ReceivedMessage[request.Received.Length];
        var missing = new List<int>();
        for (int i = 0; i < messages.Length; i++)
        {
            Delivery delivery = request.Received[i];
            if (context.Core.Log.TryGet(new LogIndex(delivery.Message.Entry), out LogEntry entry))
            {
                messages[i] = new ReceivedMessage(delivery, ContentOf(entry.Payload, delivery.Message));
            }
            else
            {
                missing.Add(i);
            }
        }

        if (missing.Count == 0)
        {
            return messages;
        }

        (request.Received[missing[0]].IsOfStream ? _replays : _waiting).Enqueue(new PartialRead(request, messages, missing));
        return null;
    }

    /// <summary>
    /// Whether a request still waits for a payload that the request found in the state at the given index or earlier. A new
    /// snapshot would allow the log entry with that payload to be deleted. Reads that were already passed to the disk do not
    /// count, because the disk completes these reads before it writes a snapshot.
    /// </summary>
    public bool IsWaitingUpTo(LogIndex index) => _waiting.Concat(_replays).Any(waiting => waiting.Request.AppliedIndex <= index);

    /// <summary>Gives the disk the next read, unless a read is in progress.</summary>
    public void LoadNext()
    {
        if (_loading.Count > 0)
        {
            return;
        }

        Take(_waiting, int.MaxValue);
        Take(_replays, MaxReplaysPerLoad);
        if (_loading.Count > 0)
        {
            _asked = [.. _loading.SelectMany(partial => partial.Missing.Select(place => (partial, place)))
                .OrderBy(asked => MessageOf(asked).Entry).ThenBy(asked => MessageOf(asked).Offset)];
            context.Stalls.Read(new ContentLoad([.. _asked.Select(MessageOf)]));
        }
    }

    /// <summary>Called when the disk has read the payloads. They come in the order in which they were requested.</summary>
    /// <returns>The requests that still wait, each with its messages.</returns>
    public IReadOnlyList<(IContentRequest Request, ReceivedMessage[] Messages)> OnLoaded(
        IReadOnlyList<ReadOnlyMemory<byte>> contents)
    {
        Invariant.Require(contents.Count == _asked.Length, "what is loaded is what was asked for");
        for (int i = 0; i < _asked.Length; i++)
        {
            ((IContentRequest request, ReceivedMessage[] messages, _), int place) = _asked[i];
            if (!request.HasEnded)
            {
                messages[place] = new ReceivedMessage(request.Received[place], MessageContent.Of(contents[i]));
            }
        }

        (IContentRequest, ReceivedMessage[])[] loaded =
            [.. _loading.Where(partial => !partial.Request.HasEnded).Select(partial => (partial.Request, partial.Messages))];
        _loading.Clear();
        _asked = [];
        return loaded;
    }

    /// <summary>Adds the first waiting request to the next disk read, and further requests while they fit.</summary>
    private void Take(Queue<PartialRead> line, int maxRequests)
    {
        (int requests, int messages, long bytes) = (0, 0, 0);
        while (requests < maxRequests && line.TryPeek(out PartialRead? next))
        {
            long more = next.Request.HasEnded ? 0 : next.Missing.Sum(place => next.Request.Received[place].Message.Length);
            bool fits = messages + next.Missing.Count <= MaxMessagesPerLoad && bytes + more <= context.Options.BodyLoadBytes;
            if (requests > 0 && !fits)
            {
                break;
            }

            line.Dequeue();
            if (!next.Request.HasEnded)
            {
                _loading.Add(next);
                (requests, messages, bytes) = (requests + 1, messages + next.Missing.Count, bytes + more);
            }
        }
    }

    /// <summary>
    /// Extracts the payload of a message from its log entry. A small payload is copied. Otherwise a slow client would keep the
    /// whole entry in memory, including the messages of other clients.
    /// </summary>
    private static MessageContent ContentOf(ReadOnlyMemory<byte> payload, Message message)
    {
        ReadOnlyMemory<byte> piece = payload.Slice((int)message.Offset, (int)message.Length);
        return MessageContent.Of(piece.Length < payload.Length / 2 ? LargeArray.CopyOf(piece.Span) : piece);
    }

    private static Message MessageOf((PartialRead Partial, int Place) asked) =>
        asked.Partial.Request.Received[asked.Place].Message;

    /// <summary>A request of which some messages are not in memory.</summary>
    /// <param name="Messages">The messages of the request. The elements that must be read from disk are not set yet.</param>
    /// <param name="Missing">The positions of the messages that must be read from disk.</param>
    private sealed record PartialRead(IContentRequest Request, ReceivedMessage[] Messages, List<int> Missing);
}
