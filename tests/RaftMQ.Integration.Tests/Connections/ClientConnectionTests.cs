using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftMQ.Broker.Cluster;
using RaftMQ.Connections.Sending;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Connections;

public sealed class ClientConnectionTests : ConnectionTest
{
    [Fact]
    public void The_client_waits_for_the_node_until_the_last_of_several_waits_ends()
    {
        Connection.BeginWaitingForNode();
        Connection.BeginWaitingForNode();

        Connection.EndWaitingForNode();
        Connection.IsClientsTurn.ShouldBeFalse();
        Connection.EndWaitingForNode();
        Connection.IsClientsTurn.ShouldBeTrue();
    }

    [Fact]
    public async Task Work_of_the_node_that_fails_ends_the_wait_for_the_node()
    {
        var work = new TaskCompletionSource<int>();
        Task both = Task.WhenAll(
            Connection.WaitForNodeAsync(() => work.Task), Connection.WaitForNodeAsync(new ValueTask(work.Task)).AsTask());
        Connection.WaitsForNode.ShouldBeTrue();

        work.SetException(new IOException());

        await Assert.ThrowsAsync<IOException>(() => both);
        Connection.WaitsForNode.ShouldBeFalse();
    }

    [Fact]
    public void A_connection_shows_as_blocked_only_until_it_is_unblocked()
    {
        Connection.OnBlocked("full");
        Connection.IsBlocked.ShouldBeTrue();
        Connection.OnUnblocked();
        Connection.IsBlocked.ShouldBeFalse();
    }

    [Fact]
    public void A_client_can_stall_only_in_the_middle_of_a_message_and_on_its_own_turn()
    {
        IMeteredClient client = Connection;
        using Reservation message = Connection.Memory.Reserve(MemoryUse.Incoming);
        client.WaitsForClient.ShouldBeFalse();
        message.Add(1);
        client.WaitsForClient.ShouldBeTrue();
        Connection.BeginWaitingForNode();
        client.WaitsForClient.ShouldBeFalse();
    }

    [Theory]
    [InlineData(1, false, true)]
    [InlineData(1, true, false)]
    [InlineData(5_000_000, false, true)]
    [InlineData(5_000_000, true, true)]
    public async Task A_client_that_does_not_read_has_the_turn_unless_it_waits_for_the_node_with_space_in_its_outbox(
        int replyBytes, bool waitsForNode, bool isClientsTurn)
    {
        await Connection.BlockOutboxAsync(replyBytes);
        _ = Connection.WaitForNodeAsync(() => waitsForNode ? new TaskCompletionSource<int>().Task : Task.FromResult(0));

        (Connection.IsClientsTurn, ((IMeteredClient)Connection).WaitsForClient).ShouldBe((isClientsTurn, isClientsTurn));
        Connection.TransferredBytes.ShouldBe(Math.Min(replyBytes, Handler.Options.ConnectionBytes));
    }

    [Theory]
    [InlineData("works")]
    [InlineData("has not handled a read")]
    [InlineData("has not sent its reply")]
    public async Task A_handshake_gets_ten_ticks_without_those_in_which_the_node(string does)
    {
        BareConnection opening = Accept();
        await TickAsync(4);
        Func<Task> finish = await BeginAsync();
        await TickAsync(12);
        await finish();

        await TickAsync(5);
        opening.Client.Aborts.ShouldBeEmpty();
        await TickAsync();
        opening.Client.Aborts.ShouldBe(["the client took too long to open the connection"]);
        Socket.Aborts.ShouldBeEmpty();

        async Task<Func<Task>> BeginAsync()
        {
            switch (does)
            {
                case "works":
                    opening.BeginWaitingForNode();
                    return () => Task.Run(opening.EndWaitingForNode);
                case "has not handled a read":
                    await opening.Client.Incoming.Writer.WriteAsync(new byte[1]);
                    ReadResult read = await opening.Input.ReadAsync();
                    return () => Task.Run(() => opening.Input.AdvanceTo(read.Buffer, needsMore: true));
                default:
                    // The reply stays unsent, but from the first flush on it waits for the client.
                    opening.Outbox.Send(new byte[100_000]);
                    return () => opening.BlockOutboxAsync();
            }
        }
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("ann", false)]
    public async Task A_slow_handshake_is_routine_only_without_a_user_and_an_ended_one_is_left_alone(string? user, bool isRoutine)
    {
        Accept().Errors.User = user;
        BareConnection ended = Accept();
        ended.End();

        await TickAsync(10);

        RecordedErrors.Single().Routine.ShouldBe(isRoutine);
        ended.Client.Aborts.ShouldBeEmpty();
    }

