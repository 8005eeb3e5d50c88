using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// One AMQP client on each node. All of them publish to a queue with a single active consumer, and consume it. A client stays
/// with its node, and connects again when its connection is closed.
/// </summary>
internal sealed class SingleActiveConsumers : IAsyncDisposable
{
    private const string Queue = "single";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly PortForwarder[] _forwarders;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<string> _overlaps = new();
    private readonly ConcurrentDictionary<int, Client> _clients = [];
    private readonly string _user;
    private readonly string _password;
    private readonly Task _running;
    private Client? _active;

    public SingleActiveConsumers(Network network, int nodes, string user = "guest", string password = "guest")
    {
        (_user, _password) = (user, password);
        _forwarders = [.. Enumerable.Range(1, nodes).Select(id => new PortForwarder(network.Machine(id), Port))];
        _running = Task.WhenAll(Enumerable.Range(1, nodes).Select(id => Task.Run(() => RunAsync(id))));
    }

    /// <summary>Where each node must accept AMQP without TLS. The guest may log in only from the machine of the node.</summary>
    public static IPEndPoint Port { get; } = new(IPAddress.Loopback, 5672);

    /// <summary>The client that has received the latest message.</summary>
    public Client? Active => Volatile.Read(ref _active);

    /// <summary>How often the active client has changed.</summary>
    public int HandOvers { get; private set; }

    /// <summary>Deliveries to a client while the connection of the previous active client was still open.</summary>
    public IReadOnlyCollection<string> Overlaps => _overlaps;

    /// <summary>
    /// A paused process cannot close its connections. So its client may still be connected when the next client gets messages.
    /// </summary>
    public void OnPaused(int node)
    {
        lock (_gate)
        {
            _clients.GetValueOrDefault(node)?.WasPaused = true;
        }
    }

    /// <summary>Closes the connections of other active clients until the client of this node is active.</summary>
    public async Task<Client> ActivateAsync(int node)
    {
        await Eventually.TrueAsync(
            async () =>
            {
                if (Active is { Connection.IsOpen: true } active && active.Node != node)
                {
                    await active.Connection.BreakAsync();
                }

                return Active is { Connection.IsOpen: true } now && now.Node == node;
            },
            () => $"the client of node {node} does not become active");
        return Active!;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        Array.ForEach(_forwarders, forwarder => forwarder.Dispose());
    }

    private async Task RunAsync(int node)
    {
        var factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = _forwarders[node - 1].Address.Port,
            UserName = _user,
            Password = _password,
            AutomaticRecoveryEnabled = false,
        };
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await using IConnection connection = await factory.CreateConnectionAsync(_stop.Token);
                await WorkAsync(_clients[node] = new Client(node, connection));
            }
            catch (Exception failure) when (failure is not ShouldAssertException)
            {
                // The client reports a lost connection with many types of exceptions.
                await TestBed.WaitAsync(Interval);
            }
        }
    }

    private async Task WorkAsync(Client client)
    {
        IChannel channel = await client.Connection.CreateChannelAsync(cancellationToken: _stop.Token);
        var arguments = new Dictionary<string, object?> { ["x-single-active-consumer"] = true };
        await channel.QueueDeclareAsync(Queue, true, false, false, arguments, cancellationToken: _stop.Token);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, message) =>
        {
            OnDelivery(client, BitConverter.ToInt64(message.Body.Span));
            await channel.BasicAckAsync(message.DeliveryTag, multiple: false);
        };
        await channel.BasicConsumeAsync(Queue, autoAck: false, consumer, _stop.Token);
        while (true)
        {
            await channel.BasicPublishAsync("", Queue, BitConverter.GetBytes(Stopwatch.GetTimestamp()), _stop.Token);
            await TestBed.WaitAsync(Interval);
        }
    }

    private void OnDelivery(Client client, long publishedAt)
    {
        lock (_gate)
        {
            client.NewestPublishedAt = Math.Max(client.NewestPublishedAt, publishedAt);

            // The library may still dispatch what had arrived before the connection was closed.
            if (_active == client || !client.Connection.IsOpen || (client.WasPaused && client.HasSuccessor))
            {
                return;
            }

            if (_active is { Connection.IsOpen: true, WasPaused: false })
            {
                _overlaps.Enqueue($"the client of node {client.Node} got a message while that of node {_active.Node} was active");
            }

            _active?.HasSuccessor = true;
            Volatile.Write(ref _active, client);
            HandOvers++;
        }
    }

    /// <summary>One connection with its consumer.</summary>
    internal sealed class Client(int node, IConnection connection)
    {
        public int Node => node;

        public IConnection Connection => connection;

        /// <summary>The publish timestamp of the newest message that the client has received.</summary>
        public long NewestPublishedAt { get; set; }

        public bool WasPaused { get; set; }

        public bool HasSuccessor { get; set; }
    }
}
