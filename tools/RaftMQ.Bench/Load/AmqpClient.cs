using System.Diagnostics;
using System.Net.Security;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Bench.Load;

/// <summary>
/// The stock client of RabbitMQ, used as its documentation recommends: one connection, one channel, persistent messages, and a
/// confirm for each message.
/// </summary>
internal sealed class AmqpClient : IAsyncDisposable
{
    /// <summary>The timeout for the remaining responses of the server, counted from the planned end of a load.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly BasicProperties Persistent = new() { Persistent = true };

    private readonly IConnection _connection;
    private readonly IChannel _channel;
    private readonly string _queue;

    private AmqpClient(IConnection connection, IChannel channel, string queue) =>
        (_connection, _channel, _queue) = (connection, channel, queue);

    /// <summary>The version and the platform that the server reports.</summary>
    public string ServerVersion => $"{ServerProperty("version")} on {ServerProperty("platform")}";

    /// <summary>Connects to a server of this machine, and declares a replicated queue.</summary>
    /// <param name="port">The AMQP port.</param>
    /// <param name="login">
    /// The user and password for a port with TLS. With null, the client uses clear text and logs in as guest.
    /// </param>
    public static async Task<AmqpClient> ConnectAsync(int port, string queue, (string User, string Password)? login = null)
    {
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = port, AutomaticRecoveryEnabled = false };
        if (login is not null)
        {
            (factory.UserName, factory.Password) = login.Value;

            // The benchmark has created its own certificate authority, which the system does not trust.
            factory.Ssl = new SslOption("localhost", enabled: true)
            {
                AcceptablePolicyErrors = SslPolicyErrors.RemoteCertificateChainErrors,
            };
        }

        IConnection connection = await factory.CreateConnectionAsync();
        try
        {
            IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(
                publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));
            var quorum = new Dictionary<string, object?> { ["x-queue-type"] = "quorum" };
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, quorum);
            return new AmqpClient(connection, channel, queue);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Publishes messages for the given time.</summary>
    /// <param name="bytes">The size of a body.</param>
    /// <param name="inFlight">The maximum number of unconfirmed messages.</param>
    /// <param name="onConfirm">Called for each confirm, with the timestamp of the publish.</param>
    public Task<(long Messages, TimeSpan Elapsed)> PublishAsync(
        int bytes, int inFlight, TimeSpan duration, Action<long>? onConfirm = null) =>
        PublishUntilAsync(bytes, inFlight, duration, long.MaxValue, onConfirm).WaitAsync(duration + Patience);

    /// <summary>Publishes a given number of messages and waits for their confirms.</summary>
    public Task FillAsync(int bytes, int inFlight, long messages, TimeSpan timeout, Action<long>? onConfirm = null) =>
        PublishUntilAsync(bytes, inFlight, TimeSpan.MaxValue, messages, onConfirm).WaitAsync(timeout);

    /// <summary>The number of ready messages in the queue.</summary>
    public Task<uint> CountAsync() => _channel.MessageCountAsync(_queue);

    /// <summary>Consumes messages, and acknowledges each message separately.</summary>
    /// <param name="duration">The maximum time. The method returns earlier when the queue is empty.</param>
    public async Task<(long Messages, TimeSpan Elapsed)> ConsumeAsync(ushort prefetch, TimeSpan duration)
    {
        long left = await CountAsync();
        long count = 0;
        long began = 0;
        var ended = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(_channel);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            began = began == 0 ? Stopwatch.GetTimestamp() : began;
            await _channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
            count++;
            TimeSpan elapsed = Stopwatch.GetElapsedTime(began);
            if (count == left || elapsed > duration)
            {
                ended.TrySetResult(elapsed);
            }
        };
        await _channel.BasicQosAsync(0, prefetch, global: false);
        string tag = await _channel.BasicConsumeAsync(_queue, autoAck: false, consumer);
        TimeSpan elapsed = await ended.Task.WaitAsync(duration + Patience);
        long received = count;
        await _channel.BasicCancelAsync(tag);
        return (received, elapsed);
    }

    public Task PurgeAsync() => _channel.QueuePurgeAsync(_queue);

    public async ValueTask DisposeAsync()
    {
        await _channel.DisposeAsync();
        await _connection.DisposeAsync();
    }

    private string ServerProperty(string name) =>
        _connection.ServerProperties?.TryGetValue(name, out object? value) == true && value is byte[] text
            ? Encoding.UTF8.GetString(text)
            : "unknown";

    private async Task<(long Messages, TimeSpan Elapsed)> PublishUntilAsync(
        int bytes, int inFlight, TimeSpan duration, long messages, Action<long>? onConfirm)
    {
        byte[] body = new byte[bytes];
        var underWay = new Queue<(long Begin, Task Confirm)>(inFlight);
        long count = 0;
        long began = Stopwatch.GetTimestamp();
        while (count + underWay.Count < messages && Stopwatch.GetElapsedTime(began) < duration)
        {
            if (underWay.Count == inFlight)
            {
                await NextConfirmAsync();
            }

            long now = Stopwatch.GetTimestamp();
            underWay.Enqueue((now, _channel.BasicPublishAsync("", _queue, mandatory: false, Persistent, body).AsTask()));
        }

        while (underWay.Count > 0)
        {
            await NextConfirmAsync();
        }

        return (count, Stopwatch.GetElapsedTime(began));

        async Task NextConfirmAsync()
        {
            (long begin, Task confirm) = underWay.Dequeue();
            await confirm;
            count++;
            onConfirm?.Invoke(begin);
        }
    }
}
