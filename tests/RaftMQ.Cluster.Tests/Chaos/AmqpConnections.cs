using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Connects RabbitMQ's client over TLS to one node after the other.</summary>
internal sealed class AmqpConnections(TestBed testBed) : IDisposable
{
    /// <summary>How long a client waits before it uses another node.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan AfterFailure = TimeSpan.FromMilliseconds(100);

    private readonly PortForwarder[] _forwarders =
        [.. testBed.Cluster.Nodes.Select(node => new PortForwarder(testBed.Network.Machine(node.Id)))];
    private readonly ConcurrentDictionary<string, int> _failures = [];
    private int _opened;

    public IPEndPoint AddressOf(int id) => _forwarders[id - 1].Address;

    /// <summary>Runs a client until cancelled. When its work ends or fails, the client connects to the next node.</summary>
    public async Task RunAsync(int client, Func<IConnection, Task> work, CancellationToken stop)
    {
        for (int turn = client; !stop.IsCancellationRequested; turn++)
        {
            try
            {
                await using IConnection connection = await OpenAsync(1 + (turn % _forwarders.Length));
                Interlocked.Increment(ref _opened);
                await work(connection);
            }
            catch (Exception failure) when (!IsInternalError(failure))
            {
                // The client reports a lost connection with many types of exceptions.
                string reason =
                    failure is OperationInterruptedException { ShutdownReason: { Initiator: ShutdownInitiator.Peer } why }
                    ? $"closed with {why.ReplyCode}" : failure.GetType().Name;
                _failures.AddOrUpdate(reason, 1, (_, count) => count + 1);
                await TestBed.WaitAsync(AfterFailure);
            }
        }
    }

    public Task<IConnection> OpenAsync(int id) => OpenAsync(id, "admin", testBed.Certificates.AdminPassword);

    public Task<IConnection> OpenAsync(int id, string user, string password) =>
        OpenAsync(AddressOf(id), user, password, Patience);

    /// <summary>Opens a connection of the administrator, for a client that expects a slow link.</summary>
    public Task<IConnection> OpenPatientAsync(IPEndPoint address) =>
        OpenAsync(address, "admin", testBed.Certificates.AdminPassword, Eventually.Patience);

    public override string ToString() =>
        $"{_opened} connections; failures: {string.Join(", ", _failures.Select(failure => $"{failure.Value} {failure.Key}"))}";

    public void Dispose() => Array.ForEach(_forwarders, forwarder => forwarder.Dispose());

    /// <summary>Whether no injected fault explains a failure. Such a failure ends the client and the test.</summary>
    private static bool IsInternalError(Exception failure) => failure switch
    {
        ShouldAssertException or PublishException { IsReturn: true } => true,
        OperationInterruptedException { ShutdownReason: { } why } =>
            why is { Initiator: ShutdownInitiator.Peer, ReplyCode: Constants.InternalError },
        _ => false,
    };

    private async Task<IConnection> OpenAsync(IPEndPoint address, string user, string password, TimeSpan patience)
    {
        var factory = new ConnectionFactory
        {
            HostName = address.Address.ToString(),
            Port = address.Port,
            UserName = user,
            Password = password,
            AutomaticRecoveryEnabled = false,
            ContinuationTimeout = patience,
            Ssl = new SslOption("localhost", enabled: true)
            {
                CertificateValidationCallback = (_, shown, chain, errors) =>
                {
                    chain!.ChainPolicy = testBed.Certificates.ClientOptions().CertificateChainPolicy!;
                    return !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                        && chain.Build((X509Certificate2)shown!);
                },
            },
        };
        using var limit = new CancellationTokenSource(patience);
        return await factory.CreateConnectionAsync(limit.Token);
    }
}
