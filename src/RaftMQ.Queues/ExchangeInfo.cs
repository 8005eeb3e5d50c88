namespace RaftMQ.Queues;

/// <summary>An exchange at one moment.</summary>
/// <param name="VirtualHost">The number of its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Settings">Its settings.</param>
/// <param name="Bindings">How many bindings lead from it.</param>
public sealed record ExchangeInfo(uint VirtualHost, Utf8Text Name, ExchangeSettings Settings, int Bindings)
{
    /// <summary>The name of the policy that holds for it; null for none.</summary>
    public Utf8Text? Policy { get; init; }
}
