using System.Text.Json;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// The file <c>dev.json</c> with the plan of a <c>dev</c> cluster, and the configuration of each
/// node. A command changes the plan by replacing the file, and the supervisor follows it.
/// </summary>
internal static class DevPlanFile
{
    /// <summary>Reads a plan; null if there is none.</summary>
    /// <exception cref="CommandFailedException">The file is invalid.</exception>
    public static DevPlan? Read(string path)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(File.ReadAllBytes(path));
            var plan = new DevPlan(
                json.RootElement.GetProperty("clientPort").GetInt32(),
                [.. json.RootElement.GetProperty("nodes").EnumerateArray().Select(node => new DevNode(
                    node.GetProperty("node").GetInt32(), node.GetProperty("peerPort").GetInt32(),
                        node.GetProperty("joins").GetBoolean())
                {
                    AmqpPort = PortOf(node, "amqpPort"),
                    ManagementPort = PortOf(node, "managementPort"),
                })]);
            return Validate(plan) is { } problem ? throw new JsonException(problem) : plan;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (Exception wrong) when (
            wrong is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{path} is not what `raftmq dev` wrote: {wrong.Message}; restore it, or start a new cluster in another folder "
                + "(--data)");
        }
    }

    public static void Write(string path, DevPlan plan) => WriteJson(path, json =>
    {
        json.WriteNumber("clientPort", plan.FirstClientPort);
        json.WriteStartArray("nodes");
        foreach (DevNode node in plan.Nodes)
        {
            json.WriteStartObject();
            json.WriteNumber("node", node.Number);
            json.WriteNumber("peerPort", node.PeerPort);
            json.WriteNumber("amqpPort", node.AmqpPort);
            json.WriteNumber("managementPort", node.ManagementPort);
            json.WriteBoolean("joins", node.Joins);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    /// <summary>Writes the configuration of a node.</summary>
    public static void WriteConfiguration(string path, string dataFolder, DevNode self, DevPlan plan) => WriteJson(path, json =>
    {
        json.WriteNumber("nodeId", self.Number);
        json.WriteString("dataFolder", dataFolder);
        json.WriteString("amqpListen", self.AmqpAddress);
        json.WriteString("managementListen", self.ManagementAddress);
        if (self.Joins && plan.Nodes.FirstOrDefault(node => node != self) is { } other)
        {
            json.WriteString("join", plan.ClientUrl(other.Number).ToString());
        }

        json.WriteStartArray("members");
        foreach (DevNode member in plan.Nodes)
        {
            json.WriteStartObject();
            json.WriteNumber("node", member.Number);
            json.WriteString("client", plan.ClientAddress(member.Number));
            json.WriteString("peer", member.PeerAddress);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    private static int PortOf(JsonElement node, string name) =>
        node.TryGetProperty(name, out JsonElement port) ? port.GetInt32() : 0;

    private static string? Validate(DevPlan plan)
    {
        int[] numbers = [.. plan.Nodes.Select(node => node.Number)];
        bool areNumbers = numbers.Length >= 1 && numbers[0] >= 1
            && numbers.Zip(numbers.Skip(1)).All(pair => pair.First < pair.Second);
        bool arePorts = plan.FirstClientPort >= 1 && areNumbers && plan.FirstClientPort <= DevPlan.LargestPort - numbers[^1] + 1
            && plan.Nodes.All(node => node.PeerPort is >= 1 and <= DevPlan.LargestPort);
        return arePorts ? null : "its nodes are not numbers in ascending order with a port each";
    }

    private static void WriteJson(string path, Action<Utf8JsonWriter> write)
    {
        // Written under another name first, so that the file is always complete.
        string temporary = path + ".tmp";
        using (FileStream file = File.Create(temporary))
        {
            using var json = new Utf8JsonWriter(file, new JsonWriterOptions { Indented = true });
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        File.Move(temporary, path, overwrite: true);
    }
}