    [Fact]
    public void An_open_connection_counts_for_its_virtual_host_and_has_a_label()
    {
        BareConnection opening = Accept();
        var reader = new FairReader(opening.Client.Incoming.Reader);
        opening.Client.Features.Set(reader);
        opening.Label.ShouldBeNull();
        opening.Errors.ClientName = "billing";

        Open(opening, new VirtualHostInfo(7, Utf8Text.Of("shop"))).ShouldBeTrue();

        opening.Memory.Time.ShouldNotBeNull().ShouldNotBeSameAs(Connection.Memory.Time);
        (opening.Outbox.Time, reader.Time).ShouldBe((opening.Memory.Time, opening.Memory.Time));
        (opening.Label!.Name, opening.Label.Address).ShouldBe(("billing", "127.0.0.1"));
        opening.Memory.BytesOf(MemoryUse.Fixed).ShouldBe(Handler.Options.ConnectionBytes);
        opening.Id.ShouldNotBe(Connection.Id);
    }

    [Fact]
    public void A_connection_does_not_open_if_its_virtual_host_has_no_place_under_pressure()
    {
        var host = new VirtualHostInfo(7, Utf8Text.Of("shop"));
        Broker.Memory.IsUnderPressure = true;
        for (int i = 0; i < ByteBudget.MaxConnectionsUnderPressure; i++)
        {
            BareConnection consumer = Accept();
            consumer.Memory.IsEssential = true;
            Open(consumer, host).ShouldBeTrue();
        }

        Open(Accept(), host).ShouldBeFalse();
    }

    [Fact]
    public async Task An_open_connection_checks_its_login_each_second_and_keeps_its_rates_current()
    {
        BareConnection removed = Accept();
        Open(removed, user: "removed");
        Connection.OnPublished(300);
        Connection.OnPublished(400);
        Connection.OnDelivered(default, default);
        (Connection.Traffic.Rates, Broker.Clients.Counters.BodyBytes).ShouldBe(((2d, 1d), 700L));

        await TickAsync(10);

        removed.Closes.ShouldBe(Enumerable.Repeat("LoginEnded", 10));
        Connection.Closes.ShouldBeEmpty();
        Connection.Traffic.Rates.ShouldBe((0d, 0d));
    }

    [Fact]
    public async Task A_disposed_connection_leaves_no_check_no_session_id_and_no_callback_behind()
    {
        Connection.AbortAfter(1_000);
        Connection.Dispose();

        ScheduledChecks.ShouldBeEmpty();
        Broker.Memory.IsEmpty.ShouldBeTrue();
        Broker.SessionIds.Last = Connection.Session.Id - 1;
        Broker.SessionIds.Reserve().ShouldBe(Connection.Session.Id);

        // A token calls its latest callback first.
        var allCalled = new TaskCompletionSource();
        Broker.Permit!.Ended.Register(allCalled.SetResult);
        BareConnection[] later = [Accept(), Accept()];
        later.ShouldAllBe(connection => Open(connection, null, null));
        later[0].Dispose();
        Broker.Permit.End();
        await allCalled.Task.WaitAsync(TestCluster.Patience);

        // A callback only posts the close, which runs in a later turn of its connection.
        await TestCluster.EventuallyAsync(() => !later[1].Closes.IsEmpty);
        await later[0].EnterAsync(() => Task.FromResult(true));
        later.Select(connection => string.Concat(connection.Closes)).ShouldBe(["", "CutOff"]);
    }

    [Fact]
    public async Task A_client_that_does_not_leave_is_aborted_at_the_deadline_and_that_is_no_second_error()
    {
        Connection.End();
        Connection.AbortAfter(3_000);

        await TickAsync(stepMs: 2_975);
        Socket.Aborts.ShouldBeEmpty();
        await TickAsync(stepMs: 25);

        Socket.Aborts.ShouldBe(["the client took too long to disconnect"]);
        RecordedErrors.ShouldBeEmpty();
    }

