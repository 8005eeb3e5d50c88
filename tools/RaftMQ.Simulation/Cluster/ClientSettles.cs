using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// Plans how a client settles received messages. Usually the client sends the settle request as its next request. A client may
/// also settle late, use a receipt twice, or never settle.
/// </summary>
internal sealed class ClientSettles(SimulatedCluster cluster, RandomSource random, bool usesKeys)
{
    private readonly List<(long AtUs, ClientRequest Request)> _planned = [];

    public static SettleOutcome DrawOutcome(RandomSource random) => random.Percent(60) ? SettleOutcome.Accept
        : random.OneOf(
            [SettleOutcome.Fail, SettleOutcome.Release, SettleOutcome.Nack, SettleOutcome.Extend, SettleOutcome.Reject,
                SettleOutcome.Discard]);

    /// <param name="mayHaveNotes">Whether the cluster version allows notes.</param>
    public static ClientRequest Settle(
        RandomSource random, SettleOutcome outcome, uint queue, Receipt[] receipts, bool mayHaveNotes = false)
    {
        ulong kind = receipts[0].Position % 4;
        bool hasNotes = mayHaveNotes && kind > 0 && MessageNotes.AreAllowedWith(outcome);
        var settle = new Settle(queue, outcome, ReceiptList.Of(receipts))
        {
            DelayMs = outcome == SettleOutcome.Extend ? random.Between(1, 2_000) : null,
            Notes = hasNotes ? FieldTable.Of([new($"x-{outcome}", new string('n', (int)kind * 150))]) : default,
        };
        return new ClientRequest(QueueRequest.Of(settle) with { MayLinger = outcome == SettleOutcome.Accept });
    }

    /// <summary>Returns a planned settle request that is due, or null.</summary>
    public ClientRequest? Next()
    {
        int due = _planned.FindIndex(planned => planned.AtUs <= cluster.Now);
        if (due < 0)
        {
            return null;
        }

        ClientRequest request = _planned[due].Request;
        _planned.RemoveAt(due);
        return request;
    }

    /// <summary>
    /// Plans the settle requests for messages that the client has received. A message from the topic is always accepted.
    /// </summary>
    /// <param name="messages">The received messages; not empty.</param>
    /// <param name="nowMs">The log time on the client's node.</param>
    public void Plan(in Receive receive, IReadOnlyList<ReceivedMessage> messages, long? nowMs)
    {
        bool mustAccept = receive.Queue == QueueName.Of(RequestMix.Topic) || cluster.Clients.Drain;
        Receipt[] receipts = [.. messages.Where(_ => mustAccept || random.Percent(90)).Select(message => message.Receipt)];
        if (receipts.Length == 0 || (!mustAccept && random.Percent(10)))
        {
            return;
        }

        foreach ((long waitMs, ClientRequest request) in Draw(mustAccept, receive.LeaseMs, messages[0].Delivery.Queue, receipts))
        {
            _planned.Add((cluster.Now + (waitMs * 1_000), request with { LeaseEndsMs = nowMs + receive.LeaseMs }));
        }
    }

    private (long WaitMs, ClientRequest Request)[] Draw(bool mustAccept, long leaseMs, uint queue, Receipt[] receipts)
    {
        long waitMs = random.Percent(20) ? leaseMs + random.Exponential(100) : 0;
        return mustAccept ? [(0, Of(SettleOutcome.Accept))] : random.Below(100) switch
        {
            < 25 => [(waitMs, cluster.Clients.Requests.Replace(random, usesKeys, queue, receipts))],

            // Simulates a client that releases the messages, and whose timer then still tries to extend the lease.
            < 30 => [(0, Of(SettleOutcome.Release)), (0, Of(SettleOutcome.Extend)), (0, Of(SettleOutcome.Accept))],

            // Simulates a node that returns the messages to the queue as never received (unseen). In fact the client has received
            // the messages, and accepts them later.
            < 38 => [(0, Of(SettleOutcome.Unseen)), (random.Between(50, 2_000), Of(SettleOutcome.Accept))],
            _ => [(waitMs, Of(DrawOutcome(random)))],
        };

        ClientRequest Of(SettleOutcome outcome) => Settle(random, outcome, queue, receipts);
    }
}
