using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>A request of a client in these tests.</summary>
internal sealed class TestRequest(string name, byte[] encoded) : IBatchedRequest
{
    public string Name => name;

    public ReadOnlyMemory<byte> Encoded => encoded;

    public string User { get; init; } = "";

    public ClientLabel? Label => null;

    public RequestClient Client => default;

    public int ListCount => 0;

    public int AppliedCount { get; set; }

    public int SentCount { get; set; }

    public int Messages { get; init; } = 1;

    public bool HasEnded { get; set; }

    public bool IsSent { get; set; }

    public override string ToString() => name;
}