    [Fact]
    public void Only_the_first_abort_is_recorded_with_all_that_is_known_of_the_client()
    {
        (Connection.Errors.User, Connection.Errors.ClientName) = ("ann", "billing");

        Connection.CloseAsSilent("silent");
        Connection.Abort("again");

        Socket.Aborts.ShouldBe(["silent", "again"]);
        (RecordedErrors.Single() with { FirstMs = 0, LastMs = 0 }).ShouldBe(new ClientErrorReport(
            ClientErrorReport.ConnectionClosed, "bare", "silent", User: "ann", Vhost: "/", Count: 1, Node: 1,
            Address: "10.0.0.1:50000", ClientName: "billing"));
    }

    [Theory]
    [InlineData(typeof(FormatException), "refusal", 0)]
    [InlineData(typeof(IOException), "", 0)]
    [InlineData(typeof(ConnectionAbortedException), "", 0)]
    [InlineData(typeof(OperationCanceledException), "", 0)]
    [InlineData(typeof(InvalidOperationException), "internal error", 1)]
    public async Task Each_exception_ends_the_connection_and_only_an_internal_error_is_logged(Type error, string close, int lines)
    {
        using var stopping = new CancellationTokenSource();
        Connection.Served.SetException((Exception)Activator.CreateInstance(error)!);

        await Connection.RunAsync(stopping.Token).WaitAsync(TestCluster.Patience);
        await stopping.CancelAsync();

        (string.Concat(Connection.Closes), Handler.Log.Lines.Count, Connection.Outbox.HasEnded).ShouldBe((close, lines, true));
        Handler.Log.Lines.ShouldAllBe(line => line.StartsWith("Error: An BARE connection") && line.Contains(error.Name));
    }

    [Fact]
    public async Task A_running_connection_is_dismissed_when_the_node_stops()
    {
        using var stopping = new CancellationTokenSource();
        _ = Connection.RunAsync(stopping.Token);
        Connection.Closes.ShouldBeEmpty();

        await stopping.CancelAsync();
        await Task.Yield();

        Connection.Closes.Single().ShouldStartWith("Shutdown: this node is stopping");
    }

    [Theory]
    [InlineData(typeof(IOException), 0)]
    [InlineData(typeof(OperationCanceledException), 0)]
    [InlineData(typeof(InvalidOperationException), 1)]
    public async Task An_exception_of_the_outbox_disconnects_and_only_an_internal_error_aborts(Type error, int aborts)
    {
        Connection.Outbox.Send(new byte[1], () => throw (Exception)Activator.CreateInstance(error)!);
        Connection.Served.SetResult();

        await Record.ExceptionAsync(() => Connection.RunAsync(default).WaitAsync(TestCluster.Patience));

        (Socket.Aborts.Count, Handler.Log.Lines.Count).ShouldBe((aborts, aborts));
        (Connection.HasEnded, Connection.IsDisconnected).ShouldBe((false, true));
    }

    [Fact]
    public async Task An_eviction_wakes_the_reader_and_aborts_only_a_client_that_does_not_read()
    {
        Connection.OnEvicted();
        Connection.Closes.ShouldBe(["memory"]);
        Incoming.Reader.TryRead(out _).ShouldBeTrue();
        Socket.Aborts.ShouldBeEmpty();
        await Connection.BlockOutboxAsync();
        Connection.IsEvicted.ShouldBeFalse();

        Broker.Memory.EndLargestHolders(1);

        await TestCluster.EventuallyAsync(() => Socket.Aborts.Contains(Outbox.NotRead));
        Connection.IsEvicted.ShouldBeTrue();
    }

    [Fact]
    public void A_closed_socket_and_an_end_each_count_as_a_disconnect_and_as_pending_input()
    {
        BareConnection[] all = [Connection, Accept(), Accept()];

        all[1].Client.Disconnect();
        all[2].End();

        all.Select(connection => connection.IsDisconnected).ShouldBe([false, true, true]);
        all.Select(connection => connection.HasPendingInput()).ShouldBe([false, true, true]);
    }

