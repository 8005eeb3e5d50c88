using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Users;

namespace RaftMQ.Replica.Apply;

/// <summary>
/// Holds the outputs of a replica until the entries that they reveal are committed (src/RaftMQ.Replica/README.md#early-delivery).
/// This is output commit, as in Nightingale and others, "Rethink the Sync" (2006). Only a single node applies entries before
/// their commit, so in a cluster the gate is always open.
/// </summary>
/// <remarks>
/// All outputs of a replica pass through this class, and leave in their order. An output waits unless it is named here:
/// <list type="bullet">
/// <item>Messages to peers, events, and work for the disk other than snapshots. They say nothing about the queues.</item>
/// <item>Results that reveal nothing (<see cref="PendingRequest.MayLeaveEarly"/>).</item>
/// <item>Early deliveries (<see cref="QueueEngine.MayDeliverEarly"/>), and the direct replies of plain publishes. They never
/// overtake a delivery or the start of a consumer in their own session.</item>
/// </list>
/// </remarks>
internal sealed class OutputGate(ReplicaContext context, IReplicaPorts ports) : IReplicaPorts
{
    /// <summary>With so many held outputs, the replica applies only committed entries. They take about 2 MiB.</summary>
    private const int MaxHeld = 16_384;

    private readonly Queue<HeldOutput> _held = new();

    /// <summary>The sessions that have held deliveries, each with the index for which its last delivery waits.</summary>
    private readonly Dictionary<uint, LogIndex> _waitingSessions = new(KeyedHash.ComparerOf<uint>());
    private Definitions? _appliedDefinitions;

    /// <summary>
    /// The commit index of the last turn, and the last time at which that index rose or had caught up with the applied index.
    /// </summary>
    private (LogIndex Committed, long AtMs) _progress = (LogIndex.Zero, context.NowMs);

    /// <summary>Whether an output would leave at once.</summary>
    public bool IsOpen => _held.Count == 0 && context.Applied.Index <= context.Core.CommitIndex;

    /// <summary>Whether somebody waits for a commit.</summary>
    public bool HoldsOutputs => _held.Count > 0;

    public bool IsFull => _held.Count >= MaxHeld;

    /// <summary>Whether the gate has been closed for longer than the request timeout, and nothing was committed.</summary>
    public bool IsStuck => !IsOpen && _progress.Committed == context.Core.CommitIndex
        && context.NowMs - _progress.AtMs > context.Options.RequestTimeoutMilliseconds;

    /// <summary>The definitions after the last entry that is applied and committed; null before the first entry.</summary>
    public Definitions? Definitions { get; private set; }

    public bool Send(PeerMessage message) => ports.Send(message);

    public void Identify(ServerIdentity identity) => ports.Identify(identity);

    public void Report(ReplicaEvent happened) => ports.Report(happened);

    public uint SessionAwaiting(Utf8Text replyName) => ports.SessionAwaiting(replyName);

    public void AskDisk(DiskWork work)
    {
        if (IsOpen || work is not (SnapshotSave or SnapshotAwaited))
        {
            ports.AskDisk(work);
        }
        else
        {
            Hold(new HeldOutput(new(work)));
        }
    }

    public void Complete(PendingRequest request)
    {
        if (IsOpen || request.MayLeaveEarly)
        {
            ports.Complete(request);
            return;
        }

        // The result of a basic.get is a delivery, and has its place among the deliveries of its session.
        uint session = request is PendingOperation { Request: ReceiveRequest receive } ? receive.EarlySession : 0;
        if (session != 0 && request is PendingOperation { Result.Messages: [var message] }
            && MayDeliverEarly(session, message.Delivery))
        {
            ports.Complete(request);
        }
        else
        {
            Hold(new HeldOutput(new(request)) { Session = session });
        }
    }

    public void Reply(in DirectReply reply)
    {
        uint session = IsOpen ? 0 : ports.SessionAwaiting(reply.Name);
        if (IsOpen || (reply.IsOfPlainPublish && !_waitingSessions.ContainsKey(session)))
        {
            ports.Reply(reply);
        }
        else
        {
            Hold(new HeldOutput(new(reply)) { Session = session });
        }
    }

    /// <inheritdoc cref="IDeliveryTarget.Deliver"/>
    public void Deliver(IDeliveryTarget target, in Delivery delivery, ReadOnlyMemory<byte> content)
    {
        if (IsOpen || (Accepts(target.EarlyDeliveries, delivery, content) && MayDeliverEarly(target.Session, delivery)))
        {
            target.Deliver(delivery, content);
        }
        else
        {
            Hold(new HeldOutput(new(target)) { Session = target.Session, Delivery = delivery, Content = content });
        }
    }

