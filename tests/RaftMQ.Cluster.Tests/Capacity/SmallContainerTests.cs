using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>Nodes with little memory refuse requests over their limits and continue to run.</summary>
[Collection(QuietMachine.Name)]
public sealed class SmallContainerTests
{
    private const int Nodes = 3;
    private const int Messages = 100;
    private const int NoResponse = 0;
    private const int MessageBytes = 1_000_000;

    private static readonly Dictionary<string, string> SmallMemory = new()
    {
        ["DOTNET_GCHeapHardLimit"] = "0x8000000",
        ["RAFTMQ_TIMEOUTS_REQUEST_MS"] = "5000",
    };

    /// <summary>The native runtime ignores these forms by itself (src/RaftMQ.Cli/README.md#native-program).</summary>
    [Theory, Slow]
    [InlineData("DOTNET_GCHeapHardLimit", "0x8000000")]
    [InlineData("COMPlus_GCHeapHardLimit", "8000000")]
    public async Task A_node_obeys_each_form_of_the_heap_limit(string name, string value)
    {
        using var cluster = new ServeCluster(1);
        cluster.SetEnvironment(name, value);

        NodeClient node = await cluster.StartAllAsync();

        (await node.ReportAsync())!.AvailableMemoryBytes.ShouldBe(0x8000000);
        string diagnostics = Directory.GetFiles(Path.GetTempPath(), $"dotnet-diagnostic-{cluster.Process(1).Process.Id}-*-socket")
            .MaxBy(File.GetLastWriteTimeUtc)!;
        using var tool = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await tool.ConnectAsync(new UnixDomainSocketEndPoint(diagnostics), TestContext.Current.CancellationToken);
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_burst_of_large_messages_does_not_end_a_node()
    {
        Machine[] machines = [.. Machine.OnLoopback(Nodes).Select(machine => machine with { Environment = SmallMemory })];
        using var cluster = new ServeCluster(Nodes, machines: machines);
        NodeClient leader = await cluster.StartAllAsync();
        (await leader.CreateAsync("orders")).IsDone.ShouldBeTrue();

        var together = new StartBarrier(Messages);
        int[] statuses = await Task.WhenAll(
            Enumerable.Range(0, Messages).Select(i => PublishAsync(cluster.Nodes[i % Nodes], together)));

        cluster.Running.Count().ShouldBe(Nodes, cluster.Outputs());
        statuses.ShouldContain(200, cluster.Outputs());

        // On a slow machine, an upload waits at the barrier for over a second. It then counts as stalled, and may be evicted.
        bool hasEvicted = cluster.Outputs().Contains(Wording.Of("have used up their share"), StringComparison.Ordinal);
        statuses.ShouldBeSubsetOf([200, 429, 503, 504, .. hasEvicted ? [NoResponse] : (int[])[]], cluster.Outputs());
        await Eventually.TrueAsync(async () => (await leader.PublishAsync("orders", "after it")).IsDone, cluster.Outputs);
    }

    [Fact, Slow]
    public async Task Clients_that_do_not_read_large_messages_do_not_end_a_node()
    {
        const int Clients = 40;
        using var cluster = new ServeCluster(1, machines: [Machine.OnLoopback(1)[0] with { Environment = SmallMemory }]);
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();

        // JSON escapes each byte as six. Only a part of the response fits into the buffers of the operating system.
        string message = new('\u0001', MessageBytes);
        for (int i = 0; i < Clients; i++)
        {
            await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", message)).IsDone, cluster.Outputs);
        }

        byte[] pop = "GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray();
        int[] statuses = await AskAndReadOnlyTheStatusAsync(node, Clients, pop);

        statuses.ShouldBeSubsetOf([200, 429], cluster.Outputs());
        statuses.ShouldContain(200);
        using var client = new HttpClient { BaseAddress = new Uri($"http://{node.Address}") };

        // A refused pop returns its message with a later entry. Messages that a client has not read to the end may have returned
        // too.
        int refused = statuses.Count(status => status == 429);
        await Eventually.TrueAsync(
            async () => (await client.GetStringAsync("/v1/queues/orders")).As<QueueResponse>().Ready >= refused,
            () => "a refused pop has kept its message");
        await Eventually.TrueAsync(async () => (await node.PopAsync("orders")).IsDone, cluster.Outputs);
    }

    [Fact, Slow(Tier.Full)]
    public async Task Clients_that_pipeline_large_requests_do_not_end_a_node()
    {
        Machine[] machines = [.. Machine.OnLoopback(Nodes).Select(machine => machine with { Environment = SmallMemory })];
        using var cluster = new ServeCluster(Nodes, machines: machines);
        cluster.Start(1);
        await Eventually.TrueAsync(async () => await cluster[1].ReportAsync() is not null, cluster.Outputs);
        await cluster.RequireHeapLimitAsync(1);

        // One of three nodes has no leader, so each request waits for some seconds.
        byte[] request = [.. "GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8, .. new byte[MessageBytes]];
        int[] statuses = await AskAndReadOnlyTheStatusAsync(cluster[1], 300, request);

        statuses.ShouldAllBe(status => status == 503, cluster.Outputs());
    }

    [Fact, Slow]
    public async Task A_node_whose_budget_is_far_above_its_heap_sheds_load_and_recovers()
    {
        Dictionary<string, string> wrongBudget = new()
        {
            ["DOTNET_GCHeapHardLimit"] = "0xC000000",
            ["RAFTMQ_BUDGETS_CLIENT_BYTES"] = "4000000000",
        };
        using var cluster = new ServeCluster(1, machines: [Machine.OnLoopback(1)[0] with { Environment = wrongBudget }]);
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await node.PublishAsync("orders", "before it")).IsDone.ShouldBeTrue();

        // The uploads are never completed, and are twice as large as the heap together.
        byte[] upload = RawRequest.Bytes("PUT /message", new byte[MessageBytes], "Content-Type: application/json");
        TcpClient[] clients = [.. Enumerable.Range(0, 400).Select(_ => new TcpClient())];
        try
        {
            await Parallel.ForEachAsync(clients, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (client, stop) =>
            {
                await client.ConnectAsync(node.Address, stop);
                await client.GetStream().WriteAsync(upload.AsMemory(..^1), stop).AsTask()
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            });

            await cluster.UntilLoggedAsync(1, LogEvent.HeapNearlyFull);
            await Eventually.TrueAsync(async () => (await node.PopAsync("orders")).IsServed, cluster.Outputs);
        }
        finally
        {
            Array.ForEach(clients, client => client.Dispose());
        }

        await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", "after it")).IsDone, cluster.Outputs);
        await cluster.UntilLoggedAsync(1, LogEvent.HeapRecovered);
        cluster.Outputs().ShouldNotContain("OutOfMemory");
    }

    /// <summary>The default number of connections assumes that they are idle. Here all of them fill their buffers.</summary>
    [Fact, Slow(Tier.Full)]
    public async Task As_many_busy_TLS_clients_as_the_default_allows_do_not_end_a_node()
    {
        const long HeapBytes = 192 << 20;
        using ServeCluster cluster = await ServeCluster.StartWithTlsAsync(1, null, ("DOTNET_GCHeapHardLimit", $"{HeapBytes:X}"));
        (await cluster[1].CreateAsync("orders")).IsDone.ShouldBeTrue();

        // The first request waits, so the node cannot take the rest out of its buffers.
        byte[] requests =
        [
            .. RawRequest.Bytes(
                "POST /v1/queues/orders/receive", """{"waitMs":20000}"""u8, "Content-Type: application/json",
                $"Padding: {new string('p', 15_000)}"),
            .. new byte[50_000],
        ];
        ConcurrentBag<Stream> clients = [];
        int allowed = MemoryShares.ConnectionsOf(HeapBytes);
        try
        {
            await Parallel.ForAsync(0, allowed, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, stop) =>
            {
                try
                {
                    Stream client = await cluster.Certificates.OpenAsync(cluster[1].Address);
                    clients.Add(client);
                    await client.WriteAsync(requests, stop);
                }
                catch (Exception refused) when (refused is IOException or SocketException)
                {
                    // The node may shed clients.
                }
            });

            clients.Count.ShouldBeGreaterThan(allowed / 2, cluster.Outputs());
            await Eventually.TrueAsync(async () => await cluster[1].ReportAsync() is not null, cluster.Outputs);
        }
        finally
        {
            clients.ToList().ForEach(client => client.Dispose());
        }

        await Eventually.TrueAsync(async () => (await cluster[1].PublishAsync("orders", "after it")).IsDone, cluster.Outputs);
        cluster.Outputs().ShouldNotContain("OutOfMemory");
    }

