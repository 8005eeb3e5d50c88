using System.Net;
using System.Net.Sockets;
using RaftMQ.Cli.Api;
using RaftMQ.Cli.Cluster;
using RaftMQ.Cli.Terminal;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Replica.Requests;
using RaftMQ.Server;
using RaftMQ.Server.Remote;
using RaftMQ.Storage.Identity;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli.Api;

/// <summary>Which nodes <c>raftmq cluster</c> calls. The nodes are stubs that listen on real ports.</summary>
public sealed class ClusterClientTests : IAsyncLifetime
{
    private const string Nowhere = "127.0.0.1:1";

    private readonly List<string> _heard = [];
    private readonly TestClock _clock = new();
    private long _began;
    private Service _one = null!;
    private Service _two = null!;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_one, _two) = (await StartAsync(), await StartAsync());
        _began = TimeProvider.System.GetTimestamp();
    }

    public async ValueTask DisposeAsync()
    {
        await _one.DisposeAsync();
        await _two.DisposeAsync();
    }

    [Fact]
    public async Task A_change_is_sent_to_the_leader_from_any_node()
    {
        Say(_one, node: 1, leader: 2);
        Say(_two, node: 2, leader: 2);
        using ClusterCall cluster = ClientOf(_one);

        await cluster.Api.RemoveMemberAsync(3, new Deadline(30), Cancelled);

        _one.Node.Changes.ShouldBeEmpty();
        _two.Node.Changes.ShouldBe([new MemberRemoval(new NodeId(3))]);
        _heard.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_leader_of_another_cluster_is_skipped_and_reported()
    {
        Say(_one, node: 1, leader: null);
        Say(_two, node: 2, leader: 2, cluster: 2);
        using ClusterCall cluster = ClientOf(_one);

        (await cluster.Api.GetClusterAsync(Cancelled)).Node.ShouldBe(1u);
        await cluster.Api.RemoveMemberAsync(3, new Deadline(30), Cancelled);

        _two.Node.Changes.ShouldBeEmpty();
        _heard.ShouldBe(
            [$"http://{_two.Address} belongs to cluster {new ClusterId(2)}, not to cluster {new ClusterId(1)}; it is skipped"]);
    }

    [Fact]
    public async Task A_leader_is_called_at_the_address_where_it_responded()
    {
        Say(_one, node: 1, leader: 1, addressOfOne: Nowhere);
        using ClusterCall cluster = ClientOf(_one);

        await cluster.Api.RemoveMemberAsync(3, new Deadline(30), Cancelled);

        _one.Node.Changes.Count.ShouldBe(1);
    }

    [Fact, Slow]
    public async Task An_unreachable_leader_is_named_in_the_error()
    {
        Say(_one, node: 1, leader: 2, addressOfTwo: Nowhere);
        _one.Node.ChangeEnds = new ChangeResult(ChangeOutcome.NotLeader, null, new NodeId(2));
        using ClusterCall cluster = ClientOf(_one);

        Task removal = cluster.Api.RemoveMemberAsync(3, new Deadline(30, _clock), Cancelled);
        await TestCluster.EventuallyAsync(() => _one.Node.Changes.Count > 0);
        _clock.Advance(TimeSpan.FromSeconds(10));

        CommandFailedException failure = await Should.ThrowAsync<CommandFailedException>(removal);

        failure.Message.ShouldContain($"http://{Nowhere}");
        failure.Message.ShouldContain("raftmq cluster move 2 --client HOST:PORT --peer HOST:PORT");
        failure.Message.ShouldNotContain("name another", customMessage: "the others would say the same of it");
        RetriesShouldHavePaused();
    }

    [Theory]
    [InlineData(false, "the cluster has no leader at the moment; nothing was done; send it again; "
        + "node 1 has no link with node 2, and 2 of 2 voters are needed to elect a leader: start the missing nodes; "
        + "if nodes have moved, write the new addresses of all members into the configuration file of one node, and restart "
            + "that node")]
    [InlineData(true, "the cluster has not responded; repeat the command to try again")]
    public async Task A_change_is_retried_until_the_timeout_and_the_first_refusal_is_reported(bool isSilent, string last)
    {
        Say(_one, node: 1, leader: null);
        Say(_two, node: 2, leader: null);
        _one.Node.ChangeEnds = new ChangeResult(ChangeOutcome.NotLeader, null, null);
        _one.Node.Holds = isSilent;
        using ClusterCall cluster = ClientOf(_one);

        string message = await TimeOutAsync(
            deadline => cluster.Api.RemoveMemberAsync(3, deadline, Cancelled),
            when: () => _one.Node.Changes.Count >= (isSilent ? 1 : 2));

        message.ShouldBe($"timed out after 30 s; the change may not have started: {last}");
        _heard.ShouldBe(isSilent ? [] : [$"{last} (retrying for up to 30 s)"]);
        RetriesShouldHavePaused();
    }

    [Fact]
    public async Task A_removal_waits_for_a_leader_that_is_still_a_member()
    {
        Say(_one, node: 3, leader: 3);
        Say(_two, node: 2, leader: 3);
        using ClusterCall cluster = ClientOf(_one);
        using var output = new MemoryStream();
        CommandConsole.Redirection = new(Stream.Null, output, TextWriter.Null, new Dictionary<string, string>());
        Task watching = cluster.UntilAsync(_ => null, new Deadline(86_400, _clock), Cancelled);
        await _clock.AdvanceUntilAsync(() => _heard.Count > 0, TimeSpan.FromSeconds(1));

        Say(_two, node: 2, leader: 2);
        await watching;

        _heard.ShouldBe(["the change is complete; waiting for the election of a leader"]);
        System.Text.Encoding.UTF8.GetString(output.ToArray()).ShouldStartWith("done; members: 1, 2");
    }

    /// <summary>
    /// The first response was lost or late. By then the leadership was transferred, and a retry would transfer it again.
    /// </summary>
    [Theory]
    [InlineData(null, 1, 0)]
    [InlineData(2u, 1, 1)]
    public async Task Leadership_is_transferred_once(uint? successor, int askedOne, int askedTwo)
    {
        Say(_one, node: 1, leader: 1);
        _one.Node.ChangeEnds = new ChangeResult(ChangeOutcome.OutcomeUnknown, null, null);
        using var cluster = new ClusterCall([new Uri($"http://{_one.Address}")], "name another", text =>
        {
            _heard.Add(text);
            Say(_one, node: 1, leader: 2);
            Say(_two, node: 2, leader: 2);
        });

        await cluster.Api.TransferLeadershipAsync(successor, Cancelled);

        _heard.Count.ShouldBe(1);
        (_one.Node.Changes.Count, _two.Node.Changes.Count)
            .ShouldBe((askedOne, askedTwo), "to ask a named successor again does no harm");
    }

    [Fact]
    public async Task A_transfer_is_repeated_until_the_target_is_ready()
    {
        Say(_one, node: 1, leader: 1);
        _one.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Refused, new TransferTargetNotReady(new NodeId(2)), null);
        using var cluster = new ClusterCall([new Uri($"http://{_one.Address}")], "name another", text =>
        {
            _heard.Add(text);
            _one.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Done, null, null);
        });

        await cluster.Api.TransferLeadershipAsync(2, Cancelled);

        _heard.ShouldHaveSingleItem().ShouldContain("node 2 does not respond at the moment");
        _one.Node.Changes.Count.ShouldBe(2);
    }

    [Theory]
    [InlineData("http", "is it the address for clients?; name another")]
    [InlineData("https", "if the node has no TLS, write http://; otherwise, is it the address for clients?; name another")]
    public async Task A_port_that_does_not_speak_HTTP_is_reported(string scheme, string words)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Task hangingUp = HangUpAsync(listener);
        using var cluster = new ClusterCall([new Uri($"{scheme}://{listener.LocalEndpoint}")], "name another", _heard.Add);

        CommandFailedException failure = await Should.ThrowAsync<CommandFailedException>(
            () => cluster.Api.GetClusterAsync(Cancelled));

        failure.Message.ShouldEndWith(words);
        listener.Stop();
        await Should.ThrowAsync<Exception>(() => hangingUp);
    }

    /// <summary>
    /// A machine with a suspended process accepts connections and does not respond. With a full backlog or without power, it does
    /// not even accept them.
    /// </summary>
    [Theory, Slow(Tier.Full)]
    [InlineData(false, 4)]
    [InlineData(true, 2)]
    public async Task A_silent_node_ends_the_command_only_after_the_long_timeout(bool isFull, int seconds)
    {
        using Socket silent = ListenInSilence();
        using var callers = new Callers(silent, isFull ? 8 : 0);
        using var cluster = new ClusterCall(
            [new Uri($"http://{silent.LocalEndPoint}")], "name another", _heard.Add,
            new CommandCredentials { ConnectTimeout = TimeSpan.FromSeconds(2) });
        cluster.Api.SkipTimeout = TimeSpan.FromMilliseconds(50);

        CommandFailedException failure = await Should.ThrowAsync<CommandFailedException>(
            () => cluster.Api.GetClusterAsync(Cancelled));

        failure.Message.ShouldMatch($@"http://{silent.LocalEndPoint}\b.* {seconds} s\b.*name another$");
    }

    [Fact, Slow]
    public async Task A_silent_leader_is_skipped_once_and_awaited_if_a_follower_still_names_it()
    {
        using Socket silent = ListenInSilence();
        Say(_one, node: 1, leader: 2, addressOfTwo: silent.LocalEndPoint!.ToString());
        using ClusterCall cluster = ClientOf(_one);
        cluster.Api.SkipTimeout = TimeSpan.FromSeconds(1);

        (await cluster.Api.FindLeaderAsync(Cancelled)).Unreached.ShouldNotBeNull().ShouldContain(" 1 s");

        long began = TimeProvider.System.GetTimestamp();
        (await TimeOutAsync(deadline => cluster.Api.GetClusterAsync(deadline, Cancelled), when: HasWaitedLonger))
            .ShouldEndWith(Wording.Of("nothing was requested"));

        bool HasWaitedLonger() =>
            cluster.Api.AwaitedNode is not null && TimeProvider.System.GetElapsedTime(began) > 2 * cluster.Api.SkipTimeout;
    }

    [Fact]
    public async Task All_requests_of_a_command_end_at_its_timeout()
    {
        using Socket silent = ListenInSilence();
        using ClusterCall cluster = ClientOf(silent);

        (await TimeOutAsync(deadline => cluster.Api.GetClusterAsync(deadline, Cancelled), when: () => true))
            .ShouldBe("no node reported the members within 30 s; nothing was requested");
        (await TimeOutAsync(deadline => cluster.UntilAsync(_ => null, deadline, Cancelled), when: () => true)).ShouldBe(
            "not done after 30 s: no node has reported the members; the change continues in the background, "
            + "and you can repeat the command to wait again");
    }

    [Theory]
    [InlineData(2u, "node 1 says that node 2 leads, which does not respond at http://")]
    [InlineData(null, "node 1 is not the leader, and another node does not respond at http://")]
    public async Task Silent_nodes_are_named_when_another_node_responded(uint? leader, string who)
    {
        using Socket silent = ListenInSilence();
        Say(_one, node: 1, leader, addressOfTwo: silent.LocalEndPoint!.ToString());
        string known = $"{who}{silent.LocalEndPoint}";

        (await FailureOfAsync((cluster, deadline) => cluster.Api.GetClusterAsync(deadline, Cancelled)))
            .ShouldBe($"{known} within 30 s; nothing was requested");
        (await FailureOfAsync((cluster, deadline) => cluster.Api.RemoveMemberAsync(3, deadline, Cancelled)))
            .ShouldBe($"timed out after 30 s; the change may not have started: {known}; repeat the command to try again");
        (await FailureOfAsync((cluster, deadline) => cluster.UntilAsync(_ => null, deadline, Cancelled)))
            .ShouldBe($"not done after 30 s: {known}; the change continues in the background, "
                + "and you can repeat the command to wait again");

        async Task<string> FailureOfAsync(Func<ClusterCall, Deadline, Task> call)
        {
            using ClusterCall cluster = ClientOf(_one);
            return await TimeOutAsync(deadline => call(cluster, deadline), when: () => cluster.Api.AwaitedNode is not null);
        }
    }

    [Fact]
    public async Task A_change_that_times_out_is_reported_with_the_command_that_reverts_it()
    {
        Say(_one, node: 1, leader: 1);
        using ClusterCall cluster = ClientOf(_one);
        int reports = 0;

        string message = await TimeOutAsync(
            deadline => cluster.UntilAsync(Pending, deadline, Cancelled, undo: "raftmq cluster remove 4"),
            when: () => reports > 0);

        message.ShouldBe(
            "not done after 30 s: node 4 is not there yet; the change continues in the background, "
            + "and you can repeat the command to wait again; to revert it: raftmq cluster remove 4");

        string Pending(ClusterReport report)
        {
            reports++;
            return "node 4 is not there yet";
        }
    }

    [Fact]
    public async Task A_known_leader_is_asked_first()
    {
        Say(_one, node: 1, leader: 2);
        Say(_two, node: 2, leader: 2);
        using ClusterCall cluster = ClientOf(_one);
        (await cluster.Api.GetClusterAsync(Cancelled)).Node.ShouldBe(2u);

        Say(_one, node: 1, leader: 1);

        (await cluster.Api.GetClusterAsync(Cancelled)).Node
            .ShouldBe(2u, "both say that they lead, and it is the first that is asked");
    }

    private static Socket ListenInSilence()
    {
        var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen(1);
        return silent;
    }

    private ClusterCall ClientOf(Socket silent) => new([new Uri($"http://{silent.LocalEndPoint}")], "name another", _heard.Add);

    /// <summary>Fills the backlog of a listener, so that further connections are not accepted.</summary>
    private sealed class Callers : IDisposable
    {
        private readonly Socket[] _sockets;

        public Callers(Socket listener, int count)
        {
            _sockets =
                [.. Enumerable.Range(0, count)
                .Select(_ => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false })];
            foreach (Socket socket in _sockets)
            {
                try
                {
                    socket.Connect(listener.LocalEndPoint!);
                }
                catch (SocketException pending) when (
                    pending.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
                {
                    // The connection attempt has been sent. On the loopback interface it is accepted or queued by now.
                }
            }
        }

        public void Dispose() => Array.ForEach(_sockets, socket => socket.Dispose());
    }

    /// <summary>Closes each connection after the first bytes, as a peer port does when it receives HTTP.</summary>
    private static async Task HangUpAsync(TcpListener listener)
    {
        while (true)
        {
            using Socket caller = await listener.AcceptSocketAsync(Cancelled);
            await caller.ReceiveAsync(new byte[4096], Cancelled);
        }
    }

    /// <summary>Lets the deadline of a call pass as soon as a condition holds. Returns the message of the failure.</summary>
    private async Task<string> TimeOutAsync(Func<Deadline, Task> call, Func<bool> when)
    {
        Task calling = call(new Deadline(30, _clock));
        await TestCluster.EventuallyAsync(when);
        calling.IsCompleted.ShouldBeFalse();
        _clock.Advance(TimeSpan.FromSeconds(30));
        return (await Should.ThrowAsync<CommandFailedException>(calling)).Message;
    }

    /// <summary>The client pauses for half a second between two attempts. A slow machine only raises the bound.</summary>
    private void RetriesShouldHavePaused() => _one.Node.Changes.Count.ShouldBeLessThanOrEqualTo(
        1 + (int)(TimeProvider.System.GetElapsedTime(_began) / TimeSpan.FromMilliseconds(450)));

    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync();
        service.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Done, null, null);
        return service;
    }

    private ClusterCall ClientOf(Service service) => new([new Uri($"http://{service.Address}")], "name another", _heard.Add);

    private void Say(
        Service service, uint node, uint? leader, uint cluster = 1, string? addressOfOne = null, string? addressOfTwo = null) =>
            service.Node.Status = service.Node.Status with
            {
                Identity = new ServerIdentity(new ClusterId(cluster), new ServerId(new NodeId(node), node)),
                Leader = leader is { } known ? new NodeId(known) : null,
                Membership = new Membership(
        [
            new Member(new NodeId(1), 1, "127.0.0.1:7001", addressOfOne ?? _one.Address.ToString()),
            new Member(new NodeId(2), 2, "127.0.0.1:7002", addressOfTwo ?? _two.Address.ToString()),
        ]),
            };
}
