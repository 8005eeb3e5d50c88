using System.Diagnostics;
using System.Net;

namespace RaftMQ.Bench.Mqtt;

/// <summary>Runs many clients on the calling thread. Like real devices, they ping, and connect again after a failure.</summary>
internal sealed class Fleet(IPEndPoint broker) : IDisposable
{
    private const int ConcurrentConnects = 100;
    private const int ClientsPerSourceAddress = 5_000;
    private const int TickMs = 20;
    private const double ConnectTimeoutSeconds = 30;

    private readonly Epoll _epoll = new();
    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<MqttClient> _clients = [];

    /// <summary>For each client, the time of its next attempt, of the timeout of its attempt, or of its next ping.</summary>
    private readonly List<double> _dueSeconds = [];
    private double _nextTickSeconds;

    /// <summary>Each attempt to connect chooses one of these addresses at random.</summary>
    public IPEndPoint[] Brokers { get; set; } = [broker];

    public double Seconds => _clock.Elapsed.TotalSeconds;

    public int Ready { get; private set; }

    /// <summary>The attempts to connect that were refused, were closed or have timed out.</summary>
    public int Refusals { get; private set; }

    /// <summary>How often a client that was ready has lost its connection.</summary>
    public int Disconnects { get; private set; }

    /// <summary>Connects the clients, some at a time. Returns false if the broker has stopped accepting clients.</summary>
    public bool TryConnect(IEnumerable<MqttClient> clients)
    {
        foreach (MqttClient client in clients)
        {
            if (!RunUntil(() => _clients.Count - Ready < ConcurrentConnects, ConnectTimeoutSeconds))
            {
                return false;
            }

            _clients.Add(client);
            _dueSeconds.Add(0);
            Open(_clients.Count - 1);
        }

        return RunUntil(() => Ready == _clients.Count, ConnectTimeoutSeconds);
    }

    public void Connect(IEnumerable<MqttClient> clients)
    {
        if (!TryConnect(clients))
        {
            throw new BenchFailedException(
                $"the broker has accepted only {Ready:N0} clients; lower --clients, or raise the limit of open files");
        }
    }

    /// <summary>Returns false after the timeout. The condition is checked after each batch of events.</summary>
    public bool RunUntil(Func<bool> condition, double timeoutSeconds)
    {
        double end = Seconds + timeoutSeconds;
        while (!condition())
        {
            if (Seconds >= end)
            {
                return false;
            }

            int count = _epoll.Wait(TickMs);
            for (int i = 0; i < count; i++)
            {
                Handle(_epoll[i].Id, _epoll[i].IsPeerClosed);
            }

            if (Seconds >= _nextTickSeconds)
            {
                Tick();
            }
        }

        return true;
    }

    public void Run(double seconds) => RunUntil(() => false, seconds);

    public void Dispose()
    {
        _clients.ForEach(client => client.Dispose());
        _epoll.Dispose();
    }

    private void Open(int index)
    {
        // One source address has only about 28,000 ports, and closed connections keep theirs for a minute.
        var source = new IPAddress([127, 0, 1, (byte)(1 + (index / ClientsPerSourceAddress))]);
        _epoll.Add(_clients[index].Open(source, Brokers[Random.Shared.Next(Brokers.Length)]), index);
        _dueSeconds[index] = Seconds + ConnectTimeoutSeconds;
    }

    private void Handle(int index, bool isPeerClosed)
    {
        MqttClient client = _clients[index];
        bool wasReady = client.IsReady;
        if (!client.IsOpen)
        {
            return;
        }

        if (!client.Exchange(_buffer, isPeerClosed))
        {
            Close(index, wasReady);
        }
        else if (client.IsReady && !wasReady)
        {
            // The pings are spread evenly, as if the clients had connected at different times.
            Ready++;
            _dueSeconds[index] = Seconds + (Random.Shared.NextDouble() * MqttClient.KeepAliveSeconds);
        }
    }

    private void Close(int index, bool wasReady)
    {
        _clients[index].Dispose();
        if (wasReady)
        {
            Ready--;
            Disconnects++;
            _dueSeconds[index] = Seconds;
        }
        else
        {
            Refusals++;
            _dueSeconds[index] = Seconds + 0.5 + (Random.Shared.NextDouble() / 2);
        }
    }

    private void Tick()
    {
        double now = Seconds;
        _nextTickSeconds = now + (TickMs / 1e3);
        for (int index = 0; index < _clients.Count; index++)
        {
            if (_dueSeconds[index] > now)
            {
                continue;
            }

            if (_clients[index].IsReady)
            {
                _clients[index].Ping();
                _dueSeconds[index] = now + MqttClient.KeepAliveSeconds;
            }
            else if (_clients[index].IsOpen)
            {
                Close(index, wasReady: false);
            }
            else
            {
                Open(index);
            }
        }
    }
}
