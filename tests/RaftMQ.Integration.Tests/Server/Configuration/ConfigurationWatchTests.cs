using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Cli.Serve;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Integration.Tests.Server.Configuration;

public sealed class ConfigurationWatchTests : IDisposable
{
    private const string Good = """
        {"nodeId": 1, "dataFolder": "data", "members": [{"node": 1, "client": "127.0.0.1:8081", "peer": "127.0.0.1:7001"}]}
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-");
    private readonly FakeTimeProvider _clock = new();

    private string ConfigPath => Path.Combine(_folder.FullName, "config.json");

    [Theory]
    [InlineData("\"data\", \"log\": {\"level\": \"debug\"}", null)]
    [InlineData("\"data\", \"nodeid2\": 1", "nodeid2")]
    [InlineData("\"data\", \"peerListen\": \"127.0.0.1:7\"", "the other nodes use the port 7001")]
    [InlineData("\"other\"", "which has no data")]
    [InlineData("\".\"", "which has no data")]
    [InlineData("\"data\", \"tls\": {\"folder\": \"missing\"}", "missing")]
    [InlineData("\"data\", \"definitions\": {\"path\": \"missing.json\"}", "missing.json")]
    [InlineData("\"data\", \"mqttListen\": \"192.0.2.1:1883\", \"allowInsecure\": true", "192.0.2.1")]
    public async Task A_change_that_would_break_the_next_start_is_a_fault_until_it_is_undone(string text, string? fault)
    {
        using ConfigurationWatch watch = await WatchAsync();

        string? found = await FaultOfAsync(watch, Good.Replace("\"data\"", text, StringComparison.Ordinal));

        (found is null).ShouldBe(fault is null, found);
        $"{found}".ShouldContain($"{fault}");
        (await FaultOfAsync(watch, Good)).ShouldBeNull();
    }

    [Fact]
    public async Task A_new_port_is_a_fault_while_another_program_listens_on_it()
    {
        using ConfigurationWatch watch = await WatchAsync();
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        string key = $"\"data\", \"mqttListen\": \"{other.LocalEndpoint}\"";
        string changed = Good.Replace("\"data\"", key, StringComparison.Ordinal);

        (await FaultOfAsync(watch, changed)).ShouldNotBeNull().ShouldContain($"port {((IPEndPoint)other.LocalEndpoint).Port} ");

        other.Stop();
        (await FaultOfAsync(watch, changed)).ShouldBeNull();
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private async Task<ConfigurationWatch> WatchAsync()
    {
        File.WriteAllText(ConfigPath, Good);
        var start = new NodeStart(
            () => ServeConfigurationLoader.Load(ConfigPath, new Dictionary<string, string>()),
            allowsInsecure: false);
        start.InForce = await ServeCommand.PlanAsync(start.Load().Configuration);
        return new ConfigurationWatch(start.CheckAsync, _clock);
    }

    private async Task<string?> FaultOfAsync(ConfigurationWatch watch, string configuration)
    {
        File.WriteAllText(ConfigPath, configuration);
        _clock.Advance(ConfigurationWatch.Interval);
        await watch.Checking;
        return watch.Fault;
    }
}
