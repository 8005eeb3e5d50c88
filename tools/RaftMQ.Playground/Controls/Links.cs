using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Controls;

/// <summary>Cuts, slows and repairs the links between nodes.</summary>
internal sealed class Links(SimulatedCluster cluster, Journal journal)
{
    private const long SlowUs = 60_000;

    /// <param name="state">
    /// "ok", "slow", "cut" or "oneway". With "oneway", only the messages from <paramref name="from"/> to <paramref name="to"/>
    /// arrive.
    /// </param>
    public void Set(int from, int to, string state)
    {
        Change(from, to, state);
        journal.Add(NoteKind.Fault, state switch
        {
            "ok" => $"The link between nodes {from} and {to} works.",
            "oneway" => $"Node {from} reaches node {to}, but nothing comes back.",
            _ => $"The link between nodes {from} and {to} is {state}.",
        });
    }

    /// <summary>Cuts every link between the given nodes and the other nodes.</summary>
    public void Split(SimulatedNode[] side)
    {
        foreach (SimulatedNode inside in side)
        {
            foreach (SimulatedNode outside in cluster.Nodes.Except(side))
            {
                Change(inside.Id, outside.Id, "cut");
            }
        }

        string names = string.Join(" and ", side.Select(node => node.Id));
        journal.Add(NoteKind.Fault, side.Length == 1 ? $"Node {names} is cut off." : $"Nodes {names} are cut off.");
    }

    public void Heal()
    {
        for (int from = 1; from <= cluster.Nodes.Count; from++)
        {
            for (int to = 1; to < from; to++)
            {
                Change(from, to, "ok");
            }
        }

        journal.Add(NoteKind.Fault, "All links work again.");
    }

    private void Change(int from, int to, string state)
    {
        (Link there, Link back) = (cluster.Network[from, to], cluster.Network[to, from]);
        there.Cuts = state == "cut" ? 1 : 0;
        back.Cuts = state is "cut" or "oneway" ? 1 : 0;
        there.ExtraDelayUs = back.ExtraDelayUs = state == "slow" ? SlowUs : 0;
    }
}
