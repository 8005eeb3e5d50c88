using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Broker.Security;

namespace RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;

/// <summary>
/// All routes get requests with a changed request line, header, credential or body. None may cause an internal error, hang, or
/// take much memory.
/// </summary>
public sealed partial class RequestFuzzTests
{
    private const int MaxAllocatedBytes = 16 * 1024 * 1024;
    private const int InputsPerNode = 20_000;

    /// <summary>Requests delete and change resources that later requests need, so the setup is repeated.</summary>
    private const int InputsPerSetup = 100;

    private const string Guest = "Basic Z3Vlc3Q6Z3Vlc3Q=";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private static readonly (string Line, string Body)[] Setup =
    [
        ("PUT /v1/vhosts/test", ""),
        ("PUT /v1/queues/jobs", ""),
        ("PUT /v1/exchanges/news", """{"type":"topic"}"""),
        ("POST /v1/exchanges/news/bindings", """{"queue":"jobs","routingKey":"a"}"""),
        ("PUT /v1/policies/a", """{"pattern":"x","settings":{}}"""),
        ("PUT /v1/users/shop", """{"password":"a long password","role":"operator"}"""),
        ("PUT /v1/users/shop/permissions/%2F", """{"configure":".*","write":".*","read":".*"}"""),
        ("POST /v1/tokens", """{"user":"shop"}"""),
        ("POST /v1/queues/jobs/messages", """{"messages":[{"body":"1"},{"body":"2"}]}"""),
        ("POST /v1/queues/jobs/receive", ""),
    ];

    /// <summary>Hashes are fast, and the first wrong logins of each node are not blocked.</summary>
    private static readonly AccessOptions Access = new()
    {
        Policy = AccessPolicy.ForDevelopment,
        PasswordCost = HashCost.Fast,
        MaxFailedLogins = InputsPerNode,
        MaxFailedLoginsPerUser = InputsPerNode / 100,
        MaxFailedLoginsPerAddress = InputsPerNode,
        OpenId = new RefusingProvider(),
    };

    private readonly SortedDictionary<string, int> _statuses = [];
    private readonly HashSet<(string Method, string Pattern)> _succeeded = [];
    private readonly Dictionary<string, string> _failures = [];
    private readonly string[] _credentials = [Guest, Guest, Guest, Guest, "Basic c2hvcDphIGxvbmcgcGFzc3dvcmQ=", Guest];
    private string _receipt = "";
    private long _maxAllocated;

    [Fact, Slow]
    public Task No_request_causes_an_internal_error() => SendAsync(inputs: 4_000, seed: 1);

    [Fact(Explicit = true)]
    public Task None_of_ten_million_requests_causes_an_internal_error()
    {
        int inputs = int.Parse(Environment.GetEnvironmentVariable("RAFTMQ_INPUTS") ?? "10000000", CultureInfo.InvariantCulture);
        int parts = Environment.ProcessorCount;
        return Task.WhenAll(Enumerable.Range(0, parts).Select(
            _ => Task.Run(() => new RequestFuzzTests().SendAsync((inputs + parts - 1) / parts, Random.Shared.Next()))));
    }

    [Theory]
    [InlineData("PUT /topic", "Transfer-Encoding: chunked\r\n\r\nfffffffff\r\n\r\n", "HTTP/1.1 400")]
    [InlineData("PUT /topic", "Content-Length: 50\r\n\r\n{", "")]
    [InlineData("PUT /api/exchanges/%2F/a", "Content-Length: 17\r\n\r\n{\"type\":\"\\ud800\"}", "HTTP/1.1 400")]
    public async Task A_request_that_once_caused_an_internal_error_is_refused(string line, string rest, string begins)
    {
        await using MemoryPort port = await MemoryPort.StartAsync(Access);

        string response = await port.ExchangeAsync(
            Encoding.ASCII.GetBytes($"{line} HTTP/1.1\r\nHost: test\r\nAuthorization: {Guest}\r\n{rest}"));

        port.Errors.ShouldBeEmpty();

        // While a request is slow, the node probes a half-closed connection with the bytes before the status.
        bool isOnlyProbe = "HTTP/1.1 ".StartsWith(response, StringComparison.Ordinal);
        (isOnlyProbe ? "" : response[..Math.Min(response.Length, 12)]).ShouldBe(begins);
    }

    [Theory]
    [InlineData("PUT /topic")]
    [InlineData("GET /status")]
    public async Task A_trailer_that_is_no_text_ends_the_connection_without_an_internal_error(string line)
    {
        await using MemoryPort port = await MemoryPort.StartAsync(Access);

        string response = await port.ExchangeAsync(Encoding.Latin1.GetBytes(
            $"{line} HTTP/1.1\r\nHost: test\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{{}}\r\n0\r\nname: \u0085\r\n\r\n"));
        await port.ExchangeAsync("GET /status HTTP/1.1\r\nHost: test\r\n\r\n"u8.ToArray());

        port.Errors.ShouldBeEmpty();
        response.ShouldNotStartWith("HTTP/1.1 500");
    }

