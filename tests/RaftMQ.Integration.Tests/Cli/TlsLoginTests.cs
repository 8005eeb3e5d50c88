using System.Diagnostics;
using RaftMQ.Contracts;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>The commands at a real cluster with TLS, with each kind of login.</summary>
public sealed class TlsLoginTests : NodeProcessTestBase
{
    private readonly (int Client, int Peer)[] _ports =
        [(FreePorts.Take(), FreePorts.Take()), (FreePorts.Take(), FreePorts.Take())];
    private string _secrets = "";

    private string Authority => $"RAFTMQ_CA={_secrets}/authority/ca.crt";

    private string NodeCertificate => $"RAFTMQ_CERTIFICATE={_secrets}/localhost";

    [Fact, Slow]
    public async Task Commands_work_with_a_password_a_token_and_a_certificate()
    {
        string first = await StartClusterAsync();
        string[] admin = [Authority, "RAFTMQ_USER=admin", $"RAFTMQ_PASSWORD={first}"];

        string password = await OutputAsync(admin, "user add shop --configure ^orders$ --write ^orders$");
        await OutputAsync(admin, "user set shop --read .*");
        string[] token = [Authority, $"RAFTMQ_TOKEN={await OutputAsync(admin, "token create shop")}"];
        (await Commands.RunAsync("secure", "client", "shop", "--secrets", _secrets)).Code.ShouldBe(0);

        await OutputAsync([Authority, $"RAFTMQ_PASSWORD={password}"], "queue create orders --user shop");
        await OutputAsync(token, "publish orders one");
        (await OutputAsync([], $"receive orders --certificate {_secrets}/clients/shop")).ShouldBe("one");
        await RefusedAsync(token, "queue create other", "raftmq user set");
        await RefusedAsync([Authority], "queue list", Wording.Of("needs a login"));
        await RefusedAsync([], "queue list", "--ca");
        string clear = $"http://localhost:{_ports[0].Client}";
        (int code, _, string error) = await Commands.RunAsync("cluster", "status", "--url", clear);
        code.ShouldBe(2);
        error.ShouldContain(UrlOf(1));

        await OutputAsync(admin, $"token revoke {(await OutputAsync(admin, "token list")).Split('\n')[1].Split('\t')[0]}");
        await RefusedAsync(token, "queue list", Wording.Of("refuses the token"));
        await OutputAsync(admin, "user remove shop --yes");

        int leader = (int)(await OutputAsync(admin, "cluster status --json")).As<ClusterReport>().Leader!.Value;
        int follower = 3 - leader;
        await OutputAsync(admin, $"cluster transfer {follower}", follower);
        (await OutputAsync(admin, $"cluster transfer {follower} --json", follower)).As<ClusterReport>().Leader
            .ShouldBe((uint)follower);
        (code, _, error) = await Commands.RunWithAsync([NodeCertificate], "backup", "--url", UrlOf(1), $"{_secrets}/b");
        code.ShouldBe(0, error);

        // Node 3 is gone already, so this is a repeated replacement, which needs no third process.
        (code, _, error) = await RunAsync(
            admin, $"cluster replace 3 2 --client 127.0.0.1:{_ports[1].Client} --peer 127.0.0.1:{_ports[1].Peer}");
        code.ShouldBe(0, error);
        error.ShouldContain("raftmq secure authority add");
    }

    /// <returns>The password of the administrator.</returns>
    private async Task<string> StartClusterAsync()
    {
        _secrets = Path.Combine(FileOf("").Folder, "secrets");
        string password = Path.Combine(_secrets, "password");
        await Commands.RunAsync("secure", "init", "localhost,127.0.0.1", "--secrets", _secrets, "--password-file", password);
        string members = string.Join(',', _ports.Select((ports, index) =>
            $$"""{"node": {{index + 1}}, "client": "127.0.0.1:{{ports.Client}}", "peer": "127.0.0.1:{{ports.Peer}}"}"""));
        for (int node = 1; node <= _ports.Length; node++)
        {
            ConfigurationFile file = FileOf($$"""
                {"nodeId": {{node}}, "dataFolder": "data", "timeouts": {"electionMs": 2500}, "members": [{{members}}]}
                """);
            Start("serve", "--config", file.Path, "--tls-folder", $"{_secrets}/localhost");
        }

        long began = Stopwatch.GetTimestamp();
        while (await RunAsync([NodeCertificate], "user list") is var listed && !listed.Output.Contains("admin"))
        {
            Stopwatch.GetElapsedTime(began).ShouldBeLessThan(TimeSpan.FromSeconds(60), listed.Error);
        }

        return File.ReadAllText(password).TrimEnd();
    }

    private string UrlOf(int node) => $"https://localhost:{_ports[node - 1].Client}";

    private Task<(int Code, string Output, string Error)> RunAsync(string[] variables, string command, int node = 1) =>
        Commands.RunWithAsync(variables, [.. command.Split(' '), "--url", UrlOf(node)]);

    private async Task<string> OutputAsync(string[] variables, string command, int node = 1)
    {
        (int code, string output, string error) = await RunAsync(variables, command, node);
        code.ShouldBe(0, $"{command}: {error}");
        return output.TrimEnd();
    }

    private async Task RefusedAsync(string[] variables, string command, string words)
    {
        (int code, _, string error) = await RunAsync(variables, command);
        code.ShouldBe(7, $"{command}: {error}");
        error.ShouldContain(words);
    }
}
