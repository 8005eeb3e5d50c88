using System.Text;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Users;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>No client gets a topic that its user may not read, whatever its filter.</summary>
public sealed class TopicPermissionTests : MqttTest
{
    private const string OwnTopics = @"^of\.{username}(\.|$)";

    [Fact]
    public async Task A_wildcard_gets_only_permitted_messages_retained_messages_and_wills()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("of/bob/old", "01", retain: true);
        await publisher.PublishAsync("of/anna/old", "02", retain: true);
        Device anna = await LogInAsync("anna", OwnTopics);

        await anna.SubscribeAsync("#", 0);
        await publisher.PublishAsync("of/bob/new", "03");
        await (await ConnectAsync("b", flags: "04", rest: "[ ] 'of/bob/will' 'x'")).DisconnectAsync("04");
        await publisher.PublishAsync("of/anna/new", "04");
        await (await ConnectAsync("a", flags: "04", rest: "[ ] 'of/anna/will' 'x'")).DisconnectAsync("04");

        await anna.ExpectAsync("31 [ 'of/anna/old' 00 02 ]", "30 [ 'of/anna/new' 00 04 ]", "30 [ 'of/anna/will' 00 78 ]");
        await anna.ExpectNothingAsync("of/anna/nothing");
        (await FindQueueAsync("mqtt-subscription-annaqos1"))!.Counters.Published.ShouldBe(3);
    }

    [Theory]
    [InlineData("user", false)]
    [InlineData("exchange", false)]
    [InlineData("topic", false)]
    [InlineData("another topic", true)]
    public async Task A_will_needs_its_permission_until_it_is_sent(string lost, bool isSent)
    {
        Device watcher = await SubscriberAsync("w", "of/#", 0);
        await Cluster.AddUserAsync("anna", ".*", ".*", ".*");
        string password = Convert.ToHexString(Encoding.UTF8.GetBytes(SecuredCluster.Password));
        Device anna = await ConnectAsync("a", Lasting, "C4", $"[ ] 'of/anna' 'x' 'anna' {password.Length / 2:X4} {password}");

        await (lost switch
        {
            "user" => Cluster.DoAsync(new DeleteUser("anna")),
            "exchange" => Cluster.DoAsync(new SetPermission(new Permission("anna", 0, ".*", "^mqtt-", ".*"))),
            "topic" => Cluster.DoAsync(new SetTopicPermission(new TopicPermission("anna", 0, "amq.topic", "^other", ".*"))),
            _ => Cluster.DoAsync(new SetTopicPermission(new TopicPermission("anna", 0, "amq.topic", OwnTopics, ".*"))),
        });
        await Cluster.BrokerOf(1).Accounts.ReadAsync(default);
        anna.Dispose();
        await UntilOfflineAsync("a");

        await watcher.ExpectAsync(isSent ? ["30 [ 'of/anna' 00 78 ]"] : []);
        await watcher.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_narrower_permission_also_holds_for_the_messages_that_wait_in_a_session()
    {
        Device anna = await LogInAsync("anna", "^of", properties: Lasting);
        await anna.SubscribeAsync("#", 1);
        await anna.DisconnectAsync();
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("of/bob", "01");
        await publisher.PublishAsync("of/anna", "02");

        anna = await LogInAsync("anna", OwnTopics, Lasting, resumes: true);

        await anna.ExpectAsync("32 [ 'of/anna' 0002 00 02 ]");
        await Eventually.TrueAsync(
            async () => (await FindQueueAsync("mqtt-subscription-annaqos1"))!.Counters[Departure.Unroutable] == 1,
            () => "the forbidden message is not counted as skipped");
        (await FindQueueAsync("mqtt-subscription-annaqos1"))!.Counters.Accepted.ShouldBe(0);
    }

    [Fact]
    public async Task A_narrower_permission_holds_at_once_for_a_connected_subscriber()
    {
        Device anna = await LogInAsync("anna", "^of");
        await anna.SubscribeAsync("#", 0);
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("of/bob", "01");
        await anna.ExpectAsync("30 [ 'of/bob' 00 01 ]");

        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("anna", 0, "amq.topic", OwnTopics, OwnTopics)));
        await publisher.PublishAsync("of/bob", "02");
        await publisher.PublishAsync("of/anna", "03");

        await anna.ExpectAsync("30 [ 'of/anna' 00 03 ]");
    }

    [Fact]
    public async Task Each_message_of_a_shared_subscription_reaches_the_one_member_who_may_read_it()
    {
        (Device anna, Device bob) = (await LogInAsync("anna", OwnTopics), await LogInAsync("bob", OwnTopics));
        await anna.SubscribeAsync("$share/g/of/#", 0);
        await bob.SubscribeAsync("$share/g/of/#", 0);
        Device publisher = await ConnectAsync("p");

        foreach (string owner in (string[])["anna", "anna", "nobody", "bob", "bob"])
        {
            await publisher.PublishAsync($"of/{owner}", "01");
        }

        await anna.ExpectAsync("30 [ 'of/anna' 00 01 ]", "30 [ 'of/anna' 00 01 ]");
        await bob.ExpectAsync("30 [ 'of/bob' 00 01 ]", "30 [ 'of/bob' 00 01 ]");
        await anna.ExpectNothingAsync("of/anna/nothing");
        await bob.ExpectNothingAsync("of/bob/nothing");
        (await FindQueueAsync("mqtt-share-g/of/#"))!.ShouldSatisfyAllConditions(
            shared => shared.Counters.Published.ShouldBe(4), shared => shared.Ready.ShouldBe(0));
    }

    [Theory]
    [InlineData("anna.b", "of/anna.b/x", "of/anna/b/x")]
    [InlineData("a+", "", "of/aa/x")]
    [InlineData("anna/b", "", "of/anna/b/x")]
    public async Task The_name_of_a_user_is_one_level(string user, string own, string other)
    {
        Device device = await LogInAsync(user, OwnTopics, NoReasons);
        string[] owned = own.Length > 0 ? [own] : [];

        await device.SendAsync($"32 [ '{other}' 0001 00 ] 82 [ 0002 00 '{other}' 00 ]");
        await device.ExpectAsync("40 [ 0001 87 ]", "90 [ 0002 00 87 ]");

        await device.SendAsync([.. owned.Select(topic => $"32 [ '{topic}' 0003 00 ]")]);
        await device.ExpectAsync([.. owned.Select(_ => "40 [ 0003 ]")]);
    }

    [Fact]
    public async Task A_stored_pattern_that_is_refused_today_permits_no_topic()
    {
        Device device = await LogInAsync("anna", @"^(\w+)\.\1$", NoReasons);

        await device.SendAsync("82 [ 0001 00 'a/a' 00 'a/b' 00 'a/+' 00 '#' 00 ]");

        await device.ExpectAsync("90 [ 0001 00 87 87 87 87 ]");
    }

    [Fact]
    public async Task A_session_keeps_its_messages_while_its_stored_pattern_is_refused()
    {
        Device anna = await LogInAsync("anna", "^of", properties: Lasting);
        await anna.SubscribeAsync("#", 1);
        await anna.DisconnectAsync();
        await (await ConnectAsync("p")).PublishAsync("of/anna", "01");

        Exception? refused = await Record.ExceptionAsync(() => LogInAsync("anna", @"^(of)\1?", Lasting, resumes: true));
        anna = await LogInAsync("anna", "^of", Lasting, resumes: true);

        refused.ShouldNotBeNull().Message.ShouldMatch("\"20(..){1,2}0087");
        await anna.ExpectAsync("32 [ 'of/anna' 0001 00 01 ]");
    }

    [Fact]
    public async Task The_topics_of_the_node_need_a_permission_like_any_other()
    {
        Device device = await LogInAsync("anna", @"^\$SYS\.broker\.clients\.");

        await device.SubscribeAsync("$SYS/#", 0);

        await device.ExpectAsync("31 [ '$SYS/broker/clients/connected' 00 31 ]");
        await device.ExpectNothingAsync("$SYS/broker/clients/nothing");
    }

    /// <summary>The client id is the name of the user.</summary>
    private async Task<Device> LogInAsync(string user, string topics, string properties = "", bool resumes = false)
    {
        await (resumes ? Task.CompletedTask : Cluster.AddUserAsync(user, ".*", ".*", ".*"));
        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission(user, 0, "amq.topic", topics, topics)));
        string password = Convert.ToHexString(Encoding.UTF8.GetBytes(SecuredCluster.Password));
        return await ConnectAsync(user, properties, "C0", $"'{user}' {password.Length / 2:X4} {password}", resumes);
    }
}
