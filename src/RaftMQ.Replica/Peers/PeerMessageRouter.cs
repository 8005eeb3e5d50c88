namespace RaftMQ.Replica.Peers;

/// <summary>Checks each message from another node, and passes it to the part of the replica that handles it.</summary>
/// <param name="onOlderCopy">Is called if a message shows that the data folder is an older copy.</param>
internal sealed class PeerMessageRouter(
    ReplicaContext context, Bootstrap bootstrap, BatchIntake intake, StatusReports reports, VersionController version,
    UnroutableCounts unroutable, Action<OlderCopy> onOlderCopy)
{
    public void OnMessage(PeerMessageInput input)
    {
        (ClusterId cluster, PeerMessage message) = input;
        if (message is BootstrapMessage firstEntry)
        {
            OnBootstrapMessage(cluster, firstEntry);
            return;
        }

        bool sameCluster = cluster.IsSet && cluster == context.Identity.Cluster;
        bool isHistoryNotice = message is RaftPeerMessage { Message: HistoryNotice } && !context.Identity.Cluster.IsSet;
        if (!sameCluster && !isHistoryNotice)
        {
            // Drop the message. If the sender or the receiver has no cluster yet, the sender retries after that node has joined.
            return;
        }

        bootstrap.OnMessage(message.From);
        Dispatch(message, input.AreBatchesReadable);
    }

    private Handled Dispatch(PeerMessage message, bool areBatchesReadable) => message switch
    {
        RaftPeerMessage raft => Handled.By(OnRaftMessage, raft.Message, areBatchesReadable),
        BatchMessage batch => Handled.By(OnBatch, batch, areBatchesReadable),
        StatusReport report => Handled.By(reports.OnReport, report),
        UnroutableReport report => Handled.By(unroutable.OnReport, report),
        BootstrapMessage or PeerRpcMessage =>
            throw new InvariantViolatedException("a first entry and a call between nodes are handled earlier"),
    };

    private void OnBatch(BatchMessage batch, bool isReadable)
    {
        // The responses of this node may wait behind many batches.
        context.Core.OnBytesFrom(batch.From);
        context.InvalidMessages.OnDropped(batch.From.Node, intake.Receive(batch, isReadable));
    }

    private void OnRaftMessage(RaftMessage message, bool areBatchesReadable)
    {
        string? wrong = MessageRules.Broken(message, context.Options.Understands);
        if (wrong is null && message is AppendEntries append)
        {
            // Check the version first, because a later version may have requests that this program cannot read.
            if (version.Refuses(append))
            {
                return;
            }

            wrong = EntryRules.Broken(append.Entries.Span, context.Options.Understands, areBatchesReadable);
        }

        bool wasOlderCopy = context.Core.OlderCopy is not null;
        wrong ??= context.Core.Receive(message);
        if (!wasOlderCopy && context.Core.OlderCopy is { } evidence)
        {
            onOlderCopy(evidence);
        }
        else
        {
            context.InvalidMessages.OnDropped(message.From.Node, wrong);
        }
    }

    private void OnBootstrapMessage(ClusterId cluster, BootstrapMessage message)
    {
        // Check this before the version: an unsupported version is no problem if this node must not join the cluster anyway.
        if (!bootstrap.MayJoin(cluster, message.Entry))
        {
            return;
        }

        ClusterVersions understands = context.Options.Understands;
        if ((MessageRules.Broken(message.Entry, understands) ?? EntryRules.Broken([message.Entry], understands)) is { } rule)
        {
            context.InvalidMessages.OnDropped(message.From.Node, rule);
        }
        else if (!version.Refuses(message.From.Node, message.Entry))
        {
            bootstrap.Join(cluster, message.Entry);
        }
    }
}
