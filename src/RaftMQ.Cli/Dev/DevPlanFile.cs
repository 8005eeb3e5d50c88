using System.Text.Json.Serialization.Metadata;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// The file <c>dev.json</c> with the plan of a <c>dev</c> cluster, and the configuration of each node. A command changes the plan
/// by replacing the file, and the supervisor follows the new plan.
/// </summary>
internal static class DevPlanFile
{
    /// <summary>Reads a plan; null if there is none.</summary>
    /// <exception cref="CommandFailedException">The file is invalid.</exception>
    public static DevPlan? Read(string path)
    {
        try
        {
            DevPlan plan = JsonSerializer.Deserialize(TextFile.Read(path), DevJson.Default.DevPlan)
                ?? throw new JsonException("it has no plan");
            return Validate(plan) is { } problem ? throw new JsonException(problem) : plan;
        }
        catch (TextFileException missing) when (missing.IsMissing)
        {
            return null;
        }
        catch (Exception wrong) when (wrong is JsonException or TextFileException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{path} is not what `raftmq dev` wrote: {wrong.Message}; restore it, or start a new cluster in another folder "
                + "(--data)");
        }
    }

    public static void Write(string path, DevPlan plan) => Replace(path, plan, DevJson.Default.DevPlan);

    /// <summary>Writes the configuration file of a node.</summary>
    public static void WriteConfiguration(string path, string dataFolder, DevNode self, DevPlan plan)
    {
        DevNode? contact = self.Joins ? plan.Nodes.FirstOrDefault(node => node != self) : null;
        var configuration = new DevNodeFile(
            self.Id, dataFolder, self.AmqpAddress, self.ManagementAddress, self.MqttAddress, self.WebMqttAddress,
            contact is null ? null : plan.ClientUrl(contact.Id).ToString(),
            [.. plan.Nodes.Select(node => new DevMember(node.Id, plan.ClientAddress(node.Id), node.PeerAddress))]);
        Replace(path, configuration, DevJson.Default.DevNodeFile);
    }

    private static string? Validate(DevPlan plan)
    {
        int[] numbers = [.. plan.Nodes.Select(node => node?.Id ?? 0)];
        bool areNumbers = numbers.Length >= 1 && numbers[0] >= 1
            && numbers.Zip(numbers.Skip(1)).All(pair => pair.First < pair.Second);
        bool arePorts = plan.FirstClientPort >= 1 && areNumbers && plan.FirstClientPort <= DevPlan.LargestPort - numbers[^1] + 1
            && plan.Nodes.All(node => node.PeerPort is >= 1 and <= DevPlan.LargestPort);
        return arePorts ? null : "its nodes must have ascending ids, and each node needs a port";
    }

    /// <summary>
    /// Replaces a file atomically, by writing a temporary file and renaming it. A reader never sees a partial file.
    /// </summary>
    private static void Replace<T>(string path, T value, JsonTypeInfo<T> type)
    {
        string temporary = path + ".tmp";
        File.WriteAllBytes(temporary, JsonSerializer.SerializeToUtf8Bytes(value, type));
        File.Move(temporary, path, overwrite: true);
    }
}

/// <summary>
/// The configuration file of a <c>dev</c> node: the subset of the keys of <c>raftmq serve</c> that the node needs.
/// </summary>
internal sealed record DevNodeFile(
    int NodeId, string DataFolder, string AmqpListen, string ManagementListen, string MqttListen, string WebMqttListen,
    string? Join, DevMember[] Members)
{
    public DevSecurity Security { get; } = new(Guest: "loopback", Anonymous: true);
}

/// <summary>The supervisor and the examples in the manual send no credentials, even if variables name a first user.</summary>
internal sealed record DevSecurity(string Guest, bool Anonymous);

internal sealed record DevMember(int Node, string Client, string Peer);

[JsonSerializable(typeof(DevPlan))]
[JsonSerializable(typeof(DevNodeFile))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
internal sealed partial class DevJson : JsonSerializerContext;
