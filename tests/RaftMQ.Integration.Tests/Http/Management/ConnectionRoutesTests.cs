using System.Text;
using System.Text.Json.Nodes;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Integration.Tests.Amqp;

namespace RaftMQ.Integration.Tests.Http.Management;

public sealed class ConnectionRoutesTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Without_the_role_monitor_the_list_has_only_the_consumers_of_the_user()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync(1);
        await using IConnection shop = await ConsumeAsync(cluster, "shop");
        await using IConnection mailer = await ConsumeAsync(cluster, "mailer");
        await cluster.DoAsync(new RaftMQ.Queues.Users.SetUser("shop") { Tags = "management" });

        (await ListedUsersAsync(cluster, $"shop:{SecuredCluster.Password}")).ShouldBe(["shop"]);
        (await ListedUsersAsync(cluster, "guest:guest")).ShouldBe(["mailer", "shop"]);
    }

    private static async Task<IConnection> ConsumeAsync(TestCluster cluster, string user)
    {
        await cluster.AddUserAsync(user, ".*", ".*", ".*");
        IConnection connection = await cluster.LogInAsync(user);
        IChannel channel = await connection.CreateChannelAsync(cancellationToken: Cancelled);
        await channel.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false, cancellationToken: Cancelled);
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel), Cancelled);
        return connection;
    }

    private static async Task<string[]> ListedUsersAsync(TestCluster cluster, string login)
    {
        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        JsonArray consumers = (await http.GetFromJsonAsync<JsonArray>("/api/consumers", Cancelled))!;
        return [.. consumers.Select(each => $"{each!["channel_details"]!["user"]}").Order(StringComparer.Ordinal)];
    }
}
