using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Bench.Flows;

/// <summary>
/// Runs publishers and consumers on one thread, each with its own connection. After the last publish it waits for all confirms
/// and deliveries, so rates and costs refer to the same messages. Times are timestamps of <see cref="Stopwatch"/>.
/// </summary>
internal sealed class Traffic : IClients
{
    /// <summary>A body begins with the time at which the message was due (8 bytes) and its id (4 bytes).</summary>
    public const int MinBodyBytes = sizeof(long) + sizeof(int);

    private const int AckTagAt = Frame.HeaderBytes + sizeof(uint);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan LongestPoll = TimeSpan.FromMilliseconds(100);
    private static readonly ReadOnlyMemory<byte> Ack =
        FrameWriter.Method(AmqpConnection.Channel, AmqpMethod.BasicAck, frame => frame.Bytes(new byte[sizeof(ulong) + 1]));

    private readonly Load _load;
    private readonly FlowQueue[] _queues;
    private readonly Ledger _ledger;
    private readonly int _firstId;
    private readonly List<Client> _clients = [];
    private readonly ReadOnlyMemory<byte>[] _publishMethods;
    private readonly FrameWriter _content = new();
    private readonly int _bodyAt;
    private readonly int _groupAt;
    private readonly LatencyHistogram _confirms = new();
    private readonly LatencyHistogram _deliveries = new();
    private int _nextPublisher;
    private int _pendingSubscriptions;
    private long _unconfirmed;
    private long _refused;
    private long _delivered;
    private long _duplicates;
    private long _began;
    private long _lastConfirm;
    private long _lastDelivery;
    private long _longestGap;

    /// <summary>Connects the clients to the addresses in turn.</summary>
    public Traffic(Load load, FlowQueue[] queues, Ledger ledger, IReadOnlyList<Uri> addresses)
    {
        (_load, _queues, _ledger, _firstId) = (load, queues, ledger, ledger.Published);
        _publishMethods = [.. queues.Select(queue => AmqpConnection.PublishMethod(queue.Name))];

        // The properties are the group and the delivery mode "persistent". The body is random, so that no disk can compress it.
        byte[] body = new byte[load.Size];
        Random.Shared.NextBytes(body);
        ReadOnlySpan<byte> headers = "\0\0\0\u0018\nx-group-idS\0\0\0\b########"u8;
        byte[] properties = load.Groups.Count == 0 ? [0x10, 0, 2] : [0x30, 0, .. headers, 2];
        _content.ContentHeader(AmqpConnection.Channel, properties, body.Length);
        _groupAt = _content.Written.Span.IndexOf("########"u8);
        _bodyAt = _content.Count + Frame.HeaderBytes;
        _content.Body(AmqpConnection.Channel, body, 0, body.Length, AmqpConnection.MaxFrameBytes);
        for (int i = 0; i < load.Publishers + load.Consumers; i++)
        {
            _clients.Add(Connect(addresses[i % addresses.Count], isPublisher: i < load.Publishers));
        }
    }

    public string Progress => $"{_confirms.Count:N0} confirmed, {_delivered:N0} delivered";

    /// <summary>Publishers also stop when this function returns true.</summary>
    public Func<bool>? ShouldStop { get; init; }

    private long Published => _ledger.Published - _firstId;

    public TrafficResult Run()
    {
        var entries = new PollEntry[_clients.Count];
        _began = _lastConfirm = _lastDelivery = Stopwatch.GetTimestamp();
        Subscribe();
        while (_pendingSubscriptions > 0)
        {
            Exchange(entries, LongestPoll);
        }

        long start = _lastConfirm = Stopwatch.GetTimestamp();
        while (Published < _load.Messages && Stopwatch.GetElapsedTime(start) < _load.Duration && ShouldStop?.Invoke() != true)
        {
            Exchange(entries, Publish(start));
        }

        while (_unconfirmed > 0 || (_load.Consumers > 0 && _ledger.Owed > 0))
        {
            Exchange(entries, LongestPoll);
        }

        return new TrafficResult
        {
            Size = _load.Size,
            Confirmed = _confirms.Count,
            Refused = _refused,
            Delivered = _delivered,
            Duplicates = _duplicates,
            PublishedPerSecond = _confirms.Count / Math.Max(1e-9, Stopwatch.GetElapsedTime(start, _lastConfirm).TotalSeconds),
            DeliveredPerSecond = _delivered / Math.Max(1e-9, Stopwatch.GetElapsedTime(_began, _lastDelivery).TotalSeconds),
            Confirm = Latency.Of(_confirms),
            Delivery = Latency.Of(_deliveries),
            LongestConfirmGapMs = Stopwatch.GetElapsedTime(0, _longestGap).TotalMilliseconds,
        };
    }

