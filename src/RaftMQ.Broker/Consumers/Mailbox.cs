using Microsoft.Extensions.ObjectPool;

namespace RaftMQ.Broker.Consumers;

/// <summary>
/// The way from the replica's thread into a connection. Deliveries and other events keep their order, and all that have arrived
/// share one turn. That turn is posted before the result of any later request, so a result never overtakes its deliveries.
/// Thread-safe.
/// </summary>
internal sealed class Mailbox : IDisposable
{
    /// <summary>The memory of a letter in a list that grows by doubling.</summary>
    private const int LetterBytes = 256;

    /// <summary>Letters are counted in steps of this size, because the budget has one lock for all connections.</summary>
    private const int StepBytes = 32 * 1024;

    private const int KeptCapacity = 2_048;

    /// <summary>A pool, because only a few of a node's connections have letters at the same time.</summary>
    private static readonly ObjectPool<List<Letter>> Lists = ObjectPool.Create<List<Letter>>();

    private readonly Lock _gate = new();
    private readonly IConnectedClient _client;
    private readonly SynchronizationContext? _context;
    private readonly Reservation _memory;
    private readonly Action _deliverAll;
    private List<Letter>? _letters;
    private long _bytes;
    private long _countedBytes;

    public Mailbox(IConnectedClient client, SynchronizationContext? context)
    {
        _client = client;
        _context = context;
        _memory = client.Memory.Reserve(MemoryUse.Outgoing);
        _deliverAll = DeliverAll;
    }

    public void Post(IConsumer consumer, in Delivery delivery, ReadOnlyMemory<byte> payload) =>
        Post(new Letter(new(consumer), delivery, payload), payload.Length);

    /// <param name="bytes">The memory that the action keeps.</param>
    public void Post(Action action, int bytes = 0) => Post(new Letter(new(action), default, default), bytes);

    public void Dispose() => _memory.Dispose();

    private void Post(in Letter letter, int bytes)
    {
        lock (_gate)
        {
            bool isFirst = _letters is null;
            _letters ??= Lists.Get();
            _letters.Add(letter);
            _bytes += LetterBytes + bytes;
            if (_bytes - _countedBytes >= StepBytes)
            {
                _memory.Add(_bytes - _countedBytes);
                _countedBytes = _bytes;
            }

            if (isFirst)
            {
                Scheduler.Current.Post(_context, _deliverAll);
            }
        }
    }

    private void DeliverAll()
    {
        List<Letter> letters;
        lock (_gate)
        {
            letters = _letters!;
            _letters = null;
            _memory.Release(_countedBytes);
            _bytes = 0;
            _countedBytes = 0;
        }

        foreach (Letter letter in letters)
        {
            try
            {
                Deliver(letter);
            }
            catch (Exception error)
            {
                _client.Fail(error);
            }
        }

        letters.Clear();
        if (letters.Capacity <= KeptCapacity)
        {
            Lists.Return(letters);
        }
    }

    private static Handled Deliver(in Letter letter) => letter.Receiver switch
    {
        IConsumer consumer => Deliver(consumer, letter),
        Action action => Handled.By(action),
    };

    /// <summary>Needs no delegate, because it runs for each message.</summary>
    private static Handled Deliver(IConsumer consumer, in Letter letter)
    {
        consumer.Deliver(letter.Delivery, letter.Payload);
        return default;
    }

    private readonly union Receiver(IConsumer, Action);

    /// <summary>A struct with the fields of a delivery, so that a delivery allocates nothing.</summary>
    private readonly record struct Letter(Receiver Receiver, Delivery Delivery, ReadOnlyMemory<byte> Payload);
}
