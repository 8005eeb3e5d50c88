using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Faults;

/// <summary>The nodes that a change adds and removes.</summary>
internal static class ChangedNodes
{
    extension(ClusterChange change)
    {
        /// <summary>The node that the change adds, or null.</summary>
        public NodeId? AddedNode => change switch
        {
            MemberAddition addition => addition.Newcomer.Node,
            MemberReplacement replacement => replacement.Newcomer.Node,
            _ => null,
        };

        /// <summary>The node that the change removes, or null.</summary>
        public NodeId? RemovedNode => change switch
        {
            MemberRemoval removal => removal.Node,
            MemberReplacement replacement => replacement.Leaves,
            StandbyPromotion promotion => promotion.Leaves,
            _ => null,
        };
    }
}
