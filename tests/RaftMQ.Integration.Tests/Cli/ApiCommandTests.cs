using System.CommandLine;
using RaftMQ.Cli;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>These tests run alone, because they change the environment of the process.</summary>
[CollectionDefinition(nameof(ApiCommandTests), DisableParallelization = true)]
[Collection(nameof(ApiCommandTests))]
public sealed class ApiCommandTests : IDisposable
{
    [Theory]
    [InlineData("true", "", "shop")]
    [InlineData("true", "--vhost other", "other")]
    [InlineData("true", "--url http://127.0.0.1:1", null)]
    [InlineData(null, "", null)]
    public async Task The_virtual_host_of_a_container_is_the_default_for_its_own_node(
        string? container, string options, string? expected)
    {
        SetVariables(container, "shop");
        string? host = "the command has not run";
        Command command = new Command("list").Runs(call => Task.FromResult(host = call.Api.VirtualHost));

        await command.Parse(options).InvokeAsync(cancellationToken: TestContext.Current.CancellationToken);

        host.ShouldBe(expected);
    }

    public void Dispose() => SetVariables(null, null);

    private static void SetVariables(string? container, string? host)
    {
        Environment.SetEnvironmentVariable("RAFTMQ_CONTAINER", container);
        Environment.SetEnvironmentVariable("RABBITMQ_DEFAULT_VHOST", host);
    }
}
