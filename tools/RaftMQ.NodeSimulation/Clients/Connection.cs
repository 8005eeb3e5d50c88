using RaftMQ.Simulation.Traces;

namespace RaftMQ.NodeSimulation.Clients;

internal sealed record Account(string User, string Password)
{
    /// <summary>The user who may do everything.</summary>
    public static readonly Account Guest = new("guest", "guest");

    /// <summary>The response of the SASL mechanism PLAIN.</summary>
    public byte[] Plain => Encoding.UTF8.GetBytes($"\0{User}\0{Password}");
}

/// <summary>
/// The client's side of a connection, in any protocol. The clients share no code with the node, so that a mistake in a codec
/// cannot cancel itself out.
/// </summary>
internal abstract class Connection
{
    private readonly SimulatedSocket _socket;
    private byte[] _unread = [];
    private Promise? _changed;
    private bool _vanishesInNextFrame;
    private long _lastReceivedMs;

    protected Connection(World world, Machine machine, bool isMqtt)
    {
        World = world;
        Machine = machine;
        world.Connections.Add(this);
        Port = world.Connections.Count;
        Name = $"c{Port}";
        _socket = new SimulatedSocket(world, this, machine.Process!.Turns);
        machine.Process.Accept(_socket, isMqtt);
        Log($"connects with {GetType().Name}");
    }

    public World World { get; }

    public Machine Machine { get; }

    public string Name { get; }

    /// <summary>The client's port, by which the node's list of connections names it.</summary>
    public int Port { get; }

    public Account Account { get; set; } = Account.Guest;

    public bool HasEnded { get; private set; }

    /// <summary>Whether a side has announced the end.</summary>
    public bool IsClosing { get; protected set; }

    public bool IsOpen => !IsClosing && !HasEnded;

    /// <summary>Whether the client sends nothing any more, not even heartbeats.</summary>
    public bool IsSilent { get; private set; }

    public bool HasStalled => _socket.HasStalled;

    /// <inheritdoc cref="SimulatedSocket.IsSending"/>
    public bool IsSending => _socket.IsSending;

    /// <inheritdoc cref="SimulatedSocket.HasDroppedBytes"/>
    public bool HasDroppedBytes => _socket.HasDroppedBytes;

    /// <summary>The interval of heartbeats; 0 for none.</summary>
    public int HeartbeatSeconds { get; protected set; }

    /// <summary>What the client has done, or what was done to it, so that the node may close it; null for nothing.</summary>
    public string? Excuse { get; set; }

    /// <summary>Whether each publish is followed by the acknowledgement of a job, so that the broker never gets fuller.</summary>
    public bool OnlyWorks { get; set; }

    /// <summary>Whether the node has said that the connection is blocked; null if its protocol cannot say that.</summary>
    public virtual bool? IsToldBlocked => null;

    /// <summary>Whether the node lists the connection as blocked.</summary>
    public bool IsListedAsBlocked => Listed?.IsBlocked == true;

    public Broker.Cluster.IListedClient? Listed =>
        Machine.Process?.Broker.Clients.All.FirstOrDefault(client => client.Remote.Port == Port);

    /// <summary>Describes each request that has no reply yet.</summary>
    public abstract IEnumerable<string> Waits { get; }

    public bool MayBeSentAway => Excuse is not null || Machine.IsTroubled || World.Plan.IsMemoryScarce;

    /// <summary>Whether the node may have waited for something, and has not counted that time against the client.</summary>
    public bool MayBeDelayed => World.HasHadFault || World.Topology.MayBeFull || World.Plan.IsMemoryScarce || HasStalled;

    /// <summary>Ends the connection as its protocol prescribes.</summary>
    public abstract Task CloseAsync();

    /// <summary>Waits until a condition holds, or the connection has ended. Only a frame or a phase may change it.</summary>
    public async Task UntilAsync(Func<bool> condition)
    {
        while (!HasEnded && !condition())
        {
            await (_changed ??= new Promise()).Task;
        }
    }

    public void Pulse()
    {
        _changed?.SetResult();
        _changed = null;
    }

    public void StopReading(long ms)
    {
        Log($"stops reading for {ms} ms");
        _socket.StopReading(ms);
    }