    public void Close() => _clients.ForEach(client => client.Connection.Close());

    public void Dispose() => _clients.ForEach(client => client.Connection.Dispose());

    private Client Connect(Uri address, bool isPublisher)
    {
        var connection = new AmqpConnection(address);
        if (isPublisher)
        {
            connection.Call(AmqpConnection.Channel, AmqpMethod.ConfirmSelect, AmqpMethod.ConfirmSelectOk, all => all.Octet(0));
        }
        else
        {
            connection.SetPrefetch(_load.Prefetch);
        }

        return new Client(connection);
    }

    /// <summary>Each consumed queue gets at least one consumer, and each consumer at least one queue.</summary>
    private void Subscribe()
    {
        FlowQueue[] consumed = [.. _queues.Where(queue => queue.IsConsumed)];
        _pendingSubscriptions = _load.Consumers == 0 ? 0 : Math.Max(consumed.Length, _load.Consumers);
        for (int i = 0; i < _pendingSubscriptions; i++)
        {
            ReadOnlyMemory<byte> consume = FrameWriter.Method(AmqpConnection.Channel, AmqpMethod.BasicConsume, frame =>
            {
                frame.Short(0);
                frame.ShortText(consumed[i % consumed.Length].Name);
                frame.ShortText($"c{i}");
                frame.Octet(0);
                frame.LongBytes([]);
            });
            _clients[_load.Publishers + (i % _load.Consumers)].Connection.Append(consume.Span);
        }
    }

    /// <summary>Publishes all messages that are due and fit into a window. Returns how long the caller may wait.</summary>
    private TimeSpan Publish(long start)
    {
        long now = Stopwatch.GetTimestamp();
        while (Published < _load.Messages
            && _unconfirmed < (long)_load.Publishers * _load.Window
            && (_load.MaxLag == 0 || Published - _refused - _delivered < _load.MaxLag))
        {
            // With a rate, a late message keeps its due time. So a pause of the broker counts for every message that it delays.
            long due = _load.Rate == 0 ? now : start + (long)((double)Published * Stopwatch.Frequency / _load.Rate);
            if (due > now)
            {
                return Stopwatch.GetElapsedTime(now, due);
            }

            Client client;
            do
            {
                client = _clients[_nextPublisher];
                _nextPublisher = (_nextPublisher + 1) % _load.Publishers;
            }
            while (client.Unconfirmed.Count == _load.Window);

            int id = _ledger.NextId();
            client.Connection.Append(_publishMethods[id % _queues.Length].Span);
            Span<byte> content = client.Connection.Append(_content.Written.Span);
            if (_load.Groups is (int first, > 0 and int count))
            {
                (first + (id / _queues.Length % count)).TryFormat(content[_groupAt..], out _, "x8", CultureInfo.InvariantCulture);
            }

            Span<byte> body = content[_bodyAt..];
            BinaryPrimitives.WriteInt64LittleEndian(body, due);
            BinaryPrimitives.WriteInt32LittleEndian(body[sizeof(long)..], id);
            client.Unconfirmed.Add(++client.LastTag, (id, due));
            _unconfirmed++;
        }

        return LongestPoll;
    }

