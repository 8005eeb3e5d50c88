using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Broker.Security;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Mqtt.Wire;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class RefusalTests : MqttTest
{
    private static readonly string Password = $"000D {Convert.ToHexString("correct horse"u8)}";
    private static readonly string Hash = PasswordHash.Of(SecuredCluster.Password, HashCost.Fast);

    [Theory]
    [InlineData("10 [ 'MQTT' 05 00 0000 00 'a' ]", "82")]
    [InlineData("F0 [ 19 00 ]", "82")]
    [InlineData("36 [ 't' 0001 00 ]", "81")]
    [InlineData("30 [ 'a/#' 00 ]", "90")]
    [InlineData("30 [ '$SYS/x' 00 ]", "90")]
    [InlineData("30 [ 't' [ 23 0011 ] ]", "94")]
    [InlineData("30 [ '' [ 23 0001 ] ]", "82")]
    [InlineData("82 [ 0001 00 'a/#/b' 00 ]", "81")]
    [InlineData("E0 [ 00 [ 11 00000001 ] ]", "82")]
    [InlineData("30 FFFFFF7F", "95")]
    public async Task A_bad_packet_closes_only_its_connection_after_the_earlier_messages_are_acknowledged(string bad, string code)
    {
        Device other = await SubscriberAsync("other", "t", 0);
        Device device = await ConnectAsync("a");

        // The node waits only briefly for the commit. That time must not pass on a busy machine.
        Cluster.Clock.Freeze();
        await device.SendAsync($"32 [ 't' 0001 00 01 ] {bad} 30 [ 't' 00 02 ]");

        await other.ExpectAsync("30 [ 't' 00 01 ]");
        await device.ExpectAsync("40 [ 0001 ]");
        await device.ExpectCloseAsync(code);
        await other.ExpectNothingAsync();
        Cluster.ClientErrors.Lines.ShouldContain(line => line.Contains($": 0x{code} ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("10 [ 'MQTT' 06 02 0000 'a' ]", "20 [ 00 01 ]")]
    [InlineData("10 [ 'MQTT' 04 00 0000 '' ]", "20 [ 00 02 ]")]
    [InlineData("10 [ 'MQTT' 04 82 0000 'a' 'nobody' ]", "20 [ 00 04 ]")]
    [InlineData("10 [ 'MQTT' 04 C2 0000 'a' 'nowhere:guest' 'guest' ]", "20 [ 00 05 ]")]
    [InlineData("10 8D8000 'MQTT' 04 00 0000 'a' E0 [ ]", "20 [ 00 00 ]")]
    [InlineData("10 [ 'MQTT' 04 03 0000 'a' ]", null)]
    [InlineData("C0 [ ]", null)]
    [InlineData("10 FFFF7F", null)]
    public async Task MQTT_3_gets_its_own_return_code_or_a_close(string first, string? reply)
    {
        Device device = await OpenAsync();

        await device.SendAsync(first);

        await device.ExpectAsync(reply is null ? [] : [reply]);
        (await device.ReadAsync()).ShouldBeNull();
    }

    [Fact]
    public async Task A_burst_with_QoS_2_passes_until_a_client_of_MQTT_5_exceeds_the_Receive_Maximum()
    {
        string[] burst = Many(ushort.MaxValue, id => $"34 [ 't' {id:X4} 00 ]");
        Device five = await ConnectAsync("five");

        await five.SendAsync(burst[..5_000]);
        await five.ExpectAsync(Many(5_000, id => $"50 [ {id:X4} ]"));
        Task sending = five.SendAsync(burst[5_000..]);

        string? last;
        while ((last = await five.ReadAsync())!.StartsWith("50", StringComparison.Ordinal))
        {
        }

        last.ShouldMatch("^E0..93");
        await sending;
    }

    [Fact]
    public async Task A_burst_with_QoS_1_may_exceed_the_Receive_Maximum()
    {
        int[] ids = [.. Enumerable.Range(1, 600)];
        Device device = await ConnectAsync("a");

        await device.SendAsync(string.Join(' ', ids.Select(id => $"32 [ 't' {id:X4} 00 ]")));

        await device.ExpectAsync([.. ids.Select(id => $"40 [ {id:X4} ]")]);
    }

    [Fact]
    public async Task A_packet_may_arrive_byte_by_byte()
    {
        Device device = await OpenAsync();

        foreach (byte each in Packets.Bytes($"{Connect("a")} 32 [ 't' 0001 00 010203 ]"))
        {
            await device.SendAsync([each]);
            await Task.Yield();
        }

        await device.ReadAsync();
        await device.ExpectAsync("40 [ 0001 ]");
    }

    [Fact]
    public async Task Topic_permissions_refuse_publishes_in_their_order_subscriptions_and_wills()
    {
        await AddDeviceUserAsync();
        Device device = await LogInAsync("d.1", "17 00");

        await device.SendAsync("32 [ 'of/d.1/x' 0001 00 ] 32 [ 'of/d2/x' 0002 00 ] 34 [ 'of/d.1/x' 0003 00 ]");
        await device.SendAsync("82 [ 0004 00 'of/d2/+' 00 'of/+/y' 00 '$share/g/to/#' 00 ]");
        Device withWill = await OpenAsync();
        await withWill.SendAsync(Connect("d3", flags: "C4", rest: $"[ ] 'of/d2/x' 'x' 'device' {Password}"));

        await device.ExpectAsync("40 [ 0001 ]", "40 [ 0002 87 ]", "50 [ 0003 ]", "90 [ 0004 00 87 00 87 ]");
        await withWill.ExpectCloseAsync("87");
    }

    [Theory]
    [InlineData("*", "of/d2/x")]
    [InlineData("+", "of/d2/+")]
    [InlineData("d2/x", "of/d2/x/y")]
    [InlineData("..", "of/d2/x")]
    public async Task A_client_id_cannot_reach_into_the_topics_of_others(string id, string filter)
    {
        await AddDeviceUserAsync();
        Device device = await LogInAsync(id, "17 00");

        await device.SendAsync($"82 [ 0001 00 '{filter}' 00 ]");

        await device.ExpectAsync("90 [ 0001 00 87 ]");
    }

    [Fact]
    public async Task A_CONNECT_with_a_forbidden_will_does_not_close_the_former_connection()
    {
        await AddDeviceUserAsync();
        Device first = await LogInAsync("d1", Lasting);
        Device second = await OpenAsync();

        await second.SendAsync(Connect("d1", flags: "C4", rest: $"[ ] 'of/d2/x' 'x' 'device' {Password}"));

        await second.ExpectCloseAsync("87");
        await first.PublishAsync("of/d1/x", "01");
    }

    [Fact]
    public async Task A_resumed_session_loses_the_subscriptions_that_its_user_may_no_longer_make()
    {
        await Cluster.AddUserAsync("device", ".*", ".*", ".*");
        Device first = await LogInAsync("d1", Lasting);
        await first.SubscribeAsync("of/d1/x", 0);
        await first.SubscribeAsync("of/d2/x", 0);
        await first.DisconnectAsync();
        await AddDeviceUserAsync();

        Device again = await LogInAsync("d1", Lasting, resumes: true);
        await (await ConnectAsync("p")).SendAsync("30 [ 'of/d2/x' 00 ] 30 [ 'of/d1/x' 00 ]");

        await again.ExpectAsync("30 [ 'of/d1/x' 00 ]");
    }

    [Theory]
    [InlineData("of/d2/x")]
    [InlineData("$share/g/of/d2/x")]
    public async Task A_subscription_that_lost_its_permission_does_not_return_with_the_permission(string filter)
    {
        await Cluster.AddUserAsync("device", ".*", ".*", ".*");
        Device first = await LogInAsync("d1", Lasting);
        await first.SubscribeAsync(filter, 0);
        await first.DisconnectAsync();
        await AddDeviceUserAsync();
        await (await LogInAsync("d1", Lasting, resumes: true)).DisconnectAsync();
        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("device", 0, "amq.topic", ".*", ".*")));
        Device again = await LogInAsync("d1", Lasting, resumes: true);

        await again.SendAsync($"A2 [ 0002 00 '{filter}' ]");

        await again.ExpectAsync("B0 [ 0002 00 11 ]");
    }

    [Fact]
    public async Task An_alias_has_the_permission_of_its_latest_topic()
    {
        await AddDeviceUserAsync();
        Device device = await LogInAsync("d1", "17 00");

        await device.SendAsync("32 [ 'of/d1/x' 0001 [ 23 0001 ] ] 32 [ 'of/d2/x' 0002 [ 23 0001 ] ] 32 [ '' 0003 [ 23 0001 ] ]");

        await device.ExpectAsync("40 [ 0001 ]", "40 [ 0002 87 ]", "40 [ 0003 87 ]");
    }

    [Fact]
    public async Task A_user_sees_in_its_session_only_the_topics_that_it_may_still_read()
    {
        await CollectAsync();
        await AddDeviceUserAsync();
        await Cluster.DoAsync(new SetUser("boss") { Role = UserRole.Admin, PasswordHash = Hash });
        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("boss", 0, "amq.topic", "", "")));

        const string Session = "v1/queues/mqtt-subscription-d1qos1";
        foreach (string path in (string[])[$"{Session}/messages", $"{Session}/messages?search=text", "v1/search?text=text"])
        {
            string seen = (await RequestAsync("device", HttpMethod.Get, path)).Body;
            seen.ShouldContain("text-d1");
            seen.ShouldNotContain("text-d2");
            (await RequestAsync("boss", HttpMethod.Get, path)).Body.ShouldContain("text-d2");
        }

        string all = (await RequestAsync("boss", HttpMethod.Get, $"{Session}/messages?search=text-d2")).Body;
        string handle = $"{JsonNode.Parse(all)!["messages"]![0]!["handle"]}";
        (await SendAsync("device", HttpMethod.Get, $"{Session}/messages/{handle}")).ShouldBe(HttpStatusCode.Forbidden);
        (await RequestAsync("device", HttpMethod.Post, $"{Session}/receive")).Body.ShouldNotContain("text-d2");
        await (await LogInAsync("d1", Lasting, resumes: true)).ExpectAsync("32 [ 'of/d1/x' 0002 00 746578742D6431 ]");
    }

    [Fact]
    public async Task Another_user_can_neither_peek_at_nor_search_nor_trace_a_session_or_the_retained_messages()
    {
        await CollectAsync();
        await Cluster.AddUserAsync("eve", ".*", ".*", ".*");
        string found = (await RequestAsync("device", HttpMethod.Get, "v1/search?text=text-d1")).Body;
        string trace = $"v1/trace?id={JsonNode.Parse(found)!["matches"]![0]!["id"]}";
        (await RequestAsync("device", HttpMethod.Get, trace)).Body.ShouldContain("of.d1.x");

        foreach (string queue in (string[])["mqtt-subscription-d1qos1", "mqtt-retained"])
        {
            (await SendAsync("eve", HttpMethod.Get, $"v1/queues/{queue}/messages")).ShouldBe(HttpStatusCode.Forbidden);
            (await SendAsync("eve", HttpMethod.Get, $"v1/queues/{queue}/messages?search=t")).ShouldBe(HttpStatusCode.Forbidden);
        }

        (await RequestAsync("eve", HttpMethod.Get, "v1/search?text=text")).Body.ShouldContain("\"matches\":[]");
        (await RequestAsync("eve", HttpMethod.Get, trace)).Body.ShouldContain("\"messages\":[]");
    }

    [Theory]
    [InlineData(".*", "dead-letter-exchange", false)]
    [InlineData("d1", "dead-letter-exchange", false)]
    [InlineData("^mqtt-subscription-d1qos1$", "dead-letter-exchange", false)]
    [InlineData("^(shop|mqtt-sh)", "dead-letter-exchange", false)]
    [InlineData("^amq", "alternate-exchange", false)]
    [InlineData("^shop[.]", "dead-letter-exchange", true)]
    [InlineData("^shop[.]", "alternate-exchange", true)]
    [InlineData(".*", "dead-letter-routing-key", true)]
    public async Task A_policy_forwards_messages_of_MQTT_only_if_its_author_may_read_all_topics(
        string pattern, string key, bool mayNarrowUser)
    {
        await Cluster.AddUserAsync("eve", ".*", ".*", ".*");
        await Cluster.DoAsync(new SetUser("eve") { Tags = "policymaker" });
        string policy = $$$"""{"pattern":"{{{pattern}}}","apply-to":"all","definition":{"{{{key}}}":"mine"}}""";
        (await RequestAsync("eve", HttpMethod.Put, "api/policies/%2F/wide", policy)).Status.ShouldBe(HttpStatusCode.Created);

        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("eve", 0, "amq.topic", ".*", "^eve")));

        (await RequestAsync("eve", HttpMethod.Put, "api/policies/%2F/narrow", policy)).Status
            .ShouldBe(mayNarrowUser ? HttpStatusCode.Created : HttpStatusCode.Forbidden);
    }

    [Theory]
    [InlineData("02", "", 0x87)]
    [InlineData("C2", "'guest' 'guest'", 0x87)]
    [InlineData("C2", "'device' 000D 636F727265637420686F727365", 0x00)]
    public async Task A_page_of_another_site_needs_the_password_of_a_user_other_than_guest(string flags, string login, int code)
    {
        await AddDeviceUserAsync();
        using var patience = new CancellationTokenSource(TestCluster.Patience);
        using var page = new ClientWebSocket();
        page.Options.AddSubProtocol("mqtt");
        page.Options.SetRequestHeader("Origin", "https://other.example");
        await page.ConnectAsync(Cluster.Embedded.WebMqttUri, patience.Token);
        await using var stream = WebSocketStream.Create(page, WebSocketMessageType.Binary);

        await stream.WriteAsync(Packets.Bytes(Connect("a", flags: flags, rest: login)), patience.Token);

        // The reason code follows the type, a length of one or two bytes, and the flags.
        byte[] connAck = new byte[5];
        await stream.ReadExactlyAsync(connAck, patience.Token);
        (connAck[0], connAck[connAck[1] < 0x80 ? 3 : 4]).ShouldBe(((byte)0x20, (byte)code));
    }

    [Fact]
    public async Task Another_user_cannot_take_a_session_over()
    {
        await AddDeviceUserAsync();
        Device owner = await ConnectAsync("a");
        Device thief = await OpenAsync();

        await thief.SendAsync(Connect("a", flags: "C2", rest: $"'device' {Password}"));

        await thief.ExpectCloseAsync("87");
        await owner.ExpectNothingAsync();
    }

    [Fact]
    public async Task Only_its_user_and_administrators_may_delete_or_purge_a_session_over_HTTP()
    {
        await Cluster.AddUserAsync("eve", ".*", ".*", ".*");
        await AddDeviceUserAsync();
        await (await LogInAsync("d1", Lasting)).DisconnectAsync();

        const string Session = "v1/queues/mqtt-subscription-d1qos1";
        (await SendAsync("eve", HttpMethod.Post, $"{Session}/purge")).ShouldBe(HttpStatusCode.Forbidden);
        (await SendAsync("eve", HttpMethod.Delete, Session)).ShouldBe(HttpStatusCode.Forbidden);
        ((int)await SendAsync("device", HttpMethod.Delete, Session)).ShouldBeInRange(200, 204);
    }

    [Theory]
    [InlineData("GET", "v1/queues/mqtt-share-g%2Ft/messages")]
    [InlineData("POST", "v1/queues/mqtt-share-g%2Ft/purge")]
    [InlineData("GET", "v1/exchanges/amq.topic/messages")]
    [InlineData("GET", "v1/exchanges/amq.topic/messages/2.0.1")]
    [InlineData("POST", "v1/exchanges/amq.topic/messages/2.0.1/send")]
    public async Task Wills_and_shared_subscriptions_belong_to_no_user(string method, string path)
    {
        await Cluster.AddUserAsync("device", ".*", ".*", ".*");
        await ConnectAsync("other", flags: "06", rest: "00 'will' 'x'");
        await (await LogInAsync("d1", Lasting)).SubscribeAsync("$share/g/t", 1);

        (await SendAsync("device", new HttpMethod(method), path)).ShouldBe(HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task One_session_cannot_take_all_bindings()
    {
        Device device = await ConnectAsync("a");
        for (int i = 0; i < 200; i++)
        {
            await device.SubscribeAsync($"$share/g{i}/t", 0);
        }

        await device.SendAsync("82 [ 0001 00 'x' 00 '$share/g0/t' 00 ]");
        (await device.ReadAsync()).ShouldNotBeNull().Replace(" ", "").ShouldEndWith("9700");

        await SubscriberAsync("other", "x", 0);
        await device.SendAsync("A2 [ 0002 00 '$share/g0/t' ]");
        await device.ExpectAsync("B0 [ 0002 00 00 ]");
        await device.SubscribeAsync("x", 0);
    }

    [Fact]
    public async Task A_replaced_subscription_counts_once()
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxBindings, 500)));
        Device device = await ConnectAsync("a");

        // The session may have a fifth of the bindings.
        for (int i = 0; i < 100; i++)
        {
            await device.SubscribeAsync("x", 0);
        }

        await device.SubscribeAsync("y", 0);
    }

    [Fact]
    public async Task A_stored_message_with_QoS_2_is_acknowledged_again_after_its_permission_is_gone()
    {
        await Cluster.AddUserAsync("device", ".*", ".*", ".*");
        Device first = await LogInAsync("d1", Lasting);
        await first.SendAsync("34 [ 'of/d2/x' 0007 00 01 ]");
        await first.ExpectAsync("50 [ 0007 ]");
        await first.DisconnectAsync();
        await AddDeviceUserAsync();
        Device again = await LogInAsync("d1", Lasting, resumes: true);

        await again.SendAsync("3C [ 'of/d2/x' 0007 00 01 ]");

        await again.ExpectAsync("50 [ 0007 ]");

        // The second PUBREL stands for one whose PUBCOMP an earlier connection has lost.
        await again.SendAsync("62 [ 0007 ] 62 [ 0008 ]");
        await again.ExpectAsync("70 [ 0007 ]", "70 [ 0008 ]");
    }

    [Fact]
    public async Task A_device_whose_publish_waits_for_space_can_still_subscribe_and_empty_the_broker()
    {
        await (await SubscriberAsync("a", "t", 1, Lasting)).DisconnectAsync();
        await SubscriberAsync("w", "online", 0);
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");

        // The second message fills the headroom of a worker.
        await publisher.PublishAsync("t", "02");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1)));
        Device device = await ConnectAsync("a", Lasting, resumes: true);
        await device.ExpectAsync("32 [ 't' 0001 00 01 ]", "32 [ 't' 0002 00 02 ]");

        await device.SendAsync("32 [ 'online' 0005 00 ] 82 [ 0006 00 'x' 00 ]");
        await device.ExpectAsync("90 [ 0006 00 00 ]");
        await device.SendAsync("C0 [ ] 40 [ 0001 ]");

        await device.ExpectAsync("D0 [ ]", "40 [ 0005 ]");
    }

    [Fact]
    public async Task A_packet_has_a_limited_number_of_user_properties()
    {
        byte[] pairs = [.. Enumerable.Repeat(Packets.Bytes("26 '' ''"), 2_000).SelectMany(pair => pair)];
        Device device = await ConnectAsync("a");

        await device.SendAsync([.. Packets.Bytes("30 954E 't' 904E"), .. pairs]);

        await device.ExpectCloseAsync("95");
    }

    /// <summary>The offline session d1 of the user "device" gets two messages, which are also retained.</summary>
    private async Task CollectAsync()
    {
        await Cluster.AddUserAsync("device", ".*", ".*", ".*");
        Device device = await LogInAsync("d1", Lasting);
        await device.SubscribeAsync("of/d1/x", 1);
        await device.SubscribeAsync("of/d2/x", 1);
        await device.DisconnectAsync();
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("of/d2/x", Convert.ToHexString("text-d2"u8), retain: true);
        await publisher.PublishAsync("of/d1/x", Convert.ToHexString("text-d1"u8), retain: true);
    }

    private async Task<HttpStatusCode> SendAsync(string user, HttpMethod method, string path) =>
        (await RequestAsync(user, method, path)).Status;

    private async Task<(HttpStatusCode Status, string Body)> RequestAsync(
        string user, HttpMethod method, string path, string? json = null)
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(method, new Uri(Cluster.Urls[0], path));
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:correct horse")));
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private async Task AddDeviceUserAsync()
    {
        const string Own = @"^of\.{client_id}\.";
        await Cluster.AddUserAsync("device", "^mqtt-", @"^(mqtt-|amq\.topic$)", @"^(mqtt-|amq\.topic$)");
        await Cluster.DoAsync(new SetTopicPermission(new TopicPermission("device", 0, "amq.topic", Own, Own)));
    }

    private Task<Device> LogInAsync(string id, string properties, bool resumes = false) =>
        ConnectAsync(id, properties, "C0", $"'device' {Password}", resumes);
}
