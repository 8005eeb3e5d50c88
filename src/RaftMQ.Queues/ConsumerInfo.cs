namespace RaftMQ.Queues;

/// <summary>A consumer at one moment.</summary>
/// <param name="Id">Its id; see <see cref="Holder"/>.</param>
/// <param name="Session">The id of its session.</param>
/// <param name="IsSubscribed">False if it only holds messages, and gets no more.</param>
/// <param name="Held">How many messages it holds.</param>
/// <param name="Prefetch">How many it may hold; 0 if that has no limit.</param>
/// <param name="Priority">Consumers with a higher one are served first.</param>
/// <param name="IsExclusive">Whether its queue may have no other consumer.</param>
public readonly record struct ConsumerInfo(
    ulong Id, ulong Session, bool IsSubscribed, int Held, int Prefetch, long Priority, bool IsExclusive);
