using System.Net;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Cli.Dev;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>The page of <c>raftmq dev</c> that shows the HTTP API.</summary>
public sealed partial class ReferencePageTests
{
    [Fact]
    public async Task The_page_and_its_scripts_come_from_the_node()
    {
        await using ClientListener listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            new ClientConnections(new HttpOptions(), new ByteBudget(int.MaxValue, TimeProvider.System)),
            app =>
            {
                ReferencePage.Use(app);
                app.Run(context => context.Response.WriteAsync("the API"));
            },
            NullLoggerFactory.Instance);
        using var client = new HttpClient { BaseAddress = listener.Address };

        string page = await client.GetStringAsync(ReferencePage.Path, TestContext.Current.CancellationToken);

        page.ShouldContain("v1/openapi.json");
        page.ShouldNotContain("://");
        string[] scripts = [.. Script().Matches(page).Select(match => match.Groups[1].Value)];
        scripts.ShouldNotBeEmpty();
        foreach (string script in scripts)
        {
            (await client.GetStringAsync($"{ReferencePage.Path}/{script}", TestContext.Current.CancellationToken))
                .ShouldNotBeEmpty();
        }

        (await client.GetStringAsync("/v1/openapi.json", TestContext.Current.CancellationToken)).ShouldBe("the API");
    }

    [GeneratedRegex("src=\"([^\"]+)\"")]
    private static partial Regex Script();
}
