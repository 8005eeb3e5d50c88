namespace RaftMQ.Replica.Requests;

/// <summary>Reserves memory for the messages that a receive request got.</summary>
public interface IBodyReservation
{
    /// <summary>
    /// Reserves memory, before the messages are read. If there is too little, the messages return to their queue.
    /// </summary>
    /// <param name="bytes">The size of all messages together.</param>
    /// <returns>The limit that prevents the reservation, or null.</returns>
    LimitReached? Reserve(long bytes);
}
