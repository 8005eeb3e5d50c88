using System.IO.Compression;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Cli.Dev;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>The files of the playground on a node of <c>raftmq dev</c>.</summary>
public sealed class PlaygroundPageTests
{
    [Theory]
    [InlineData("/playground", HttpStatusCode.OK, "text/html", "content of index.html")]
    [InlineData("/playground/_framework/a.wasm", HttpStatusCode.OK, "application/wasm", "content of _framework/a.wasm")]
    [InlineData("/playground/missing.js", HttpStatusCode.NotFound, "text/plain", "has no such file")]
    [InlineData("/playgrounds", HttpStatusCode.OK, null, "the API")]
    public async Task Files_come_from_the_archive(string path, HttpStatusCode status, string? type, string text)
    {
        (HttpStatusCode Status, string? Type, string Text) response = await GetAsync(path, Archive);

        (response.Status, response.Type).ShouldBe((status, type));
        response.Text.ShouldContain(text);
    }

    [Fact]
    public async Task A_program_without_the_playground_says_how_to_get_it() =>
        (await GetAsync("/playground", () => null)).Text.ShouldContain("-p:Playground=true");

    private static MemoryStream Archive()
    {
        var bytes = new MemoryStream();
        using var archive = new ZipArchive(bytes, ZipArchiveMode.Create, leaveOpen: true);
        foreach (string name in (string[])["index.html", "_framework/a.wasm"])
        {
            using var writer = new StreamWriter(archive.CreateEntry(name).Open());
            writer.Write($"content of {name}");
        }

        return bytes;
    }

    private static async Task<(HttpStatusCode Status, string? Type, string Text)> GetAsync(string path, Func<Stream?> archive)
    {
        await using ClientListener listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            new ClientConnections(new HttpOptions(), new ByteBudget(int.MaxValue, TimeProvider.System)),
            app =>
            {
                PlaygroundPage.Use(app, archive);
                app.Run(context => context.Response.WriteAsync("the API"));
            },
            NullLoggerFactory.Instance);
        using var client = new HttpClient { BaseAddress = listener.Address };
        using HttpResponseMessage response = await client.GetAsync(path, TestContext.Current.CancellationToken);
        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        return (response.StatusCode, response.Content.Headers.ContentType?.MediaType, text);
    }
}
