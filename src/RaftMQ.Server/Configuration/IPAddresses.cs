namespace RaftMQ.Server.Configuration;

/// <summary>Reads IP addresses strictly. The framework alone would read <c>10.1</c> as <c>10.0.0.1</c>.</summary>
internal static class IPAddresses
{
    /// <summary>Reads an IPv6 address, or an IPv4 address with four decimal parts. Returns null for any other text.</summary>
    public static IPAddress? Parse(string text) => IPAddress.TryParse(text, out IPAddress? address)
        && (address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString() == text) ? address : null;

    /// <summary>Reads a list such as <c>10.0.0.5, 10.1.0.0/16</c>.</summary>
    /// <exception cref="FormatException">An item is neither an IP address nor a network.</exception>
    public static IPNetwork[] ParseNetworks(string text) =>
        [.. text.Split(',', StringSplitOptions.TrimEntries).Select(ParseNetwork)];

    private static IPNetwork ParseNetwork(string text) => text.Split('/') switch
    {
        [var single] when Parse(single) is { } address => new IPNetwork(address, 8 * address.GetAddressBytes().Length),
        [var first, _] when Parse(first) is not null && IPNetwork.TryParse(text, out IPNetwork network) => network,
        _ => throw new FormatException($"\"{text}\" is not an IP address or a network; write for example 10.0.0.5, 10.1.0.0/16"),
    };
}
