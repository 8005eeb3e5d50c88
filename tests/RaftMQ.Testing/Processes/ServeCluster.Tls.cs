using System.Net;

namespace RaftMQ.Testing.Processes;

public sealed partial class ServeCluster
{
    private Certificates? _certificates;
    private HttpClient? _tlsClient;

    /// <summary>The certificates of a cluster from <see cref="StartWithTlsAsync"/>.</summary>
    public Certificates Certificates => _certificates ?? throw new InvalidOperationException("the cluster has no TLS");

    /// <summary>
    /// Starts the initial members with AMQP and with certificates from <c>raftmq secure init</c>, and waits for a leader.
    /// <see cref="Nodes"/> log in with a node certificate, on a new connection for each request.
    /// </summary>
    public static async Task<ServeCluster> StartWithTlsAsync(
        int nodes = 3, int? initialMembers = null, params (string Name, string Value)[] environment)
    {
        var certificates = new Certificates();
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = async (context, _) =>
                await certificates.OpenAsync(new IPEndPoint(IPAddress.Loopback, context.DnsEndPoint.Port)),
        };
        var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(30) };
        http.DefaultRequestHeaders.ConnectionClose = true;
        Machine[] machines = [.. Machine.OnLoopback(nodes).Select((machine, i) => machine with
        {
            Scheme = Uri.UriSchemeHttps,
            Http = http,
            Amqp = FreePorts.TakeAddress(),
            PlainClient = FreePorts.TakeAddress(),
            PlainAmqp = FreePorts.TakeAddress(),
            Environment = new Dictionary<string, string>(environment.ToDictionary())
            {
                ["RAFTMQ_TLS_FOLDER"] = certificates.TlsFolderOf(i + 1),
                ["RAFTMQ_CERTIFICATE"] = certificates.TlsFolderOf(i + 1),
            },
        })];
        var cluster = new ServeCluster(nodes, initialMembers: initialMembers, machines: machines, timeouts: LongTimeouts)
        {
            _certificates = certificates,
            _tlsClient = http,
        };
        try
        {
            await certificates.CreateAsync([.. machines.Select(machine => machine.Client.Address)]);
            Enumerable.Range(1, initialMembers ?? nodes).ToList().ForEach(id => cluster.Start(id));
            await cluster.LeaderAsync(allMembers: initialMembers is null);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }
}
