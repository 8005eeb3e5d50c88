using System.Text.RegularExpressions;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>A program fails again and again, and the console of another node says why.</summary>
public sealed class ClientErrorTests(Chromium chromium)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [BrowserFact]
    public async Task Channels_that_are_closed_with_406_are_on_the_overview_and_a_probe_is_not()
    {
        using var cluster = new ConsoleCluster();
        await cluster.StartAsync();
        await cluster.AddUserAsync("anna", "admin");
        await using IConnection client = await cluster.ConnectAsync("billing", node: 3, user: "anna");
        IChannel working = await client.CreateChannelAsync(cancellationToken: Token);
        await working.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false, cancellationToken: Token);
        await working.BasicConsumeAsync("orders", autoAck: false, new AsyncEventingBasicConsumer(working), Token);
        await FailAsync(client, channel => channel.QueueDeclarePassiveAsync("probe", Token));
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "connections");
        await Expect(tab.Card("Client errors")).ToContainTextAsync("1 channel closed (routine)");
        await tab.LoadAsync("overview");

        var other = new Dictionary<string, object?> { ["x-max-length"] = 5 };
        for (int i = 0; i < 351; i++)
        {
            await FailAsync(client, channel => channel.QueueDeclareAsync("orders", true, false, false, other, false, Token));
        }

        ILocator errors = tab.Card("Client errors").GetByRole(AriaRole.Listitem);
        await Expect(errors).ToContainTextAsync("351 channels closed");
        await Expect(errors).ToContainTextAsync(new Regex("x-max-length.*orders"));
        await Expect(errors).ToContainTextAsync("user anna in / · billing at 127.0.0.1:");
        await tab.ShouldLookRightAsync("errors-overview");

        await working.BasicPublishAsync("", "orders", new byte[1], Token);
        await tab.Link("Show all").ClickAsync();
        await Expect(errors).ToContainTextAsync(["406", "404"]);
        await Expect(tab.Row("billing").GetByRole(AriaRole.Link)).ToHaveTextAsync(["billing", "orders"]);
        await tab.ShouldLookRightAsync("errors-connections");
        await tab.Link("billing").ClickAsync();
        await Expect(tab.Card("Channels")).ToContainTextAsync("unlimited");
        await tab.ShouldLookRightAsync("errors-connection");
        cluster.Serve.Outputs().LinesOf(LogEvent.ClientError)
            .ShouldContain(line => line.Contains("billing") && line.Contains("406 PRECONDITION_FAILED"));
    }

    [BrowserFact]
    public async Task Only_a_repeated_error_of_a_known_user_changes_the_headline()
    {
        using var cluster = new ConsoleCluster();
        await cluster.StartAsync();
        await cluster.SendAsync("PUT /v1/queues/events", new { stream = true });
        await cluster.AddUserAsync("mona", "monitor");
        await cluster.SendAsync("PUT /v1/users/stale", new { password = "another password" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues/events");
        await tab.Page.RunAndWaitForResponseAsync(() => tab.LogInAsync("mona"), "**/events/read");
        foreach (string user in (string[])["root", "pi", "test", "stale", "stale"])
        {
            await Should.ThrowAsync<BrokerUnreachableException>(cluster.ConnectAsync("scanner", user: user));
        }

        await tab.LoadAsync("overview");
        await Expect(tab.Card("Client errors").GetByRole(AriaRole.Listitem))
            .ToContainTextAsync(["2 logins refused", "3 logins refused"]);
        await Expect(tab.Card("Client errors")).Not.ToContainTextAsync("mona");
        await Expect(tab.Page.Locator("#health")).Not.ToHaveTextAsync("Clients get errors");

        await Should.ThrowAsync<BrokerUnreachableException>(cluster.ConnectAsync("billing", user: "stale"));
        await Expect(tab.Page.Locator("#health")).ToHaveTextAsync("Clients get errors");
        (await cluster.SendAsync("GET /v1/client-errors?search=mona")).GetRawText().ShouldContain("request-refused");
    }

    private static async Task FailAsync(IConnection client, Func<IChannel, Task> method)
    {
        await using IChannel channel = await client.CreateChannelAsync(cancellationToken: Token);
        await Should.ThrowAsync<OperationInterruptedException>(method(channel));
    }
}
