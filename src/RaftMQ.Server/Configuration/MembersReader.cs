using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Server.Configuration;

/// <summary>Reads the members: <c>[{"node": 1, "client": "host:port", "peer": "host:port"}, …]</c>.</summary>
internal static class MembersReader
{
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
            throw new ConfigurationException(
                Settings.Members,
                $"{list.GetArrayLength()} members are listed; a cluster has 1 to {Membership.MaxVoters}, odd numbers advised");
        }

        var members = new List<MemberAddresses>();
        foreach (JsonElement element in list.EnumerateArray())
        {
            members.Add(ReadMember(element, $"{Settings.Members}[{members.Count}]"));
        }

        return members;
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