    private async Task SendAsync(int inputs, int seed)
    {
        var random = new Random(seed);
        int routes = 0;
        for (int sent = 0; sent < inputs && _failures.Count < 10; sent += InputsPerNode)
        {
            await using MemoryPort port = await MemoryPort.StartAsync(Access);
            await SendAsync(port, Math.Min(InputsPerNode, inputs - sent), random);
            port.Connections.Count.ShouldBe(0);
            routes = port.Routes.Length;
        }

        TestContext.Current.TestOutputHelper?.WriteLine(
            $"seed {seed}: {_succeeded.Count} of {routes} routes succeeded; at most {_maxAllocated >> 10} KiB for a request; "
            + string.Join(", ", _statuses.Select(status => $"{status.Key}: {status.Value}")));
        Assert.True(_failures.Count == 0, $"seed {seed}\n{string.Join("\n\n", _failures.Values)}");
        _succeeded.Count.ShouldBeGreaterThan(routes / 2, "many changed requests are still valid");
    }

    private async Task SendAsync(MemoryPort port, int inputs, Random random)
    {
        var changes = new RequestChanges(random, _credentials);
        (string Path, string[] Bodies)[] samples = [.. port.Routes.Select(
            route => (SampleRequests.PathOf(route.Pattern), SampleRequests.BodiesOf(route.Method, route.Pattern)))];

        // Routes with a body have more to change.
        int[] choices = [.. samples.SelectMany((sample, i) => Enumerable.Repeat(i, sample.Bodies[0] == "" ? 1 : 4))];
        for (int i = 0; i < inputs; i++)
        {
            if (i % InputsPerSetup == 0)
            {
                await SetUpAsync(port);
            }

            int chosen = choices[random.Next(choices.Length)];
            (string path, string[] bodies) = samples[chosen];
            string body = bodies[random.Next(bodies.Length)].Replace(SampleRequests.Receipt, _receipt);
            string response = await ExchangeAsync(port, changes.Of(port.Routes[chosen].Method, path, body));
            string status = response.Length < 12 ? "no answer" : response[9..12];
            _statuses[status] = _statuses.GetValueOrDefault(status) + 1;
            if (status[0] == '2')
            {
                _succeeded.Add(port.Routes[chosen]);
            }
        }
    }

    private async Task SetUpAsync(MemoryPort port)
    {
        await port.SkipTimeAsync(10_000);
        foreach ((string line, string body) in Setup)
        {
            string response = await ExchangeAsync(
                port, RawRequest.Bytes(line, Encoding.UTF8.GetBytes(body), "Content-Type: application/json"));
            Match secret = ReceiptOrToken().Match(response);
            _receipt = secret.Groups[1].Value == "receipt" ? secret.Groups[2].Value : _receipt;
            _credentials[^1] = secret.Groups[1].Value == "token" ? "Bearer " + secret.Groups[2].Value : _credentials[^1];
        }
    }

    private async Task<string> ExchangeAsync(MemoryPort port, byte[] request)
    {
        // Most requests never wait, and do all their work on this thread.
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        Task<string> exchange = port.ExchangeAsync(request);
        allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
        await ((Task)exchange).WaitAsync(Limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _maxAllocated = _statuses.Count == 0 ? 0 : Math.Max(_maxAllocated, allocated);
        string? failure = port.Errors.TryDequeue(out string? error) ? error
            : !exchange.IsCompletedSuccessfully ? exchange.Exception?.ToString() ?? "the connection hangs"
            : exchange.Result.Contains("HTTP/1.1 500 ", StringComparison.Ordinal) ? "status 500"
            : allocated > MaxAllocatedBytes && _statuses.Count > 0 ? "it takes too much memory"
            : null;
        if (failure is not null)
        {
            string frames = string.Concat(failure.Split('\n').Where(line => line.Contains(" at RaftMQ.")).Take(1));
            _failures.TryAdd(frames == "" ? failure : frames, $"{Regex.Escape(Encoding.Latin1.GetString(request))}\n{failure}");
        }

        return exchange.IsCompletedSuccessfully ? exchange.Result : "";
    }

    [GeneratedRegex("\"(receipt|token)\":\"([^\"]+)\"")]
    private static partial Regex ReceiptOrToken();

    private sealed class RefusingProvider : IOpenIdProvider
    {
        public Task<OpenIdResult> VerifyAsync(string token) => Task.FromResult(new OpenIdResult(null, "the JWT is malformed"));

        public ConsoleSignIn? DescribeSignIn() => null;

        public void Dispose()
        {
        }
    }
}
