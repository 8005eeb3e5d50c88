using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>Runs commands against the real HTTP API and queue engine.</summary>
public abstract class ServiceCommandTestBase : IAsyncLifetime
{
    private protected Service Api { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Api = await Service.StartAsync(new EngineLimits());

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Api.DisposeAsync();
    }

    protected string[] ArgumentsOf(string line) => [.. line.Split(' '), "--url", $"http://{Api.Address}"];

    protected Task<(int Code, string Output, string Error)> RunAsync(string line) => Commands.RunAsync(ArgumentsOf(line));

    protected async Task<string> OutputAsync(string line)
    {
        (int code, string output, string error) = await RunAsync(line);
        (code, error).ShouldBe((0, ""));
        return output;
    }
}
