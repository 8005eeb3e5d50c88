using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes a connection when the cluster has ended the run of its node. The exclusive queues of the
/// client and its messages from <c>basic.get</c> are gone then, and the client must learn that. The
/// replica treats this as a consumer that never gets a message.
/// </summary>
/// <param name="session">The connection.</param>
internal sealed class SessionWatch(ClientSession session) : IDeliveryTarget
{
    public uint Number => session.Number;

    public uint Session => session.Number;

    public void OnSubscribed()
    {
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content) =>
        throw new InvariantViolatedException("no consumer has the number of a session");

    public void OnEnded(SubscriptionEnd end) => session.Close(Refusals.Of(RequestOutcome.NoLeader));
}
