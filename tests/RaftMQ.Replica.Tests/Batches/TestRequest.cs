using RaftMQ.Replica.Batches;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>A request of a client in these tests.</summary>
internal sealed class TestRequest(string name, byte[] encoded) : IBatchedRequest
{
    public string Name => name;

    public ReadOnlyMemory<byte> Encoded => encoded;

    public string User { get; init; } = "";

    public int ListCount => 0;

    public int Messages { get; init; } = 1;

    public bool HasEnded { get; set; }

    public bool IsSent { get; set; }

    public override string ToString() => name;
}
