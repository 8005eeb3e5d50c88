using RaftMQ.Queues.Entries;
using RaftMQ.Queues.State;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// A 128-bit hash of the key and the operation of a request. The hash does not include the client. Equal requests have the same
/// identity, for example two receive requests for one queue.
/// </summary>
internal readonly record struct RequestIdentity(ulong First, ulong Second)
{
    public static RequestIdentity Of(in Request request) => new(Hash(request, 1), Hash(request, 2));

    /// <param name="encoded">A request as a client sends it.</param>
    public static Request Read(ReadOnlyMemory<byte> encoded)
    {
        bool isRequest = Request.TryRead(encoded, 0, 0, isChecked: false, out Request request);
        Consensus.Invariant.Require(isRequest, "clients send requests that can be read");
        return request;
    }

    /// <summary>Returns all requests of a request list. A request that is not a list is returned as the only element.</summary>
    public static IEnumerable<Request> ReadAll(QueueRequest request) =>
        request is PublishListRequest ? RequestList.Read(request.Encoded) : [Read(request.Encoded)];

    private static ulong Hash(in Request request, long seed) =>
        RecordHash.OfBytes((long)RecordHash.OfBytes(seed, request.Key.Span), request.OperationBytes);
}
