using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using RaftMQ.Server.Tests.Commands;
using RaftMQ.Server.Tests.Security;

namespace RaftMQ.Cluster.Tests;

/// <summary>
/// A <see cref="ServeCluster"/> with TLS and AMQP, and with certificates from <c>raftmq secure
/// init</c>. Its nodes are asked with a node certificate, on a new connection each time.
/// </summary>
internal sealed class SecureCluster : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-secure-").FullName;
    private readonly int[] _ports;
    private readonly HttpClient _http;
    private volatile Login? _login;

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

    /// <summary>The password of the user <c>admin</c>.</summary>
    public string AdminPassword { get; private set; } = "";

    /// <summary>The folder of <c>raftmq secure</c>. The nodes have copies.</summary>
    public string Secrets => Path.Combine(_folder, "secrets");

    /// <summary>The file with the authorities.</summary>
    public string AuthorityFile => Path.Combine(Secrets, "authority", "ca.crt");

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
            string password = Path.Combine(cluster._folder, "password");
            await cluster.SecureAsync(["init", "--password-file", password, .. cluster.Serve.Nodes.Select(n => $"n{n.Id}")]);
            cluster.AdminPassword = File.ReadAllText(password).TrimEnd();
            cluster.Serve.Nodes.ToList().ForEach(node => cluster.CopyCertificates(node.Id));
            cluster.ReloadClient();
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

    public string TlsFolderOf(int id) => Path.Combine(_folder, $"tls{id}");

    /// <summary>Runs <c>raftmq secure</c>, which must succeed, and returns its output.</summary>
    public async Task<string> SecureAsync(params string[] arguments)
    {
        using var process = RaftMqProcess.Start(["secure", .. arguments, "--secrets", Secrets]);
        int code = await process.ExitAsync();
        process.Process.WaitForExit();
        code.ShouldBe(0, process.Output);
        return process.Output;
    }

    /// <summary>Copies the files of a node to it, one after the other.</summary>
    public void CopyCertificates(int id)
    {
        Directory.CreateDirectory(TlsFolderOf(id));
        foreach (string file in Directory.GetFiles(Path.Combine(Secrets, $"n{id}")))
        {
            // File.Copy fails if the node reads its target at that moment.
            string target = Path.Combine(TlsFolderOf(id), Path.GetFileName(file));
            File.Copy(file, target + ".new");
            File.Move(target + ".new", target, overwrite: true);
        }
    }

    /// <summary>Gives the current files of node 1 to the client of the test.</summary>
    public void ReloadClient()
    {
        string folder = Path.Combine(Secrets, "n1");
        var trusted = new X509Certificate2Collection();
        trusted.ImportFromPemFile(AuthorityFile);
        _login = new Login(
            trusted, X509Certificate2.CreateFromPemFile(Path.Combine(folder, "tls.crt"), Path.Combine(folder, "tls.key")));
    }

    /// <summary>Opens a connection with TLS and the node certificate of the test.</summary>
    public async Task<SslStream> OpenAsync(IPEndPoint address, params SslApplicationProtocol[] protocols)
    {
        Login login = _login!;
        SslClientAuthenticationOptions options = TestAuthority.ClientOptions(login.Trusted, login.Own);
        options.ApplicationProtocols = [.. protocols];
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var patience = new CancellationTokenSource(Eventually.Patience);
            await socket.ConnectAsync(address, patience.Token);
            var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls.AuthenticateAsClientAsync(options, patience.Token);
            return tls;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Serve.Dispose();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private IPEndPoint Port(int id, int kind) => new(IPAddress.Loopback, _ports[(5 * (id - 1)) + kind]);

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation) =>
        await OpenAsync(new IPEndPoint(IPAddress.Loopback, context.DnsEndPoint.Port));

    private sealed record Login(X509Certificate2Collection Trusted, X509Certificate2 Own);
}
