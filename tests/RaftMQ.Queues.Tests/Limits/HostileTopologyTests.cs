using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>
/// Large hostile topologies against an engine with a memory limit: no entry does much work, and the real heap stays below the
/// limit. These tests measure the heap of the process, so they run alone.
/// </summary>
[Collection("memory")]
public sealed class HostileTopologyTests
{
    private const long LimitBytes = 24 * 1024 * 1024;
    private const int Size = 3_000;
    private const int PublishEntries = 12;
    private const int TimeEntries = 60;

    /// <summary>The bounds that the work limits promise, in units that the test can count independently.</summary>
    private const int MaxCopies = (600_000 + 2_000_000) / 16;
    private const int MaxComparedHeaders = (600_000 + 2_000_000) / 2;
    private const int MaxHashedBindings = (600_000 + 2_000_000) / 4;

    private readonly QueueEngine _engine = new();
    private readonly long _heapBefore = GC.GetTotalMemory(forceFullCollection: true);
    private EngineResults _results = new();
    private long _nowMs = 1_000_000;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 2 * Enum.GetValues<HostileShape>().Length)];

    [Theory, Slow]
    [MemberData(nameof(Seeds))]
    public void Work_and_memory_stay_bounded(int seed) => Attack(seed);

    [Fact(Explicit = true)]
    public void Work_and_memory_stay_bounded_in_two_hundred_topologies()
    {
        for (int seed = 0; seed < 200; seed++)
        {
            new HostileTopologyTests().Attack(seed);
        }
    }

    private void Attack(int seed)
    {
        HostileShape[] shapes = Enum.GetValues<HostileShape>();
        HostileShape shape = shapes[seed % shapes.Length];

        // A chain has an exchange for each queue. At the full size, it would leave no memory for one message with an id.
        int size = shape == HostileShape.Chain ? Size * 2 / 3 : Size;
        var topology = new HostileTopology(new RandomSource((ulong)seed), shape, size, host: 0);
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Apply(BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, LimitBytes))));
        SendAll(topology.Declarations);
        long headers =
            topology.Shape == HostileShape.Headers ? topology.Declarations.OfType<Bind>().Sum(bind => bind.Parts - 1) : 0;
        bool hashes = topology.Shape is HostileShape.ConsistentHash or HostileShape.ModulusHash;
        int bindings = _engine.Bindings().Count();
        (!hashes || _engine.Used(Resource.Bindings) > bindings).ShouldBeTrue($"seed {seed}: no dead bindings");

        for (int i = 0; i < PublishEntries; i++)
        {
            int executed = Send([.. Enumerable.Range(0, 200).Select(_ => (IOperation)topology.NextPublish("x"u8.ToArray()))]);
            (executed * headers).ShouldBeLessThanOrEqualTo(MaxComparedHeaders, $"seed {seed}");
            if (hashes)
            {
                _results.Requests.ShouldAllBe(result => result.Published.QueueCount == 1, $"seed {seed}");
            }

            if (topology.Shape == HostileShape.ConsistentHash)
            {
                (executed * bindings).ShouldBeLessThanOrEqualTo(MaxHashedBindings, $"seed {seed}");
            }
        }

        string last = $"seed {seed}, {_engine.MemoryBytes} bytes, last result: {_results.Requests[^1]}";
        RequireHeapBelowLimit(seed);
        for (int i = 0; i < TimeEntries; i++)
        {
            _nowMs += 20;
            Apply(BatchWriter.Alone(default(AdvanceTime)));
        }

        _engine.MessageCount.ShouldBePositive(last);
        RequireHeapBelowLimit(seed);

        // A delivered message takes more memory than a ready one, and deliveries are never refused.
        SendAll([.. topology.Queues.Select(queue => (IOperation)new Receive(queue, Receive.HighestMaxMessages, 60_000))]);
        _results.Requests.ShouldAllBe(result => result.Refusal == Refusal.None);
        RequireHeapBelowLimit(seed);
    }

    private void RequireHeapBelowLimit(int seed)
    {
        // The results of the last entry are not part of the state.
        _results = new EngineResults();
        (GC.GetTotalMemory(forceFullCollection: true) - _heapBefore).ShouldBeLessThan(LimitBytes, $"seed {seed}");
    }

    private void SendAll(IReadOnlyList<IOperation> operations)
    {
        for (int done = 0; done < operations.Count;)
        {
            done += Send([.. operations.Skip(done).Take(100)]);
        }
    }

    /// <returns>How many of the operations were executed.</returns>
    private int Send(IOperation[] operations)
    {
        var writer = new BatchWriter { MaxBytes = int.MaxValue };
        Array.ForEach(operations, operation => writer.TryAdd(Request.Encode(operation)).ShouldBeTrue());
        Apply(writer.Complete(1, _engine.FindRun(1)!.Value.LastBatch + 1));
        return _results.Requests.Count;
    }

    private void Apply(byte[] entry)
    {
        long before = _engine.Totals().Counters.Published;
        _engine.Apply(new CommittedEntry(_engine.LastIndex + 1, _nowMs, entry), _results);

        (_engine.Totals().Counters.Published - before).ShouldBeLessThanOrEqualTo(MaxCopies);
        _results.Work.ShouldBeLessThanOrEqualTo(_engine.Limits.MaxWorkPerEntry + _engine.Limits.MaxWorkPerRequest);
        _engine.MemoryBytes.ShouldBeLessThanOrEqualTo(LimitBytes);
    }
}
