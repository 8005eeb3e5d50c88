using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RaftMQ.Conformance.Brokers;
using RaftMQ.Conformance.Programs;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Conformance.Access;

internal enum Service
{
    Unknown,
    Amqp,
    Management,
    Metrics,
    Mqtt,
    WebMqtt,
}

/// <summary>
/// A client from another address. It tries each login on each open port. Only a reply or a closed connection counts as a refusal.
/// A broker that stays silent or busy fails the run, because it might have admitted the client.
/// </summary>
internal sealed class Visitor(Certificates? certificates)
{
    /// <summary>RaftMQ's own HTTP port.</summary>
    public const int ClientPort = 8080;

    public const string Connect = "connect";
    public const string ConnectAmqp10 = "connect with AMQP 1.0";
    public const string Overview = "GET /api/overview";
    public const string Users = "GET /api/users";
    public const string Metrics = "GET /metrics";
    public const string Backup = "GET /v1/backup";
    public const string Queues = "GET /v1/queues";

    private static readonly IPAddress Address = IPAddress.Parse(Container.Address);
    private static readonly int[] TlsPorts = [5671, 15671, 8883, 15676, ClientPort];

    /// <summary>Knows the usual ports, and those that a <see cref="Choice"/> names.</summary>
    public static Service ServiceOf(int port) => port switch
    {
        5671 or 5672 or 5673 => Service.Amqp,
        15671 or 15672 or 15673 or ClientPort => Service.Management,
        15692 or 15693 => Service.Metrics,
        1883 or 1884 or 8883 => Service.Mqtt,
        15675 or 15676 or 15677 => Service.WebMqtt,
        _ => Service.Unknown,
    };

    public async Task<Outcome> TryAllAsync(IReadOnlyList<Login> logins, int parallelLogins)
    {
        IEnumerable<int> listening = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(each => each.Port);
        int[] open = [.. listening.Distinct().Order().Where(IsOpen)];
        ConcurrentBag<Admission> admissions = [];
        await Parallel.ForEachAsync(
            open.SelectMany(port => logins.SelectMany(login => AttemptsAt(port, login).Select(run => (port, login, run)))),
            new ParallelOptions { MaxDegreeOfParallelism = parallelLogins },
            async (attempt, _) =>
            {
                try
                {
                    await attempt.run(action => admissions.Add(new Admission(attempt.port, action, attempt.login)));
                }
                catch (Exception refusal) when (
                    refusal is IOException or SocketException or AuthenticationException or WebSocketException
                        or HttpRequestException)
                {
                    // The broker has said no, or has closed the connection.
                }
            });
        return new Outcome(Failure: null, open, [.. admissions.Distinct().OrderBy(each => $"{each}", StringComparer.Ordinal)]);
    }

    private static bool IsOpen(int port)
    {
        using var socket = new Socket(Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Connect(Address, port);
            return true;
        }
        catch (SocketException refusal) when (refusal.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return false;
        }
    }

    private static string MechanismOf(Login login) => login switch
    {
        { User: null } => "ANONYMOUS",
        { Password: null } => "EXTERNAL",
        _ => "PLAIN",
    };

    private static string ResponseOf(Login login) => login.Password is null ? "" : $"\0{login.User}\0{login.Password}";

