using System.IO.Pipelines;
using System.Threading.Channels;
using RaftMQ.Amqp.Channels;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// What is sent to a client, in order. Any thread may add to it. One loop writes it to the socket,
/// as much at once as there is.
/// </summary>
internal sealed class Outbox
{
    /// <summary>The most frames and messages that are prepared together.</summary>
    private const int MaxAtOnce = 256;

    /// <summary>The most bytes of their contents.</summary>
    private const long MaxBytesAtOnce = 1024 * 1024;

    /// <summary>
    /// The most bytes that wait in memory for a client that reads slowly: of answers, of
    /// messages, and of the log entries that contain these messages.
    /// </summary>
    private const long MaxWaitingBytes = 4 * MaxBytesAtOnce;

    private readonly Channel<Outgoing> _waiting = Channel.CreateUnbounded<Outgoing>(
        new UnboundedChannelOptions { SingleReader = true });

    private readonly Lock _gate = new();
    private long _answerBytes;
    private long _messageBytes;

    /// <summary>The log entries of all messages since the last time that none waited.</summary>
    private long _entryBytes;
    private byte[]? _lastEntry;
    private TaskCompletionSource? _space;

    /// <summary>Whether nothing more is sent.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether the socket takes no more bytes.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>The bytes of the frames that wait.</summary>
    public long AnswerBytes => Volatile.Read(ref _answerBytes);

    /// <summary>Sends frames.</summary>
    /// <param name="frames">The frames.</param>
    /// <param name="complete">Changes the frames when their turn has come.</param>
    public void Send(ReadOnlyMemory<byte> frames, Action? complete = null)
    {
        lock (_gate)
        {
            _answerBytes += frames.Length;
        }

        _waiting.Writer.TryWrite(new Outgoing(frames, null, complete));
    }

    /// <summary>Sends a message to a consumer.</summary>
    public void Send(ConsumerMessage message)
    {
        lock (_gate)
        {
            _messageBytes += message.Bytes;
            if (_messageBytes > MaxWaitingBytes)
            {
                message.DropContent();
            }
            else
            {
                LimitEntries(message);
            }
        }

        _waiting.Writer.TryWrite(new Outgoing(default, message));
    }

    /// <summary>Ends when few answers wait. It does not matter how many messages do.</summary>
    public Task WhenSpaceAsync()
    {
        lock (_gate)
        {
            if (_answerBytes <= MaxWaitingBytes)
            {
                return Task.CompletedTask;
            }

            _space ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _space.Task;
        }
    }

    /// <summary>Nothing more is sent. What waits still is.</summary>
    public void Complete()
    {
        HasEnded = true;
        _waiting.Writer.TryComplete();
    }

    /// <summary>Writes to the socket until <see cref="Complete"/>.</summary>
    /// <param name="output">The socket.</param>
    /// <param name="load">Reads the contents of messages that have left memory.</param>
    public async Task RunAsync(PipeWriter output, Func<List<ConsumerMessage>, Task> load)
    {
        var frames = new FrameWriter();
        var taken = new List<Outgoing>();
        var missing = new List<ConsumerMessage>();
        try
        {
            while (await _waiting.Reader.WaitToReadAsync())
            {
                await SendNextAsync();
            }
        }
        finally
        {
            // The client has gone. Nobody must wait for it any more.
            OnTaken(long.MaxValue, 0);
        }

        async Task SendNextAsync()
        {
            Take(taken, missing);
            if (missing.Count > 0)
            {
                await load(missing);
                missing.Clear();
            }

            foreach (Outgoing next in taken)
            {
                next.Complete?.Invoke();
                frames.Bytes(next.Frames.Span);
                next.Message?.Write(frames);
            }

            IsBroken |= (await output.WriteAsync(frames.Written)).IsCompleted;
            frames.Clear();
            foreach (Outgoing next in taken)
            {
                next.Message?.OnWritten();
            }

            foreach (Outgoing next in taken)
            {
                next.Message?.OnAllWritten();
            }

            taken.Clear();
        }
    }

    /// <summary>
    /// A small message keeps its whole log entry in memory. Above the limit it is copied, which is
    /// much faster than reading it from disk later.
    /// </summary>
    private void LimitEntries(ConsumerMessage message)
    {
        if (message.Entry is { } entry && entry != _lastEntry)
        {
            _entryBytes += entry.Length;
            _lastEntry = entry;
        }

        if (_entryBytes > MaxWaitingBytes)
        {
            message.CopyContent();
        }
    }

    private void Take(List<Outgoing> taken, List<ConsumerMessage> missing)
    {
        (long answers, long messages) = (0, 0);
        while (taken.Count < MaxAtOnce && answers + messages < MaxBytesAtOnce && _waiting.Reader.TryRead(out Outgoing next))
        {
            taken.Add(next);
            answers += next.Frames.Length;
            messages += next.Message?.Bytes ?? 0;
            if (next.Message is { HasContent: false, Consumer.HasEnded: false } message)
            {
                missing.Add(message);
            }
        }

        OnTaken(answers, messages);
    }

    private void OnTaken(long answers, long messages)
    {
        lock (_gate)
        {
            _answerBytes -= answers;
            _messageBytes -= messages;
            if (_messageBytes == 0)
            {
                _entryBytes = 0;
                _lastEntry = null;
            }

            if (_answerBytes <= MaxWaitingBytes)
            {
                _space?.SetResult();
                _space = null;
            }
        }
    }

    private readonly record struct Outgoing(ReadOnlyMemory<byte> Frames, ConsumerMessage? Message, Action? Complete = null);
}