    [Fact]
    public async Task Bytes_that_only_the_operating_system_has_are_pending_input_and_so_is_a_disposed_socket()
    {
        using var real = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        real.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Socket.Features.Set<IConnectionSocketFeature>(new SocketFeature(real));
        Connection.HasPendingInput().ShouldBeFalse();

        real.SendTo(new byte[1], real.LocalEndPoint!);

        await TestCluster.EventuallyAsync(Connection.HasPendingInput);
        real.Dispose();
        Connection.HasPendingInput().ShouldBeTrue();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_disconnect_of_a_blocked_client_is_noticed_although_its_bytes_are_not_read(bool resets)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs Linux, for TCP_INFO");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new(resets, 0) };
        await client.ConnectAsync(listener.LocalEndpoint);
        using Socket accepted = await listener.AcceptSocketAsync();
        Socket.Features.Set<IConnectionSocketFeature>(new SocketFeature(accepted));
        await client.SendAsync(new byte[100]);
        Connection.OnBlocked("full");
        await TickAsync(2);
        Connection.IsDisconnected.ShouldBeFalse();

        client.Close();

        await AdvanceUntilAsync(() => Connection.IsDisconnected);
        Connection.Disconnected.IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public void The_end_is_announced_once()
    {
        List<string> calls = [];

        Connection.Disconnected.IsCompleted.ShouldBeFalse();
        Connection.End(() => calls.Add($"ended: {Connection.HasEnded}"));
        Connection.End(() => calls.Add("again"));

        calls.ShouldBe(["ended: True"]);
        Connection.Disconnected.IsCompleted.ShouldBeTrue();
    }

    [Theory]
    [InlineData("the work is done")]
    [InlineData("the node is cut off")]
    [InlineData("the time is over")]
    public async Task The_wait_for_the_last_results_ends_when(string cause)
    {
        var work = new TaskCompletionSource();
        Task waited = Connection.WaitBrieflyAsync(work.Task);
        Clock.Advance(TimeSpan.FromMilliseconds(cause == "the time is over" ? Handler.Options.LastConfirmsMs - 5 : 100));
        waited.IsCompleted.ShouldBeFalse();

        if (cause == "the work is done")
        {
            work.SetResult();
        }
        else if (cause == "the node is cut off")
        {
            Broker.Permit!.End();
        }

        Clock.Advance(TimeSpan.FromMilliseconds(5));
        await waited.WaitAsync(TestCluster.Patience);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task An_admitted_connection_counts_for_its_quota_and_a_refused_one_stays_a_handshake(int limit)
    {
        var gate = new ConnectionGate();
        var socket = new BareSocket();
        ConnectionGate.Handshake handshake = gate.BeginHandshake(null, () => { });
        socket.Features.Set(handshake);
        BareConnection opening = Accept(socket);
        handshake.WaitsForNode().ShouldBeFalse();
        opening.BeginWaitingForNode();
        handshake.WaitsForNode().ShouldBeTrue();
        Open(opening, new VirtualHostInfo(0, default) { Limits = ResourceLimits.None.With(Resource.Connections, limit) });
        var key = new ClientKey(Resource.Connections, 0, "guest");

        (await opening.TryEnterQuotaAsync() is null).ShouldBe(limit == 1);

        (Broker.Clients.Counts.OnThisNode(key).OfUser, gate.Handshakes.Count).ShouldBe((limit, 1 - limit));
        opening.LeaveQuota();
        Broker.Clients.Counts.OnThisNode(key).ShouldBe(default);
    }

    [Fact]
    public async Task A_connection_is_listed_while_it_is_served_also_if_that_fails()
    {
        var listed = new BareListing(Connection);
        Task served = Connection.ServeListedAsync(listed, () => Connection.Served.Task);
        Broker.Clients.All.ShouldBe([listed]);

        Connection.Served.SetException(new IOException());

        await Assert.ThrowsAsync<IOException>(() => served);
        Broker.Clients.All.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_listed_connection_and_its_outbox_work_in_the_time_slices_of_their_tenant()
    {
        List<Task> yields = [];
        Connection.Outbox.Send(default, Work);
        Connection.Served.SetResult();

        await Connection.RunAsync(default).WaitAsync(TestCluster.Patience);
        await yields[0];
        await Connection.ServeListedAsync(new BareListing(Connection), () => Task.Run(Work));

        yields.Select(next => next == Task.CompletedTask).ShouldBe([false, false]);

        void Work()
        {
            UseUpTimeSlice();
            yields.Add(TimeSlices.YieldAsync());
        }
    }

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;
}
