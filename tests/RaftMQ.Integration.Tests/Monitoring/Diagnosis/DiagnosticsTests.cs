using System.Text.Json;
using RaftMQ.Consensus;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Server.Configuration;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

public sealed class DiagnosticsTests
{
    [Fact]
    public async Task A_node_reports_its_complete_status()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        service.Node.Status = service.Node.Status with
        {
            LastLog = new LogPosition(new LogIndex(9), new Term(3)),
            CommitIndex = new LogIndex(8),
            AppliedIndex = new LogIndex(7),
            StateHash = ulong.MaxValue,
            MessageCount = 5,
        };

        using JsonDocument document = JsonDocument.Parse((await service.Get("/v1/node")).Body);
        JsonElement report = document.RootElement;

        report
            .EnumerateObject()
            .Select(field => field.Name)
            .ShouldBe([
                "node",
                "pid",
                "version",
                "cluster",
                "clusterVersion",
                "newestClusterVersion",
                "incarnation",
                "phase",
                "problem",
                "caughtUp",
                "role",
                "term",
                "leader",
                "lastLogIndex",
                "lastLogTerm",
                "commitIndex",
                "appliedIndex",
                "stateHash",
                "messages",
                "acceptsPublishes",
                "diskFreeBytes",
                "availableMemoryBytes",
                "logSyncs",
                "certificateDaysLeft",
                "limits",
                "waitingFor",
                "members",
            ]);
        report.GetProperty("pid").GetInt32().ShouldBe(Environment.ProcessId);
        report.GetProperty("cluster").GetString().ShouldBe("00000000000000000000000000000001");
        report.GetProperty("incarnation").GetString().ShouldBe("0000000000000abc");
        report.GetProperty("stateHash").GetString().ShouldBe("ffffffffffffffff");
        report.GetProperty("appliedIndex").GetUInt64().ShouldBe(7UL);
        report.GetProperty("members")[1].GetProperty("client").GetString().ShouldBe("127.0.0.1:8082");
    }

    [Fact]
    public async Task A_node_reports_the_use_of_each_limit()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { MaxConnections = 9 });
        service.Node.RequestsInFlight = (11, 12);
        service.Node.Status = service.Node.Status with
        {
            MessageCount = 5,
            Gauges = new NodeGauges(1, 2, 3, 6, 7, 8, 10, 99),
            Limits = new RaftMQ.Queues.Limits.EngineLimits { MaxQueues = 71 },
        };

        using JsonDocument document = JsonDocument.Parse((await service.Get("/v1/node")).Body);

        document.RootElement.GetProperty("diskFreeBytes").GetInt64().ShouldBe(99);
        JsonElement[] limits = [.. document.RootElement.GetProperty("limits").EnumerateArray()];
        limits
            .Where(limit => !limit.TryGetProperty("scope", out JsonElement scope) || scope.GetString() is null or "http")
            .Select(limit =>
                $"{limit.GetProperty("name")} {limit.GetProperty("used")} of {limit.GetProperty("limit").GetRawText()}")
            .ShouldBe([
                "limits.maxQueues 1 of 71",
                "limits.maxMessages 5 of 100000000",
                "limits.maxBytes 2 of 1099511627776",
                "limits.maxKeys 3 of 4000000",
                "limits.maxExchanges 0 of 10000",
                "limits.maxBindings 0 of 100000",
                "limits.maxConsumers 0 of 50000",
                "fixed.maxPolicies 0 of 31000",
                "fixed.maxOffsets 0 of 50000",
                "budgets.memoryBytes 8 of 700000000",
                "budgets.diskBytes 10 of null",
                "budgets.maxRequests 11 of 16384",
                "budgets.maxRequestBytes 12 of 67108864",
                "budgets.maxUncommittedEntries 6 of 65536",
                "budgets.maxUncommittedBytes 7 of 67108864",
                "budgets.clientBytes 0 of 268435456",
                "fixed.maxChannels 0 of 65536",
                "budgets.maxConnections 1 of 9",
                "fixed.maxHandshakes 0 of 9",
                "fixed.handshakeBytes 0 of 67108864",
                "security.maxConnectionsPerAddress 0 of 1000000",
            ]);
        limits.Select(limit => limit.GetProperty("name").GetString()!)
            .Where(name => name.Split('.')[0] is not ("fixed" or "vhost" or "user"))
            .ShouldBeSubsetOf([.. Settings.All.Select(setting => setting.Key)]);
    }

    [Fact]
    public async Task An_uninitialised_node_has_no_cluster_and_names_the_members_it_waits_for()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Status = new NodeStatus { Phase = NodePhase.Uninitialised, WaitingFor = [new NodeId(2)] };

        using JsonDocument document = JsonDocument.Parse((await service.Get("/v1/node")).Body);

        document.RootElement.GetProperty("cluster").ValueKind.ShouldBe(JsonValueKind.Null);
        document.RootElement.GetProperty("phase").GetString().ShouldBe("uninitialised");
        document.RootElement.GetProperty("waitingFor")[0].GetInt32().ShouldBe(2);
    }
}
