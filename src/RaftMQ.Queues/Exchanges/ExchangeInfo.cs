namespace RaftMQ.Queues.Exchanges;

/// <summary>The state of an exchange at one moment.</summary>
/// <param name="Bindings">How many bindings have the exchange as their source.</param>
public sealed record ExchangeInfo(uint VirtualHost, Utf8Text Name, ExchangeSettings Settings, int Bindings)
{
    /// <summary>The name of the policy that applies to the exchange; null for none.</summary>
    public Utf8Text? Policy { get; init; }

    /// <summary>How many messages wait in the exchange.</summary>
    public long Messages { get; init; }
}
