using System.Diagnostics;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Amqp.Connections;
using RaftMQ.Broker;
using RaftMQ.Node;
using RaftMQ.Node.Connections;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp;

/// <summary>Serves AMQP 0-9-1 on the connections of a listener.</summary>
/// <param name="queues">The node.</param>
/// <param name="options">The limits.</param>
/// <param name="logger">The log of the node.</param>
public sealed class AmqpHandler(IQueueService queues, AmqpOptions options, ILogger logger) : ConnectionHandler
{
    /// <summary>Fewer clients than these leave in less time.</summary>
    private const int ManyClients = 100;

    private readonly NodeShares _shares = new(options, options.Access ?? new(queues, new(), NullLogger.Instance));
    private readonly CancellationTokenSource _stopping = new();
    private int _connections;

    /// <summary>How much of <see cref="AmqpOptions.MaxMemoryBytes"/> is in use.</summary>
    internal long MemoryBytes => _shares.Memory.UsedBytes;

    /// <summary>The memory of the publishes that wait for space.</summary>
    internal long PausedBytes => _shares.Paused.UsedBytes;

    /// <summary>
    /// The node is about to stop. Tells the clients to connect to another one, one after the
    /// other, so that they do not all do so at once.
    /// </summary>
    /// <param name="time">How long this takes with many clients.</param>
    public async Task StopAsync(TimeSpan time)
    {
        IReadOnlyList<IListedClient> clients = options.Clients.All;
        long began = Stopwatch.GetTimestamp();
        for (int i = 0; i < clients.Count; i++)
        {
            clients[i].Close(Refusals.Of(RequestOutcome.Stopping).Message);
            TimeSpan early = (time * (i + 1) / Math.Max(clients.Count, ManyClients)) - Stopwatch.GetElapsedTime(began);
            if (early > TimeSpan.Zero)
            {
                await Task.Delay(early);
            }
        }

        // Some may have connected meanwhile.
        await _stopping.CancelAsync();
    }

    /// <summary>Returns a transport whose ports are closed while the node is cut off.</summary>
    public IConnectionListenerFactory ListenWhileServing(IConnectionListenerFactory transport) =>
        new ServingTransport(transport, queues, logger);

    /// <summary>Applies <see cref="AmqpOptions.MaxHandshakes"/>. Put it before TLS.</summary>
    public ConnectionDelegate LimitHandshakes(ConnectionDelegate next) => async connection =>
    {
        using UnfinishedHandshakes.Entry counted = _shares.Handshakes.Add(
            () => connection.Abort(new ConnectionAbortedException("too many clients have not logged in")));
        connection.Features.Set(counted);
        await next(connection);
    };

    /// <summary>Serves one client until it has gone. One too many is closed at once.</summary>
    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        try
        {
            if (Interlocked.Increment(ref _connections) <= options.MaxConnections)
            {
                using var client = new AmqpConnection(queues, options, connection, _shares, logger);
                await client.RunAsync(_stopping.Token);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }
}
