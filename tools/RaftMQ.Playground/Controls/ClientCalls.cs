using RaftMQ.Consensus;
using RaftMQ.Playground.Playbacks;
using RaftMQ.Playground.Views;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Controls;

/// <summary>Carries requests from clients to nodes, and the replies back.</summary>
internal sealed class ClientCalls(SimulatedCluster cluster, Flights flights)
{
    private readonly List<ClientCall> _open = [];

    /// <summary>
    /// Returns the process that a client connects to. This is the leader, which keeps the picture simple. If there is no leader,
    /// any running member is used.
    /// </summary>
    public SimulatedProcess? Pick() => cluster.Nodes.Select(node => node.Process)
        .Where(process => process is { IsPaused: false, Replica.IsMember: true })
        .MaxBy(process => process!.Replica.Core is { Role: Role.Leader } core ? core.CurrentTerm.Value : 0);

    public void Send(ClientCall call)
    {
        var request = new PendingOperation(call.Request);
        request.Owner = () => Reply(call, request.Result);
        _open.Add(call);
        flights.Add(call.Client, $"{call.Process.Node.Id}", "request", call.Label, cluster.Now + ManualPlayback.DelayUs);
        cluster.At(cluster.Now + ManualPlayback.DelayUs, () =>
        {
            if (call.IsConnected)
            {
                call.Process.Post(new RequestInput(request));
            }
        });
    }

    /// <summary>Ends the calls that have timed out or whose process has ended.</summary>
    public void Update()
    {
        for (int i = _open.Count - 1; i >= 0; i--)
        {
            if (!_open[i].IsConnected || cluster.Now >= _open[i].GivesUpAt)
            {
                _open[i].Reply?.IsLost = true;
                End(_open[i], null);
            }
        }
    }

    private void Reply(ClientCall call, OperationResult result)
    {
        if (!_open.Contains(call))
        {
            return;
        }

        bool isReplied = result.Outcome == RequestOutcome.Replied;
        long arrival = cluster.Now + ManualPlayback.DelayUs;
        call.Reply = flights.Add(
            $"{call.Process.Node.Id}", call.Client, "reply", isReplied ? call.LabelOfReply(result) : "error", arrival);
        cluster.At(arrival, () => End(call, isReplied ? result : null));
    }

    private void End(ClientCall call, OperationResult? result)
    {
        if (_open.Remove(call))
        {
            call.OnEnded(result);
        }
    }
}
