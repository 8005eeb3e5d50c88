using System.Reflection;
using EasyNetQ.Management.Client;
using EasyNetQ.Management.Client.Model;
using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Frameworks;

/// <summary>The management API through a client that has a type for each response.</summary>
public sealed class ManagementClientTests
{
    private const string Host = "test";

    [Fact]
    public async Task A_client_sets_up_a_virtual_host_and_looks_at_it()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new ManagementClient(cluster.Urls[0], "guest", "guest");

        await client.CreateVhostAsync(Host);
        await client.CreatePermissionAsync(Host, "guest", new PermissionInfo());
        await client.CreateExchangeAsync(Host, "news", new ExchangeInfo("topic"));
        await client.CreateQueueAsync(
            Host, "all", new QueueInfo(Arguments: new Dictionary<string, object?> { ["x-max-length"] = 9 }));
        await client.CreateQueueBindingAsync(Host, "news", "all", new BindingInfo("#"));
        PublishResult published = await client.PublishAsync(Host, "news", new PublishInfo("sport", "1:0"));

        published.Routed.ShouldBeTrue();
        Queue queue = await client.GetQueueAsync(Host, "all");
        (queue.Vhost, queue.Messages).ShouldBe((Host, 1));
        IReadOnlyList<Message> messages = await client.GetMessagesFromQueueAsync(
            Host, "all", new GetMessagesFromQueueInfo(5, AckMode.AckRequeueFalse));
        (messages.Single().Payload, messages.Single().RoutingKey).ShouldBe(("1:0", "sport"));
        Binding binding = (await client.GetQueueBindingsAsync(Host, "news", "all")).ShouldHaveSingleItem();
        await client.DeleteQueueBindingAsync(Host, "news", "all", binding.PropertiesKey!);
        (await client.GetExchangesAsync(Host)).Select(exchange => exchange.Name).ShouldContain("news");
        await client.DeleteVhostAsync(Host);
        (await client.GetVhostsAsync()).Select(host => host.Name).ShouldBe(["/"]);
    }

    [Fact]
    public async Task A_client_watches_the_cluster_and_closes_a_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new ManagementClient(cluster.Urls[0], "guest", "guest");
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();

        (await client.GetOverviewAsync()).ObjectTotals!.Connections.ShouldBe(1);
        (await client.GetNodesAsync()).ShouldHaveSingleItem().Running.ShouldBeTrue();
        (await client.GetChannelsAsync()).ShouldHaveSingleItem().Number.ShouldBe(1);
        string queue = (await channel.QueueDeclareAsync()).QueueName;
        string tag = await channel.BasicConsumeAsync(queue, autoAck: false, new AsyncDefaultBasicConsumer(channel));
        Consumer consumer = (await client.GetConsumersAsync()).ShouldHaveSingleItem();
        (consumer.ConsumerTag, consumer.Queue.Name, consumer.ChannelDetails!.Number).ShouldBe((tag, queue, 1));
        (await client.GetQueueAsync("/", queue)).ConsumerDetails!.ShouldHaveSingleItem().AckRequired.ShouldBeTrue();
        await client.CloseConnectionAsync((await client.GetConnectionsAsync()).Single().Name);

        await TestCluster.EventuallyAsync(() => !connection.IsOpen);
    }

    /// <summary>The test finds the calls by reflection, so that it also covers the calls of a newer client.</summary>
    [Fact, Slow(Tier.Full)]
    public async Task Every_reading_call_of_the_client_works()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new ManagementClient(cluster.Urls[0], "guest", "guest");
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await client.CreateUserAsync("a", UserInfo.ByPassword("password"));
        await client.CreatePermissionAsync("/", "a", new PermissionInfo());
        await client.CreateExchangeAsync("/", "a", new ExchangeInfo("topic"));
        await client.CreateQueueAsync("/", "a", new QueueInfo());
        await client.CreateQueueBindingAsync("/", "a", "a", new BindingInfo("#"));
        await client.CreatePolicyAsync(new Policy("a", "a", new PolicyDefinition(MaxLength: 5), Vhost: "/"));
        await channel.BasicConsumeAsync("a", autoAck: false, new AsyncDefaultBasicConsumer(channel));
        Channel listed = (await client.GetChannelsAsync()).Single();

        // The overloads that take an object instead of its name only call the other overloads.
        Type[] known = [typeof(IManagementClient), typeof(string), typeof(PageCriteria), typeof(GetMessagesFromQueueInfo)];
        MethodInfo[] calls =
        [
            .. typeof(IManagementClient).Assembly.GetExportedTypes().Where(type => type.IsAbstract && type.IsSealed)
                .SelectMany(type => type.GetMethods())
                .Where(call => call.GetParameters().FirstOrDefault()?.ParameterType == typeof(IManagementClient))
                .Where(call => call.Name.StartsWith("Get", StringComparison.Ordinal))
                .Where(call => call.ReturnType.IsAssignableTo(typeof(Task)))
                .Where(call => call.GetParameters().All(each => each.IsOptional || known.Contains(each.ParameterType))),
        ];

        List<string> failures = [];
        foreach (MethodInfo call in calls)
        {
            Exception? failure =
                await Record.ExceptionAsync(() => (Task)call.Invoke(null, [.. call.GetParameters().Select(ValueOf)])!);

            // No shovel, upstream or parameter has the name that the test asks for.
            bool isAbsent = call.Name
                is "GetShovelAsync" or "GetShovelStatusAsync" or "GetParameterAsync" or "GetFederationUpstreamAsync";
            bool isNotFound = failure is UnexpectedHttpStatusCodeException { StatusCode: System.Net.HttpStatusCode.NotFound };
            if (isAbsent ? !isNotFound : failure is not null)
            {
                failures.Add($"{call.Name}({call.GetParameters().Length}): {failure?.Message}");
            }
        }

        string.Join('\n', failures).ShouldBeEmpty();
        calls.Length.ShouldBeGreaterThan(40);

        object? ValueOf(ParameterInfo parameter) => parameter switch
        {
            { Position: 0 } => client,
            { Name: "vhostName" } => "/",
            { Name: "connectionName" } => listed.ConnectionDetails!.Name,
            { Name: "channelName" } => listed.Name,
            _ when parameter.ParameterType == typeof(string) => "a",
            _ when parameter.ParameterType == typeof(PageCriteria) => new PageCriteria(1, 10),
            _ when parameter.ParameterType == typeof(GetMessagesFromQueueInfo) =>
                new GetMessagesFromQueueInfo(1, AckMode.AckRequeueTrue),
            _ => Type.Missing,
        };
    }
}
