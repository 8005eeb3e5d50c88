namespace RaftMQ.Bench.Clusters;

/// <summary>How a broker is deployed.</summary>
/// <param name="Name">For the command line.</param>
/// <param name="Title">For tables and charts.</param>
internal sealed record SetUp(string Name, string Title, int NodeCount, string QueueType)
{
    public static readonly SetUp OneNode = new("one-node", "One node, classic queues", 1, "classic");
    public static readonly SetUp ThreeNodes = new("three-nodes", "Three nodes, quorum queues", 3, "quorum");

    public static readonly SetUp Zones =
        ThreeNodes with { Name = "zones", Title = "Three nodes, 2 ms apart", RoundTrip = TimeSpan.FromMilliseconds(2) };

    /// <summary>One node, because RaftMQ would also encrypt the links between its nodes, and RabbitMQ would not.</summary>
    public static readonly SetUp Tls = OneNode with { Name = "tls", Title = "One node with TLS", HasTls = true };

    public static readonly IReadOnlyList<SetUp> All = [OneNode, ThreeNodes, Zones, Tls];

    /// <summary>Between two nodes. The clients have no delay.</summary>
    public TimeSpan RoundTrip { get; init; }

    public bool HasTls { get; init; }
}