    /// <summary>Tells a session that one of its consumers has begun or ended, in the order of its deliveries.</summary>
    public void Notify(uint session, Action notify)
    {
        if (IsOpen)
        {
            notify();
        }
        else
        {
            Hold(new HeldOutput(new(notify)) { Session = session });
        }
    }

    /// <summary>Called after each change of the state, before its results.</summary>
    public void OnApplied()
    {
        QueueEngine machine = context.Machine;
        if (_appliedDefinitions is { } last && ReferenceEquals(last.Accounts, machine.Accounts)
            && ReferenceEquals(last.Limits, machine.Limits) && ReferenceEquals(last.VirtualHosts, machine.VirtualHosts()))
        {
            return;
        }

        _appliedDefinitions = new Definitions(machine.Accounts, machine.Limits, machine.VirtualHosts());
        if (IsOpen)
        {
            Definitions = _appliedDefinitions;
        }
        else
        {
            Hold(new HeldOutput(new(_appliedDefinitions)));
        }
    }

    /// <summary>Passes on the outputs whose entries are committed now. Called in each turn, before entries are applied.</summary>
    public void Release()
    {
        LogIndex committed = context.Core.CommitIndex;
        _progress = IsOpen || committed != _progress.Committed ? (committed, context.NowMs) : _progress;
        while (_held.TryPeek(out HeldOutput next) && next.Index <= committed)
        {
            _held.Dequeue();
            if (_waitingSessions.TryGetValue(next.Session, out LogIndex last) && last <= committed)
            {
                _waitingSessions.Remove(next.Session);
            }

            PassOn(next);
        }
    }

    /// <summary>
    /// Ends the requests whose results are held, without these results. Their entries may still be committed, or may be lost.
    /// </summary>
    /// <param name="onWithdrawn">Gets each of these requests before its client does.</param>
    public void WithdrawResults(Action<PendingRequest> onWithdrawn)
    {
        for (int left = _held.Count; left > 0; left--)
        {
            HeldOutput next = _held.Dequeue();
            if (next.Output is PendingRequest request)
            {
                request.WithdrawResult();
                onWithdrawn(request);
                ports.Complete(request);

                // Keep the place, so that the session of the request stops waiting at the commit.
                next = next with { Output = default };
            }

            if (next is { Output: not null } or { Session: not 0 })
            {
                _held.Enqueue(next);
            }
        }
    }

    private static bool Accepts(EarlyDeliveries accepted, in Delivery delivery, ReadOnlyMemory<byte> content) =>
        accepted == EarlyDeliveries.All
        || (accepted == EarlyDeliveries.Transient && !content.IsEmpty
            && delivery.Origin is { HasKey: false, IsRetainedCopy: false }
            && MessageProperties.HasQos0(MessageContent.Of(content).Properties));

    private bool MayDeliverEarly(uint session, in Delivery delivery) =>
        !_waitingSessions.ContainsKey(session) && context.Machine.MayDeliverEarly(delivery.Queue, context.Core.CommitIndex.Value);

    private void Hold(in HeldOutput output)
    {
        _held.Enqueue(output with { Index = context.Applied.Index });
        if (output.Session != 0)
        {
            _waitingSessions[output.Session] = context.Applied.Index;
        }
    }

    private Handled PassOn(in HeldOutput held) => held.Output switch
    {
        IDeliveryTarget target => Deliver(target, held),
        PendingRequest request => Handled.By(ports.Complete, request),
        DirectReply reply => Handled.By(PassOn, reply),
        Action notify => Handled.By(notify),
        Definitions definitions => Handled.By(PassOn, definitions),
        DiskWork work => Handled.By(ports.AskDisk, work),
        null => default,
    };

    private void PassOn(DirectReply reply) => ports.Reply(reply);

    private void PassOn(Definitions definitions) => Definitions = definitions;

    /// <summary>Needs no delegate, because it runs for each message.</summary>
    private static Handled Deliver(IDeliveryTarget target, in HeldOutput held)
    {
        target.Deliver(held.Delivery, held.Content);
        return default;
    }

    private readonly union Output(IDeliveryTarget, PendingRequest, DirectReply, Action, Definitions, DiskWork);

    /// <summary>A struct with the fields of a delivery, so that a held delivery allocates nothing.</summary>
    /// <param name="Output">Null for a withdrawn result.</param>
    private readonly record struct HeldOutput(Output Output)
    {
        /// <summary>The entry that must be committed first.</summary>
        public LogIndex Index { get; init; }

        /// <summary>The session whose later deliveries must not overtake this output; 0 for none.</summary>
        public uint Session { get; init; }

        public Delivery Delivery { get; init; }

        public ReadOnlyMemory<byte> Content { get; init; }
    }
}

/// <summary>The immutable parts of the state that sessions read without a request, for example to check a password.</summary>
public sealed record Definitions(Accounts Accounts, EngineLimits Limits, VirtualHostList VirtualHosts);
