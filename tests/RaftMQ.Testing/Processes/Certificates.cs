using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Testing.Processes;

/// <summary>
/// The files of <c>raftmq secure</c>, and the copies that the nodes use. The test logs in with the certificate of node 1.
/// </summary>
public sealed class Certificates : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-secure-").FullName;
    private volatile Login? _login;

    /// <summary>The password of the user <c>admin</c>.</summary>
    public string AdminPassword { get; private set; } = "";

    /// <summary>The folder of <c>raftmq secure</c>. The nodes have copies.</summary>
    public string Secrets => Path.Combine(_folder, "secrets");

    /// <summary>The file with the authorities.</summary>
    public string AuthorityFile => Path.Combine(Secrets, "authority", "ca.crt");

    public string TlsFolderOf(int id) => Path.Combine(_folder, $"tls{id}");

    /// <summary>Creates the authority and gives each node its files.</summary>
    /// <param name="addresses">The address of each node, in the order of the ids.</param>
    public async Task CreateAsync(IReadOnlyList<IPAddress> addresses)
    {
        string password = Path.Combine(_folder, "password");
        await RunAsync(["init", "--password-file", password, .. addresses.Select((address, i) => $"n{i + 1},{address}")]);
        AdminPassword = File.ReadAllText(password).TrimEnd();
        Enumerable.Range(1, addresses.Count).ToList().ForEach(CopyToNode);
        ReloadClient();
    }

    /// <summary>Loads the authority with its key, so that a test can issue certificates.</summary>
    public TestAuthority LoadAuthority() =>
        new(X509Certificate2.CreateFromPemFile(AuthorityFile, Path.ChangeExtension(AuthorityFile, "key")));

    /// <summary>The options for a new connection of the test.</summary>
    public SslClientAuthenticationOptions ClientOptions()
    {
        Login login = _login!;
        return TestAuthority.ClientOptions(login.Trusted, login.Own);
    }

    /// <summary>Whether a new connection gets the certificate in the folder of the node.</summary>
    public async Task<bool> IsInUseAsync(int id, IPEndPoint address)
    {
        await using SslStream tls = await OpenAsync(address);
        using var copied = X509Certificate2.CreateFromPem(File.ReadAllText(Path.Combine(TlsFolderOf(id), "tls.crt")));
        return tls.RemoteCertificate!.GetCertHashString() == copied.Thumbprint;
    }

    /// <summary>Runs <c>raftmq secure</c>, which must succeed, and returns its output.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        using var process = RaftMqProcess.Start(["secure", .. arguments, "--secrets", Secrets]);
        int code = await process.ExitAsync();
        process.Process.WaitForExit();
        code.ShouldBe(0, process.Output);
        return process.Output;
    }

    /// <summary>Copies the files of a node into its TLS folder, one after the other.</summary>
    public void CopyToNode(int id)
    {
        Directory.CreateDirectory(TlsFolderOf(id));
        foreach (string file in Directory.GetFiles(Path.Combine(Secrets, $"n{id}")))
        {
            // File.Copy fails if the node reads the target file at that moment.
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
        SslClientAuthenticationOptions options = ClientOptions();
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

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private sealed record Login(X509Certificate2Collection Trusted, X509Certificate2 Own);
}