    /// <summary>Sends CONNECT of MQTT 3.1.1, and reads CONNACK.</summary>
    private static async Task TryMqttAsync(Stream stream, Login login, Action<string> admit)
    {
        static byte[] Text(string text) => [0, (byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

        const byte CleanSession = 0x02, WithCredentials = 0xC2;
        byte[] credentials = login.Password is null ? [] : [.. Text(login.User!), .. Text(login.Password)];
        byte flags = credentials is [] ? CleanSession : WithCredentials;
        byte[] body = [.. Text("MQTT"), 4, flags, 0, 60, .. Text(""), .. credentials];
        await stream.WriteAsync((byte[])[0x10, (byte)body.Length, .. body]);
        byte[] reply = new byte[4];
        await stream.ReadExactlyAsync(reply);
        if (reply is [0x20, 2, _, 0])
        {
            admit(Connect);
        }
    }

    /// <summary>Repeats the request while the broker is busy, for example with another backup.</summary>
    private static async Task<bool> IsAllowedAsync(HttpClient http, string url)
    {
        while (true)
        {
            using HttpResponseMessage response = await http.GetAsync(url);
            if (response.StatusCode is not (HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable))
            {
                return response.IsSuccessStatusCode;
            }

            await Task.Delay(100);
        }
    }

    /// <summary>A certificate alone is tried only with AMQP (README.md#access).</summary>
    private Func<Action<string>, Task>[] AttemptsAt(int port, Login login) => ServiceOf(port) switch
    {
        Service.Amqp =>
        [
            admit => TryAmqpAsync(port, login, "/", admit), admit => TryAmqpAsync(port, login, "shop", admit),
            admit => TryAmqp10Async(port, login, admit),
        ],
        _ when login.IsCertificate => [],
        Service.Management => [admit => TryHttpAsync(port, login, [Overview, Users, Metrics, Backup, Queues], admit)],
        Service.Metrics => [admit => TryHttpAsync(port, login, [Metrics, Overview], admit)],
        Service.Mqtt => [admit => TryPlainMqttAsync(port, login, admit)],
        Service.WebMqtt => [admit => TryWebMqttAsync(port, login, admit)],
        _ => [],
    };

    private async Task<Stream> ConnectAsync(int port, Login login)
    {
        var socket = new Socket(Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(Address, port);
        var stream = new NetworkStream(socket, ownsSocket: true);
        if (certificates is null || !TlsPorts.Contains(port))
        {
            return stream;
        }

        X509Certificate2? own = login.IsCertificate ? certificates.Issue(login.User!) : null;
        var tls = new SslStream(stream);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = Container.Address,
            CertificateChainPolicy = certificates.Trust(),
            AllowTlsResume = false,
            ClientCertificateContext = own is null ? null : SslStreamCertificateContext.Create(own, null, offline: true),
        });
        return tls;
    }

    /// <summary>The handler speaks plain HTTP on a stream that has TLS if its port needs that.</summary>
    private SocketsHttpHandler HandlerFor(int port, Login login) =>
        new() { UseProxy = false, AllowAutoRedirect = false, ConnectCallback = async (_, _) => await ConnectAsync(port, login) };

    private async Task TryAmqpAsync(int port, Login login, string virtualHost, Action<string> admit)
    {
        Table startOk = Table.Parse("properties={capabilities={authentication_failure_close}} locale=en_US")
            .With("mechanism", MechanismOf(login)).With("response", ResponseOf(login));
        await using Stream stream = await ConnectAsync(port, login);
        using AmqpSocket connection = await AmqpSocket.OpenAsync(stream, startOk, virtualHost, CancellationToken.None);
        admit($"{Connect} to {virtualHost}");
        connection.Send(1, "channel.open", []);
        await connection.ExpectAsync("channel.open-ok");
        connection.Send(1, "exchange.declare", Table.Parse("exchange=orders type=direct"));
        await connection.ExpectAsync("exchange.declare-ok");
        admit($"declare in {virtualHost}");
    }

    private async Task TryAmqp10Async(int port, Login login, Action<string> admit)
    {
        using var client = new RawAmqp10Client(await ConnectAsync(port, login)) { Patience = Timeout.InfiniteTimeSpan };
        await client.OpenAsync(new Composite(
            "sasl-init", ("mechanism", MechanismOf(login)), ("initial-response", Encoding.UTF8.GetBytes(ResponseOf(login)))));

        // A broker may send open before it closes the connection, so only a session proves the admission.
        await client.BeginAsync();
        admit(ConnectAmqp10);
    }

    private async Task TryHttpAsync(int port, Login login, string[] requests, Action<string> admit)
    {
        using var http = new HttpClient(HandlerFor(port, login)) { Timeout = Timeout.InfiniteTimeSpan };
        if (login.Password is not null)
        {
            string credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.User}:{login.Password}"));
            http.DefaultRequestHeaders.Authorization = new("Basic", credentials);
        }

        foreach (string request in requests)
        {
            if (await IsAllowedAsync(http, $"http://{Address}:{port}{request["GET ".Length..]}"))
            {
                admit(request);
            }
        }
    }

    private async Task TryPlainMqttAsync(int port, Login login, Action<string> admit)
    {
        await using Stream stream = await ConnectAsync(port, login);
        await TryMqttAsync(stream, login, admit);
    }

    private async Task TryWebMqttAsync(int port, Login login, Action<string> admit)
    {
        using var invoker = new HttpMessageInvoker(HandlerFor(port, login));
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("mqtt");
        await socket.ConnectAsync(new Uri($"ws://{Address}:{port}/ws"), invoker, CancellationToken.None);
        await TryMqttAsync(WebSocketStream.Create(socket, WebSocketMessageType.Binary), login, admit);
    }
}
