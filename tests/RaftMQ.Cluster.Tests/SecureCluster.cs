using System.Net;
using System.Net.Security;
using RaftMQ.Server.Tests.Commands;

namespace RaftMQ.Cluster.Tests;

/// <summary>
/// A <see cref="ServeCluster"/> with TLS and AMQP, and with certificates from <c>raftmq secure
/// init</c>. Its nodes are asked with a node certificate, on a new connection each time.
/// </summary>
internal sealed class SecureCluster : IDisposable
{
    private readonly int[] _ports;
    private readonly HttpClient _http;

    private SecureCluster(int nodes, int initialMembers, IEnumerable<(string Name, string Value)> environment)
    {
        _ports = FreePorts.Take(5 * nodes);
        _http = new HttpClient(new SocketsHttpHandler { ConnectCallback = ConnectAsync }) { Timeout = TimeSpan.FromSeconds(30) };
        _http.DefaultRequestHeaders.ConnectionClose = true;
        Machine[] machines = [.. Enumerable.Range(1, nodes).Select(id => new Machine(Port(id, 0), Port(id, 1))
        {
            Scheme = Uri.UriSchemeHttps,
            Http = _http,
            Environment = environment.Concat(
            [
                ("RAFTMQ_TLS_FOLDER", TlsFolderOf(id)),
                ("RAFTMQ_CERTIFICATE", TlsFolderOf(id)),
                ("RAFTMQ_AMQP_LISTEN", AmqpsOf(id).ToString()),
                ("RAFTMQ_PLAIN_CLIENT_LISTEN", PlainHttpOf(id).ToString()),
                ("RAFTMQ_PLAIN_AMQP_LISTEN", PlainAmqpOf(id).ToString()),
            ]).ToDictionary(),
        })];
        Serve = new ServeCluster(nodes, initialMembers: initialMembers, machines: machines, timeouts: ServeCluster.LongTimeouts);
    }

    public ServeCluster Serve { get; }

    public Certificates Certificates { get; } = new();

    public string AdminPassword => Certificates.AdminPassword;

    public string Secrets => Certificates.Secrets;

    public string AuthorityFile => Certificates.AuthorityFile;

    /// <summary>Starts the initial members, and waits for a leader.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="initialMembers">How many of them are started; null for all.</param>
    /// <param name="environment">More settings.</param>
    public static async Task<SecureCluster> StartAsync(
        int nodes = 3, int? initialMembers = null, params (string Name, string Value)[] environment)
    {
        var cluster = new SecureCluster(nodes, initialMembers ?? nodes, environment);
        try
        {
            await cluster.Certificates.CreateAsync([.. cluster.Serve.Nodes.Select(node => node.Address.Address)]);
            Enumerable.Range(1, initialMembers ?? nodes).ToList().ForEach(id => cluster.Serve.Start(id));
            await cluster.Serve.LeaderAsync(allMembers: initialMembers is null);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    public IPEndPoint AmqpsOf(int id) => Port(id, 2);

    public IPEndPoint PlainHttpOf(int id) => Port(id, 3);

    public IPEndPoint PlainAmqpOf(int id) => Port(id, 4);

    public string TlsFolderOf(int id) => Certificates.TlsFolderOf(id);

    public Task<string> SecureAsync(params string[] arguments) => Certificates.RunAsync(arguments);

    public void CopyCertificates(int id) => Certificates.CopyToNode(id);

    public void ReloadClient() => Certificates.ReloadClient();

    public Task<SslStream> OpenAsync(IPEndPoint address, params SslApplicationProtocol[] protocols) =>
        Certificates.OpenAsync(address, protocols);

    public void Dispose()
    {
        Serve.Dispose();
        _http.Dispose();
        Certificates.Dispose();
    }

    private IPEndPoint Port(int id, int kind) => new(IPAddress.Loopback, _ports[(5 * (id - 1)) + kind]);

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation) =>
        await OpenAsync(new IPEndPoint(IPAddress.Loopback, context.DnsEndPoint.Port));
}