    private void Exchange(PollEntry[] entries, TimeSpan timeout)
    {
        for (int i = 0; i < entries.Length; i++)
        {
            _clients[i].Connection.Flush();
            entries[i] = _clients[i].Connection.PollEntry;
        }

        Native.Poll(entries, timeout);
        for (int i = 0; i < entries.Length; i++)
        {
            if ((entries[i].Ready & ~Native.Writable) != 0)
            {
                Receive(_clients[i]);
            }
        }

        if (Stopwatch.GetElapsedTime(Math.Max(_lastConfirm, _lastDelivery)) > StallTimeout)
        {
            throw new BenchFailedException(_unconfirmed + _pendingSubscriptions > 0
                ? $"the broker has not responded for {StallTimeout.TotalSeconds} s ({Progress}); it may be full"
                : $"{_ledger.Owed:N0} confirmed messages are lost: nothing was delivered for {StallTimeout.TotalSeconds} s");
        }
    }

    private void Receive(Client client)
    {
        client.Connection.Receive();
        long now = Stopwatch.GetTimestamp();
        while (client.Connection.TryRead(out Frame frame, out AmqpMethod method))
        {
            if (frame.Type == FrameType.Body)
            {
                OnBody(client, frame.Payload.Span, now);
            }
            else if (method == AmqpMethod.BasicDeliver)
            {
                ArgumentReader arguments = AmqpConnection.ArgumentsOf(frame);
                arguments.ShortBytes();
                client.LastTag = arguments.LongLong();
            }
            else if (frame.Type == FrameType.Header)
            {
                client.MissingBytes = BinaryPrimitives.ReadInt64BigEndian(frame.Payload.Span[sizeof(uint)..]);
                if (client.MissingBytes != _load.Size)
                {
                    throw new BenchFailedException($"a message of {_load.Size} bytes was delivered with {client.MissingBytes}");
                }
            }
            else if (method is AmqpMethod.BasicAck or AmqpMethod.BasicNack)
            {
                OnConfirm(client, AmqpConnection.ArgumentsOf(frame), method == AmqpMethod.BasicAck, now);
            }
            else if (method == AmqpMethod.BasicConsumeOk)
            {
                _pendingSubscriptions--;
            }
        }
    }

    private void OnBody(Client client, ReadOnlySpan<byte> piece, long now)
    {
        if (client.MissingBytes == _load.Size)
        {
            client.Incoming = (
                BinaryPrimitives.ReadInt32LittleEndian(piece[sizeof(long)..]), BinaryPrimitives.ReadInt64LittleEndian(piece));
        }

        client.MissingBytes -= piece.Length;
        if (client.MissingBytes > 0)
        {
            return;
        }

        BinaryPrimitives.WriteUInt64BigEndian(client.Connection.Append(Ack.Span)[AckTagAt..], client.LastTag);
        if (!_ledger.Deliver(client.Incoming.Id))
        {
            _duplicates++;
            return;
        }

        _delivered++;
        _lastDelivery = now;
        if (client.Incoming.Id >= _firstId)
        {
            _deliveries.Record(client.Incoming.Due, now);
        }
    }

    private void OnConfirm(Client client, ArgumentReader arguments, bool isStored, long now)
    {
        ulong last = arguments.LongLong();
        bool isMultiple = (arguments.Octet() & 1) != 0;
        for (ulong tag = isMultiple ? client.ConfirmedUpTo + 1 : last; tag <= last; tag++)
        {
            if (!client.Unconfirmed.Remove(tag, out (int Id, long Due) message))
            {
                continue;
            }

            _unconfirmed--;
            _refused += isStored ? 0 : 1;
            if (isStored)
            {
                _ledger.Confirm(message.Id, _queues[message.Id % _queues.Length]);
                _confirms.Record(message.Due, now);
                _longestGap = Math.Max(_longestGap, now - _lastConfirm);
                _lastConfirm = now;
            }
        }

        client.ConfirmedUpTo = isMultiple || last == client.ConfirmedUpTo + 1 ? last : client.ConfirmedUpTo;
    }

    private sealed class Client(AmqpConnection connection)
    {
        public AmqpConnection Connection => connection;

        /// <summary>The delivery tag of the last publish, or of the last delivery.</summary>
        public ulong LastTag { get; set; }

        public ulong ConfirmedUpTo { get; set; }

        public Dictionary<ulong, (int Id, long Due)> Unconfirmed { get; } = [];

        public (int Id, long Due) Incoming { get; set; }

        public long MissingBytes { get; set; }
    }
}
