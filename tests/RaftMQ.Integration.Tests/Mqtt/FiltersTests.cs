using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Mqtt.Subscriptions;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class FiltersTests : MqttTest
{
    [Theory]
    [InlineData("'t' 09 '+' 00")]
    [InlineData("'t' 00 '+' 09")]
    [InlineData("'t' 01 '+' 08")]
    public async Task The_highest_QoS_and_Retain_As_Published_may_come_from_any_matching_filter(string filters)
    {
        Device device = await ConnectAsync("a");
        await device.SendAsync($"82 [ 0001 00 {filters} ]");
        await device.ReadAsync();

        await (await ConnectAsync("p")).PublishAsync("t", "01", retain: true);

        await device.ExpectAsync("33 [ 't' 0001 00 01 ]");
    }

    [Theory]
    [InlineData("t")]
    [InlineData("+")]
    public async Task A_resumed_subscription_has_its_latest_options_for_each_message(string filter)
    {
        Device first = await SubscriberAsync("a", filter, 1, Lasting);
        await first.SendAsync($"82 [ 0002 [ 0B 07 ] '{filter}' 0C ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", Lasting, resumes: true);
        Device publisher = await ConnectAsync("p");

        await again.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02", retain: true);
        await publisher.PublishAsync("t", "03");

        await again.ExpectAsync("31 [ 't' [ 0B 07 ] 02 ]", "30 [ 't' [ 0B 07 ] 03 ]");
    }

    [Theory]
    [InlineData("t", "+")]
    [InlineData("+", "t")]
    public async Task An_own_message_does_not_name_the_subscription_with_No_Local(string plain, string noLocal)
    {
        Device device = await SubscriberAsync("a", plain, 0);
        await device.SendAsync($"82 [ 0002 [ 0B 07 ] '{noLocal}' 04 ]");
        await device.ExpectAsync("90 [ 0002 00 00 ]");

        await device.SendAsync("30 [ 't' 00 01 ]");

        await device.ExpectAsync("30 [ 't' 00 01 ]");
    }

    [Theory]
    [InlineData("t")]
    [InlineData("+")]
    [InlineData("$share/g/t")]
    public async Task A_removed_subscription_does_not_return_with_its_session(string filter)
    {
        Device first = await SubscriberAsync("a", filter, 1, Lasting);
        await first.SendAsync($"A2 [ 0002 00 '{filter}' '{filter}' ]");
        await first.ExpectAsync("B0 [ 0002 00 00 11 ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.SendAsync($"A2 [ 0002 00 '{filter}' ]");

        await again.ExpectAsync("B0 [ 0002 00 11 ]");
    }

    [Theory]
    [InlineData("")]
    [InlineData("A2 [ 0002 00 '$share/g/t' ]")]
    public async Task A_second_shared_subscription_has_its_own_options(string between)
    {
        Device device = await SubscriberAsync("a", "$share/g/t", 1);
        await device.SendAsync($"{between} 82 [ 0003 [ 0B 07 ] '$share/g/t' 00 ]");
        await device.ExpectAsync(between.Length > 0 ? ["B0 [ 0002 00 00 ]"] : []);
        await device.ExpectAsync("90 [ 0003 00 00 ]");

        await (await ConnectAsync("p")).PublishAsync("t", "01");

        await device.ExpectAsync("30 [ 't' [ 0B 07 ] 01 ]");
    }

    [Fact]
    public async Task A_member_gets_no_shared_messages_after_UNSUBSCRIBE()
    {
        Device former = await SubscriberAsync("former", "$share/g/t", 0);
        Device member = await SubscriberAsync("member", "$share/g/t", 0);
        await former.SendAsync("A2 [ 0002 00 '$share/g/t' ]");
        await former.ExpectAsync("B0 [ 0002 00 00 ]");

        await former.SendAsync("30 [ 't' 00 01 ] 30 [ 't' 00 02 ]");

        await member.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]");
    }

    [Theory]
    [InlineData("", 255)]
    [InlineData("$share/g/", 251)]
    public async Task A_filter_that_is_one_byte_too_long_is_refused_alone(string prefix, int maxBytes)
    {
        Device device = await ConnectAsync("a", "17 00");
        string longest = prefix.PadRight(maxBytes, 'x');

        await device.SendAsync($"82 [ 0001 00 '{longest}x' 01 '{longest}' 01 ]");

        await device.ExpectAsync("90 [ 0001 00 8F 01 ]");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_full_session_may_replace_a_subscription_and_gets_space_only_by_removing_a_subscription(bool isShared)
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxBindings, 500)));
        string[] filters = isShared ? ["$share/g/t"] : [.. Enumerable.Range(0, 100).Select(number => $"t{number}")];
        Device first = await ConnectAsync("a", Lasting);
        await first.SendAsync($"82 [ 0001 00 {string.Join(' ', filters.Select(filter => $"'{filter}' 00"))} ]");
        await first.ReadAsync();
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", $"{Lasting} 17 00", resumes: true);

        await again.SubscribeAsync(filters[0], 1);
        await again.SendAsync("A2 [ 0002 00 'unknown' ] 82 [ 0003 00 'new' 00 ]");
        await again.SendAsync($"A2 [ 0004 00 '{filters[0]}' ] 82 [ 0005 00 'new' 00 ]");

        await again.ExpectAsync("B0 [ 0002 00 11 ]", "90 [ 0003 00 97 ]", "B0 [ 0004 00 00 ]", "90 [ 0005 00 00 ]");
    }

    [Fact]
    public async Task Each_SUBSCRIBE_gets_the_retained_messages_unless_it_asks_for_none()
    {
        await (await ConnectAsync("p")).PublishAsync("t", "01", retain: true);
        Device device = await SubscriberAsync("a", "t", 0x20);
        await device.ExpectNothingAsync();

        await device.SubscribeAsync("t", 0x00);

        await device.ExpectAsync("31 [ 't' 00 01 ]");
    }

    [Fact]
    public async Task UNSUBSCRIBE_with_an_invalid_filter_closes_the_connection()
    {
        Device device = await ConnectAsync("a");

        await device.SendAsync("A2 [ 0001 00 't' 'a/#/b' ]");

        await device.ExpectCloseAsync("81");
    }

    [Theory]
    [InlineData(1_000, 199, "", 15, "00")]
    [InlineData(1_000, 200, "", 0, "97")]
    [InlineData(1_000, 199, "", 16, "97")]
    [InlineData(1_000, 198, "", 31, "00")]
    [InlineData(1_000, 198, "", 32, "97")]
    [InlineData(1_000, 100, "$share/g/", 0, "00")]
    [InlineData(1_000, 101, "$share/g/", 0, "97")]
    [InlineData(250, 99, "", 0, "00")]
    [InlineData(250, 100, "", 0, "97")]
    public async Task A_session_has_a_fifth_of_the_bindings_or_100_and_deep_and_shared_filters_weigh_more(
        int maxBindings, int present, string prefix, int slashes, string code)
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxBindings, maxBindings)));
        Device device = await ConnectAsync("a", NoReasons);
        await SubscribeAsync(device, Many(present, number => $"t{number}"));

        await device.SendAsync($"82 [ 0002 00 '{prefix}x{new string('/', slashes)}' 00 ]");

        await device.ExpectAsync($"90 [ 0002 00 {code} ]");
    }

    [Theory]
    [InlineData("", 360)]
    [InlineData("+/", 360)]
    [InlineData("$share/g/", 1_384)]
    public async Task A_subscription_counts_as_memory_once_until_it_is_removed(string prefix, int bytesOfEach)
    {
        const int OtherBytes = 2_000;
        string[] filters = Many(40, number => $"{prefix}{number}".PadRight(200, 'x'));
        Device device = await ConnectAsync("a");

        await SubscribeAsync(device, filters);
        await SubscribeAsync(device, filters);

        await UntilCountedAsync(MemoryUse.Buffered, filters.Length * bytesOfEach, (filters.Length * bytesOfEach) + OtherBytes);
        await device.SendAsync($"A2 [ 0002 00 {string.Join(' ', filters.Select(filter => $"'{filter}'"))} ]");
        await UntilCountedAsync(MemoryUse.Buffered, 0, OtherBytes);
    }

    [Fact]
    public async Task A_message_that_arrives_before_the_result_of_its_subscription_follows_the_SUBACK()
    {
        Device device = await ConnectAsync("a");
        Device publisher = await ConnectAsync("p");
        TaskCompletionSource results = HoldResults();
        await device.SendAsync("82 [ 0001 00 't' 01 ]");
        await Eventually.TrueAsync(async () => (await FiltersOfAsync("a")).Length == 1, () => "the filter is not stored");
        await publisher.SendAsync("32 [ 't' 0001 00 01 ]");
        await Eventually.TrueAsync(
            async () => await FindQueueAsync("mqtt-subscription-aqos1") is { Held: 1 }, () => "the message is not delivered");

        results.SetResult();

        await device.ExpectAsync("90 [ 0001 00 01 ]", "32 [ 't' 0001 00 01 ]");
    }

    [Fact]
    public async Task Only_4096_filters_wait_for_their_commit_and_the_filters_of_a_client_that_has_left_are_dropped()
    {
        Device device = await ConnectAsync("a", Lasting);
        MqttConnection connection = ConnectionOf("a");
        TaskCompletionSource results = HoldResults();

        await device.SendAsync($"82 [ 0001 00 {string.Join(' ', Many(5_000, number => $"'t{number}' 00"))} ]");

        await TestCluster.EventuallyAsync(() => Submitted(OperationKind.ChangeFilter) > 4_096);
        device.Dispose();
        await TestCluster.EventuallyAsync(() => connection.IsDisconnected);
        Submitted(OperationKind.ChangeFilter).ShouldBe(4_097);
        results.SetResult();
        await UntilOfflineAsync("a");
        (await FiltersOfAsync("a")).Length.ShouldBe(4_097);
    }

    [Fact]
    public async Task A_shared_subscription_that_gets_no_consumer_is_refused_and_leaves_nothing_behind()
    {
        Device device = await ConnectAsync("a", NoReasons);
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Consumers, 1)));

        await device.SendAsync("82 [ 0001 00 '$share/g/t' 01 ] A2 [ 0002 00 '$share/g/t' ]");

        await device.ExpectAsync("90 [ 0001 00 97 ]", "B0 [ 0002 00 11 ]");
        (await FiltersOfAsync("a")).ShouldBeEmpty();
    }

    [Fact]
    public async Task SUBACK_has_the_reason_of_the_first_refusal_but_hides_permissions_from_a_client_without_credentials()
    {
        await Cluster.AddUserAsync("guest", ".*", ".*", ".*");
        await Cluster.DoAsync(new SetUser("guest") { PasswordHash = PasswordHash.Of("guest", HashCost.Fast) });
        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("guest", 0, "amq.topic", "^open", "^open")));
        Device anonymous = await ConnectAsync("a");
        Device named = await ConnectAsync("b", flags: "C0", rest: "'guest' 'guest'");
        string tooLong = new('x', 256);

        await anonymous.SendAsync("82 [ 0001 00 'secret' 00 'open' 01 ]");
        await named.SendAsync($"82 [ 0001 00 '{tooLong}' 00 'secret' 00 ]");

        await anonymous.ExpectAsync("90 [ 0001 00 80 01 ]");
        (await named.ReadAsync()).ShouldNotBeNull().ShouldEndWith($"{Convert.ToHexString("255 bytes"u8)}8F87");
        Errors.Where(error => error is { Kind: ClientErrorReport.RequestRefused, Code: 0x87 }).Sum(error => error.Count)
            .ShouldBe(2);
    }

    [Theory]
    [InlineData("a/*", "a/b", true, null)]
    [InlineData("+/*", "a/b", true, null)]
    [InlineData("a/*", "other", true, 2)]
    [InlineData("a/*", "other", false, null)]
    [InlineData("a/*", "a/*", true, 1)]
    public async Task A_message_without_a_subscription_is_sent_again_only_if_its_binding_is_gone(
        string filter, string topic, bool isOwed, int? qos)
    {
        await SubscriberAsync("a", filter, 1);

        Grant? grant = ConnectionOf("a").Filters.Match(Utf8Text.Of(topic), publisher: default, identifiers: [], isOwed);

        (grant?.Qos).ShouldBe(qos);
    }

    [Fact]
    public async Task A_shared_filter_matches_as_the_standard_says_and_gets_no_retained_message()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("a/*", "01", retain: true);
        Device device = await SubscriberAsync("a", "$share/g/a/*", 0);

        await publisher.SendAsync("30 [ 'a/b' 00 02 ] 30 [ 'a/*' 00 03 ]");

        await device.ExpectAsync("30 [ 'a/*' 00 03 ]");
    }

    [Fact]
    public async Task Unfinished_copies_of_retained_messages_share_one_task_that_ends_with_the_connection()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.SendAsync(Many(4_000, number => $"31 [ 'r/{number}' 00 01 ]"));
        await publisher.DisconnectAsync();

        // The client never completes its one message with QoS 1, so no copy leaves its session.
        Device device = await SubscriberAsync("a", "t", 1, "21 0001");
        await (await ConnectAsync("q")).PublishAsync("t", "01");
        await device.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await device.SubscribeAsync("r/#", 0);
        await LetTheNodeWorkAsync();
        long before = BytesOf(MemoryUse.Buffered);

        await SubscribeAsync(device, [.. Enumerable.Repeat("r/#", 20)]);

        await UntilCountedAsync(MemoryUse.Buffered, before, before + (3 * 1_024));
        Task copying = ConnectionOf("a").FilterChanges.WhenCopiedAsync();
        copying.IsCompleted.ShouldBeFalse();
        device.Dispose();
        await Cluster.Clock.AdvanceUntilAsync(copying, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task A_client_that_subscribes_may_go_on_under_memory_pressure()
    {
        Device device = await ConnectAsync("a");
        ConnectionOf("a").Memory.IsEssential = false;

        await device.SubscribeAsync("t", 0);

        ConnectionOf("a").Memory.IsEssential.ShouldBeTrue();
    }

    private static async Task SubscribeAsync(Device device, string[] filters)
    {
        await device.SendAsync($"82 [ 0001 00 {string.Join(' ', filters.Select(filter => $"'{filter}' 00"))} ]");
        await device.ExpectAsync($"90 [ 0001 00 {new string('0', 2 * filters.Length)} ]");
    }

    private async Task<SessionFilter[]> FiltersOfAsync(string id) =>
        (await Cluster.QueuesOf(1).ReadAsync(state => state.FindSession(MqttQueues.SessionOf(id, 0)), default)).Value!.Filters;
}
