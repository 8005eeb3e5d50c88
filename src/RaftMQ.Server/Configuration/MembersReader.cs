namespace RaftMQ.Server.Configuration;

internal sealed record MembersSetting() : Setting(Settings.Members)
{
    public override ServeConfiguration Set(ServeConfiguration configuration, JsonElement value) =>
        configuration with { Members = MembersReader.Read(value) };

    public override ServeConfiguration Set(ServeConfiguration configuration, string text) =>
        configuration with { Members = MembersReader.Parse(text) };
}

/// <summary>
/// Reads the members. A file has <c>[{"node": 1, "client": "host:port", "peer": "host:port"}, …]</c>. A variable has
/// <c>1=host,2=host:port/host:port</c>.
/// </summary>
internal static class MembersReader
{
    private const string Syntax =
        "write ID=HOST for the ports 8080 and 7001, or ID=CLIENT/PEER, for example 1=node-a,2=10.0.0.2:8081/10.0.0.2:7002";

    /// <summary>The keys of a member, all required.</summary>
    public static readonly IReadOnlyList<string> Keys = ["node", "client", "peer"];

    /// <exception cref="ConfigurationException">The list is invalid. The message names the place.</exception>
    public static IReadOnlyList<MemberAddresses> Read(JsonElement list)
    {
        if (list.ValueKind != JsonValueKind.Array)
        {
            throw new ConfigurationException(Settings.Members, $"{JsonKind.Describe(list)} instead of a list of members");
        }

        if (list.GetArrayLength() is < 1 or > Membership.MaxVoters)
        {
            throw new ConfigurationException(Settings.Members, WrongCount(list.GetArrayLength()));
        }

        var members = new List<MemberAddresses>();
        foreach (JsonElement element in list.EnumerateArray())
        {
            members.Add(ReadMember(element, $"{Settings.Members}[{members.Count}]"));
        }

        return members;
    }

    /// <summary>Reads the form for a variable. Commas or white space separate the members.</summary>
    /// <exception cref="FormatException">The text is invalid.</exception>
    public static IReadOnlyList<MemberAddresses> Parse(string text)
    {
        string[] members = text.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        return members.Length is < 1 or > Membership.MaxVoters
            ? throw new FormatException($"{WrongCount(members.Length)}; {Syntax}")
            : Array.ConvertAll(members, ParseMember);
    }

    private static string WrongCount(int count) =>
        $"{count} members are listed; a cluster has 1 to {Membership.MaxVoters}, odd numbers advised";

    private static MemberAddresses ParseMember(string text)
    {
        if (text.Split('=') is not [var number, var addresses]
            || !uint.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) || id == 0)
        {
            throw new FormatException($"\"{text}\" does not begin with ID=, where ID is a node id of 1 or more; {Syntax}");
        }

        (string client, string peer) = addresses.Split('/') switch
        {
            [var first, var second] => (first, second),
            [var host] when host.Length > 0 && (!host.Contains(':') || host.EndsWith(']')) =>
                ($"{host}:{ListenerKind.Client.ExamplePort}", $"{host}:{ServeDefaults.PeerPort}"),
            _ => throw new FormatException($"\"{text}\" has neither a host alone nor two addresses; {Syntax}"),
        };
        try
        {
            return new MemberAddresses(id, Settings.ClientAddress(client), Settings.PeerAddress(peer));
        }
        catch (FormatException wrong)
        {
            throw new FormatException($"node {id}: {wrong.Message}", wrong);
        }
    }

    private static MemberAddresses ReadMember(JsonElement element, string place)
    {
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw new ConfigurationException(
                place, $"{JsonKind.Describe(element)} instead of a member, for example " +
                """{"node": 1, "client": "10.0.0.1:8080", "peer": "10.0.0.1:7001"}""");
        }

        ConfigurationKeys.Check(element, place, Keys);
        return new MemberAddresses(
            ReadId(element, place), ReadAddress(element, place, "client"), ReadAddress(element, place, "peer"));
    }

    private static long ReadId(JsonElement member, string place)
    {
        JsonElement id = Required(member, place, "node");
        return id.ValueKind == JsonValueKind.Number && id.TryGetUInt32(out uint number) && number >= 1
            ? number
            : throw new ConfigurationException(
                $"{place}.node", $"{id.GetRawText()} is not a whole number from 1 to {uint.MaxValue}");
    }

    private static HostPort ReadAddress(JsonElement member, string place, string key)
    {
        JsonElement address = Required(member, place, key);
        if (address.ValueKind != JsonValueKind.String)
        {
            throw new ConfigurationException($"{place}.{key}", $"{JsonKind.Describe(address)} instead of an address in quotes");
        }

        try
        {
            return key == "client" ? Settings.ClientAddress(address.GetString()!) : Settings.PeerAddress(address.GetString()!);
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException($"{place}.{key}", wrong.Message);
        }
    }

    private static JsonElement Required(JsonElement member, string place, string key) =>
        member.TryGetProperty(key, out JsonElement value)
            ? value
            : throw new ConfigurationException(place, $"the key \"{key}\" is missing; a member has node, client and peer");
}