    public void GoSilent()
    {
        Log("goes silent");
        IsSilent = true;
        Excuse = "it is silent";
        World.Spawn(ExpectEndAsync());

        async Task ExpectEndAsync()
        {
            await World.SleepAsync((HeartbeatSeconds * 3_000) + 1_000);

            // While the node closes a channel, the client may wait for it. So the silence begins anew afterwards.
            bool mayBeLate = MayBeDelayed || World.Topology.HasClosedChannel || World.Topology.Jobs.ConsumerTimeoutMs is not null;
            World.Require(HasEnded || IsClosing || mayBeLate, Rule.Progress, "a silent client is closed too late", this);
        }
    }

    public void VanishInNextFrame() => _vanishesInNextFrame = true;

    public void Disconnect(bool resets)
    {
        Log(resets ? "resets its socket" : "closes its socket");
        if (resets)
        {
            _socket.Reset();
        }
        else
        {
            _socket.Close();
        }

        End();
    }

    public void OnBytes(byte[] bytes)
    {
        _lastReceivedMs = World.NowMs;
        _unread = _unread.Length == 0 ? bytes : [.. _unread, .. bytes];
        int read = 0;
        try
        {
            while (!HasEnded && ReadFrame(_unread.AsMemory(read)) is > 0 and int length)
            {
                World.Trace.Add(_unread.AsMemory(read, Math.Min(length, 64)));
                read += length;
            }
        }
        catch (Exception error) when (error is ArgumentException or InvalidCastException or FormatException
            or IndexOutOfRangeException or KeyNotFoundException or NullReferenceException or InvalidOperationException)
        {
            World.Fail(Rule.Protocol, "a client cannot understand a frame", $"{this}\n{error}");
        }

        _unread = _unread[read..];
        Pulse();
    }

    public void OnSocketEnded()
    {
        if (!HasEnded)
        {
            Log("loses its socket");
            if (!IsClosing)
            {
                OnSentAway("no reason");
            }

            _socket.Reset();
            End();
        }
    }

    public void Log(string text) => World.Log(TraceKind.Client, Machine.Id, $"{Name} {text}");

    /// <summary>Counts and logs a frame that is no heartbeat.</summary>
    public void LogFrame(bool isSent, string text)
    {
        World.CountEvent(isOperation: isSent);
        Log($"{(isSent ? "->" : "<-")} {text}");
    }

    public void Write(ReadOnlySpan<byte> frame)
    {
        if (HasEnded || IsSilent)
        {
            return;
        }

        if (_vanishesInNextFrame && World.IsBusy)
        {
            World.Situations.Count(Situation.VanishedInFrame);
            _socket.Send(frame[..World.Random.Below(frame.Length)]);
            IsSilent = true;
            World.Scheduler.Post(World.Scheduler.Outside, () => Disconnect(resets: false));
            return;
        }

        _socket.Send(frame);
    }

    public override string ToString() => Name;

    /// <summary>Handles the first frame.</summary>
    /// <returns>The length of that frame; 0 if it is incomplete.</returns>
    protected abstract int ReadFrame(ReadOnlyMemory<byte> bytes);

    protected abstract void OnEnded();

    /// <summary>Called when the node ends the connection, although the client has not asked for that.</summary>
    protected void OnSentAway(string reason)
    {
        World.Situations.Count(Situation.SentAway);
        World.Situations.CountIf(IsSilent && !Machine.IsTroubled, Situation.SilentClientClosed);
        World.Situations.CountIf(World.Plan.IsMemoryScarce && Excuse is null && !Machine.IsTroubled, Situation.EvictedForMemory);
        World.Require(MayBeSentAway, Rule.InnocentClosed, "the node has closed a connection", $"{this}: {reason}");
        IsClosing = true;
    }

    /// <summary>Sends heartbeats, and expects the node to send something in each interval.</summary>
    protected async Task KeepAliveAsync(byte[] heartbeat)
    {
        while (HeartbeatSeconds > 0 && IsOpen)
        {
            await World.SleepAsync(HeartbeatSeconds * 450);
            if (IsOpen)
            {
                Write(heartbeat);
                bool isHeard = World.NowMs - _lastReceivedMs < HeartbeatSeconds * 2_000;

                // A node without memory stops reading a blocked client, and so cannot see its PINGREQ.
                bool mayBeLate = HasStalled || IsSilent || Machine.IsTroubled
                    || (World.Plan.IsMemoryScarce && IsToldBlocked is null);
                World.Require(isHeard || mayBeLate, Rule.Progress, "the node sends no heartbeats", this);
            }
        }
    }

    private void End()
    {
        if (!HasEnded)
        {
            HasEnded = true;
            OnEnded();
            Pulse();
        }
    }
}
