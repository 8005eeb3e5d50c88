using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using MQTTnet;
using MQTTnet.Protocol;
using RaftMQ.Cluster.Tests.Chaos;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>
/// Devices that publish with QoS 1 and 2, and have a retained state and a will. One lasting session gets half of their messages,
/// and two members of a shared subscription get the other half. Every client keeps moving to the next node.
/// </summary>
internal sealed class MqttClients(TestBed testBed) : IDisposable
{
    private const int Devices = 10;
    private const int MessagesPerSecond = 50;
    private const uint SessionExpirySeconds = 86_400;

    private static readonly string[] Filters = ["readings/#", "$share/workers/jobs/#", "$share/workers/jobs/#"];
    private static readonly TimeSpan TimeAtOneNode = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromMilliseconds(100);

    private readonly PortForwarder[] _forwarders =
    [
        .. testBed.Cluster.Nodes.Select(node => new PortForwarder(
            testBed.Network.Machine(node.Id), new IPEndPoint(Network.OwnAddress(node.Id), Network.MqttsPort))),
    ];

    private readonly RequestRate _rate = new(MessagesPerSecond);
    private readonly CancellationTokenSource _stopPublishing = new();
    private readonly CancellationTokenSource _stopReceiving = new();
    private Task _publishing = Task.CompletedTask;
    private Task _receiving = Task.CompletedTask;
    private int _connections;
    private int _subscribed;

    public MessageLedger Ledger { get; } = new();

    /// <summary>The cluster must have version 2.</summary>
    public async Task StartAsync()
    {
        _receiving = Task.WhenAll(Enumerable.Range(0, Filters.Length).Select(number => Task.Run(() => ReceiveAsync(number))));
        await Eventually.TrueAsync(() => Volatile.Read(ref _subscribed) == Filters.Length, () => "a subscription is missing");
        _publishing = Task.WhenAll(Enumerable.Range(0, Devices).Select(number => Task.Run(() => PublishAsync(number))));
    }

    public async Task UntilProgressAsync()
    {
        (int confirmed, int delivered) = (Ledger.Confirmed, Ledger.Delivered);
        await Eventually.TrueAsync(
            () => Ledger.Confirmed > confirmed && Ledger.Delivered > delivered,
            () => $"the MQTT clients do not recover: {this}\n{testBed.Cluster.Outputs()}");
        Ledger.Violations.ShouldBeEmpty();
    }

    /// <summary>Stops the clients. Every acknowledged message must have arrived.</summary>
    public async Task VerifyAsync()
    {
        await _stopPublishing.CancelAsync();
        await _publishing.WaitAsync(Eventually.Patience);
        await Eventually.TrueAsync(() => Ledger.Lost() is [], () => $"acknowledged but lost: {string.Join(' ', Ledger.Lost())}");
        await _stopReceiving.CancelAsync();
        await _receiving.WaitAsync(Eventually.Patience);
        Ledger.Violations.ShouldBeEmpty();
    }

    public override string ToString() => $"{Ledger}; {_connections} connections";

    public void Dispose()
    {
        _stopPublishing.Cancel();
        _stopReceiving.Cancel();
        _stopPublishing.Dispose();
        _stopReceiving.Dispose();
        Array.ForEach(_forwarders, forwarder => forwarder.Dispose());
    }

    private Task PublishAsync(int device) => RunAsync(
        device,
        (_, options) => options.WithClientId($"device-{device}").WithWillTopic($"state/{device}").WithWillPayload("offline")
            .WithWillRetain(),
        onConnected: (client, _, patience) => client.PublishStringAsync(
            $"state/{device}", "online", MqttQualityOfServiceLevel.AtLeastOnce, retain: true, patience),
        step: async (client, patience) =>
        {
            await _rate.WaitForTurnAsync();
            int number = Ledger.Begin();
            MqttClientPublishResult result = await client.PublishBinaryAsync(
                $"{(number % 2 == 0 ? "readings" : "jobs")}/{device}", MessageLedger.BodyOf(number),
                (MqttQualityOfServiceLevel)(1 + (device % 2)), retain: false, patience);
            if (result.IsSuccess)
            {
                Ledger.Confirm(number);
            }
        },
        _stopPublishing.Token);

    private Task ReceiveAsync(int subscriber)
    {
        bool hasSubscribed = false;
        return RunAsync(
            subscriber,
            (client, options) =>
            {
                client.ApplicationMessageReceivedAsync += received =>
                {
                    MqttApplicationMessage message = received.ApplicationMessage;
                    Ledger.Deliver(message.Payload.ToArray(), isRedelivered: message.Dup);
                    return Task.CompletedTask;
                };
                options.WithClientId($"subscriber-{subscriber}").WithCleanStart(false)
                    .WithSessionExpiryInterval(SessionExpirySeconds);
            },
            onConnected: async (client, isResumed, patience) =>
            {
                if (!hasSubscribed)
                {
                    // The broker grants only QoS 1 to a shared subscription.
                    await client.SubscribeAsync(Filters[subscriber], MqttQualityOfServiceLevel.ExactlyOnce, patience);
                    hasSubscribed = true;
                    Interlocked.Increment(ref _subscribed);
                }
                else if (!isResumed)
                {
                    Ledger.Violations.Enqueue($"the session of subscriber {subscriber} is lost");
                }
            },
            step: (_, _) => Eventually.PauseAsync(),
            _stopReceiving.Token);
    }

    /// <summary>Runs a client until cancelled. It leaves each node without DISCONNECT, so its will is published.</summary>
    private async Task RunAsync(
        int firstTurn, Action<IMqttClient, MqttClientOptionsBuilder> configure,
        Func<IMqttClient, bool, CancellationToken, Task> onConnected, Func<IMqttClient, CancellationToken, Task> step,
        CancellationToken stop)
    {
        for (int turn = firstTurn; !stop.IsCancellationRequested; turn++)
        {
            using IMqttClient client = new MqttClientFactory().CreateMqttClient();
            MqttClientOptionsBuilder options = OptionsFor(_forwarders[turn % _forwarders.Length].Address);
            configure(client, options);
            try
            {
                using var handshake = new CancellationTokenSource(AmqpConnections.Patience);
                if (await client.ConnectAsync(options.Build(), handshake.Token) is { ResultCode: 0 } accepted)
                {
                    Interlocked.Increment(ref _connections);
                    await onConnected(client, accepted.IsSessionPresent, handshake.Token);
                }

                long since = Stopwatch.GetTimestamp();
                while (client.IsConnected && !stop.IsCancellationRequested && Stopwatch.GetElapsedTime(since) < TimeAtOneNode)
                {
                    using var patience = new CancellationTokenSource(AmqpConnections.Patience);
                    await step(client, patience.Token);
                }
            }
            catch (Exception failure) when (failure is not ShouldAssertException)
            {
                // The client reports a lost connection with many types of exceptions.
            }

            await TestBed.WaitAsync(AfterFailure);
        }
    }

    private MqttClientOptionsBuilder OptionsFor(IPEndPoint node) => new MqttClientOptionsBuilder().WithEndPoint(node)
        .WithCredentials("admin", testBed.Certificates.AdminPassword).WithKeepAlivePeriod(AmqpConnections.Patience)
        .WithTlsOptions(tls => tls.UseTls().WithTargetHost("localhost").WithCertificateValidationHandler(shown =>
        {
            shown.Chain.ChainPolicy = testBed.Certificates.ClientOptions().CertificateChainPolicy!;
            return shown.Chain.Build((X509Certificate2)shown.Certificate);
        }));
}
