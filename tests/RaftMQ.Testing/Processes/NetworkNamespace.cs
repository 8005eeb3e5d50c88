using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace RaftMQ.Testing.Processes;

/// <summary>
/// An isolated network (network_namespaces(7)). A socket belongs to the network of the thread that created it, and a process to
/// the network of the thread that started it. A thread can change its network (setns(2)). So each socket and process is created
/// by a separate thread.
/// </summary>
public sealed partial class NetworkNamespace : IDisposable
{
    private const string Prefix = "raftmq-chaos-";
    private const int CloneNewNet = 0x40000000;

    private static readonly string Folder = Path.Combine("/run", "netns");

    private readonly string _name;

    private NetworkNamespace(string name) => _name = name;

    /// <returns>Null if networks can be created; otherwise the reason.</returns>
    public static string? WhyUnavailable()
    {
        try
        {
            RemoveLeftOvers();
            using NetworkNamespace trial = Create("trial");
            trial.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)).Dispose();
            trial.Configure("link add name bridge0 type bridge");
            trial.Configure("link add name a type veth peer name b");
            return null;
        }
        catch (InvalidOperationException problem)
        {
            return problem.Message;
        }
    }

    public static NetworkNamespace Create(string name)
    {
        var created = new NetworkNamespace($"{Prefix}{Environment.ProcessId}-{name}");
        Ip($"netns add {created._name}");
        created.Configure("link set lo up");
        return created;
    }

    /// <summary>Connects two networks with a pair of virtual interfaces.</summary>
    public static void Connect(NetworkNamespace one, string oneEnd, NetworkNamespace other, string otherEnd) =>
        Ip($"link add name {oneEnd} netns {one._name} type veth peer name {otherEnd} netns {other._name}");

    /// <summary>Runs <c>ip</c> in this network.</summary>
    public void Configure(string command) => Ip($"-n {_name} {command}");

    /// <summary>Runs <c>tc</c> in this network.</summary>
    public void ControlTraffic(string command) => Ip($"netns exec {_name} tc {command}");

    /// <summary>Runs an action on a thread in this network.</summary>
    public T Run<T>(Func<T> action)
    {
        T? result = default;
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                Enter();
                result = action();
            }
            catch (Exception thrown) when (
                thrown is SocketException or InvalidOperationException or IOException or System.ComponentModel.Win32Exception)
            {
                failure = thrown;
            }
        });
        thread.Start();
        thread.Join();
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        return result!;
    }

    /// <summary>Creates the handler for an HTTP client in this network.</summary>
    /// <param name="tls">The options for HTTPS, or null for the defaults.</param>
    public HttpMessageHandler CreateHandler(SslClientAuthenticationOptions? tls = null) =>
        new SocketsHttpHandler { ConnectCallback = ConnectAsync, SslOptions = tls };

    public void Dispose() => Ip($"netns del {_name}");

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken stop)
    {
        Socket socket = Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port, stop);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private void Enter()
    {
        using Microsoft.Win32.SafeHandles.SafeFileHandle network = File.OpenHandle(Path.Combine(Folder, _name));
        if (setns((int)network.DangerousGetHandle(), CloneNewNet) != 0)
        {
            throw new InvalidOperationException($"setns: error {Marshal.GetLastPInvokeError()}");
        }
    }

    /// <summary>Deletes the networks of test processes that have ended.</summary>
    private static void RemoveLeftOvers()
    {
        string[] names = Directory.Exists(Folder)
            ? [.. Directory.GetFiles(Folder, Prefix + "*").Select(path => Path.GetFileName(path))] : [];
        foreach (string name in names.Where(name => !Directory.Exists($"/proc/{name[Prefix.Length..].Split('-')[0]}")))
        {
            Ip($"netns del {name}");
        }
    }

    private static void Ip(string command)
    {
        if (Shell.TryTool("ip", command.Split(' ', StringSplitOptions.RemoveEmptyEntries)) is { } failure)
        {
            throw new InvalidOperationException(failure);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setns(int file, int kind);
}