    /// <summary>Keeps all clients connected until each has received the start of its response.</summary>
    private static async Task<int[]> AskAndReadOnlyTheStatusAsync(NodeClient node, int count, byte[] request)
    {
        TcpClient[] clients = [.. Enumerable.Range(0, count).Select(_ => new TcpClient { ReceiveBufferSize = 4_096 })];
        try
        {
            return await Task.WhenAll(clients.Select(async client =>
            {
                await client.ConnectAsync(node.Address);
                NetworkStream stream = client.GetStream();
                _ = stream.WriteAsync(request).AsTask().ContinueWith(sending => sending.Exception, TaskScheduler.Default);
                byte[] status = new byte["HTTP/1.1 200".Length];
                await stream.ReadExactlyAsync(status, TestContext.Current.CancellationToken);
                return int.Parse(status.AsSpan("HTTP/1.1 ".Length), null);
            }));
        }
        finally
        {
            Array.ForEach(clients, client => client.Dispose());
        }
    }

    /// <summary>
    /// Sends a message without its last byte, and sends this byte when all other clients have done the same. So the load on the
    /// memory does not depend on the speed of the machine.
    /// </summary>
    private static async Task<int> PublishAsync(NodeClient node, StartBarrier together)
    {
        string body = $$"""{"topic":"orders","message":"{{new string('m', MessageBytes)}}"}""";
        byte[] request = RawRequest.Bytes("PUT /message", Encoding.ASCII.GetBytes(body), "Content-Type: application/json");
        using var client = new TcpClient();
        await client.ConnectAsync(node.Address);
        NetworkStream stream = client.GetStream();
        using var response = new StreamReader(stream);
        Task<string?> status = response.ReadLineAsync();
        await SendAsync(request.AsMemory(..^1));
        together.Join();
        await Task.WhenAny(together.AllArrived, status);
        await SendAsync(request.AsMemory(^1..));
        await ((Task)status).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return status.IsCompletedSuccessfully && await status is { } line
            ? int.Parse(line.Split(' ')[1], null as IFormatProvider) : NoResponse;

        async Task SendAsync(ReadOnlyMemory<byte> bytes)
        {
            try
            {
                await stream.WriteAsync(bytes);
            }
            catch (IOException)
            {
                // The request was refused. The response contains the reason.
            }
        }
    }

    private sealed class StartBarrier(int members)
    {
        private readonly TaskCompletionSource _allArrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _missing = members;

        public Task AllArrived => _allArrived.Task;

        public void Join()
        {
            if (Interlocked.Decrement(ref _missing) == 0)
            {
                _allArrived.SetResult();
            }
        }
    }
}
