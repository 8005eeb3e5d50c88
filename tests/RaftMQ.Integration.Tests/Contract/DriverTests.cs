using RaftMQ.Queues.Apply;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>The drivers are complete, so the rules of the contract reach every protocol and every way to store.</summary>
public sealed class DriverTests
{
    /// <summary>The operations with which an ordinary user cannot make the state grow without a bound.</summary>
    private static readonly OperationKind[] WithoutWay =
    [
        // They free space, or change something in place.
        OperationKind.Receive, OperationKind.Settle, OperationKind.Subscribe, OperationKind.SetPrefetch, OperationKind.Cancel,
        OperationKind.EndSession, OperationKind.DeleteQueue, OperationKind.PurgeQueue, OperationKind.RedriveQueue,
        OperationKind.DeleteExchange, OperationKind.DeletePolicy, OperationKind.ChangeMessage, OperationKind.PauseQueue,
        OperationKind.MuteWarnings, OperationKind.SharePrefetch, OperationKind.SettlePackets, OperationKind.RemoveExported,

        // Only old logs have it.
        OperationKind.RouteDeadLetters,

        // A restore only moves what the nodes store already, and the limits of a publish apply to it.
        OperationKind.RestoreTrash, OperationKind.EraseTrash,

        // Only the start of a node sends it.
        OperationKind.RecordImport,

        // It stores nothing.
        OperationKind.ReportLostResults,

        // A copy stores no body, and only a subscription makes copies.
        OperationKind.CopyRetained, OperationKind.ScanRetained,

        // Only a node or an administrator sends them.
        OperationKind.OpenRun, OperationKind.EndRun, OperationKind.AdvanceTime, OperationKind.SkipIds,
        OperationKind.ForwardDeadLetters, OperationKind.ChangeLimits, OperationKind.CreateVirtualHost,
        OperationKind.DeleteVirtualHost, OperationKind.ChangeVirtualHostLimits, OperationKind.SetUser, OperationKind.DeleteUser,
        OperationKind.SetPermission, OperationKind.DeletePermission, OperationKind.SetTopicPermission,
        OperationKind.DeleteTopicPermission, OperationKind.AddToken, OperationKind.DeleteToken, OperationKind.ImportMessages,
        OperationKind.LeaseMessages, OperationKind.ImportSession, OperationKind.RemoveSession,
    ];

    [Fact]
    public void Each_protocol_of_the_server_has_a_driver() =>
        Driver.All.SelectMany(driver => driver.Protocols).Distinct().ShouldBe(Protocol.All, ignoreOrder: true);

    [Fact]
    public void Each_driver_has_ways_for_each_rule() => Driver.All.ShouldAllBe(driver =>
        driver.Handshakes.Length > 0 && driver.Holds.Length > 0 && driver.Stores.Length > 0 && driver.Reads.Length > 0
        && driver.Bursts.Length > 0 && driver.Piles.Length > 0);

    [Fact]
    public async Task Each_way_to_store_succeeds_while_there_is_space_and_the_ways_cover_all_operations()
    {
        HashSet<OperationKind> covered = [];
        foreach (Driver driver in Driver.All)
        {
            await using Scene scene = await Scene.StartAsync();
            scene.Cluster.Node.Submitted.Clear();
            foreach ((int number, Store way) in driver.Stores.Index())
            {
                (await way.TryAsync(scene, number)).ShouldBeTrue($"{driver.Name}: {way.Name}");
            }

            covered.UnionWith(scene.Cluster.Node.Submitted);
        }

        Enum.GetValues<OperationKind>().Except(covered).Except(WithoutWay).ShouldBeEmpty();
    }
}
