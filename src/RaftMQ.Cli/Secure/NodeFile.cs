using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Contracts;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Cli.Secure;

/// <summary>The file <c>node.json</c> of one node. Commands change only its keys <c>members</c> and <c>join</c>.</summary>
internal sealed record NodeFile(string Folder, string Text, ServeConfiguration Configuration)
{
    public const string Name = "node.json";

    private static readonly JsonDocumentOptions Input =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    private static readonly JsonSerializerOptions Output =
        new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Reads and checks the file in a folder; null if there is none.</summary>
    /// <exception cref="CommandFailedException">A node would refuse the file.</exception>
    public static NodeFile? Find(string folder)
    {
        string path = Path.Combine(folder, Name);
        try
        {
            return !File.Exists(path) ? null : new NodeFile(
                folder, File.ReadAllText(path),
                ServeConfigurationLoader.Load(path, new Dictionary<string, string>()).Configuration);
        }
        catch (ConfigurationException wrong)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{folder}: {wrong.Message}");
        }
    }

    /// <summary>Returns the text for a new node. Its paths are those of <c>raftmq install</c>.</summary>
    public static string TextOf(long id, IEnumerable<MemberAddresses> members, Uri? join) => WithMembers(
        $$"""{"nodeId": {{id}}, "dataFolder": "/var/lib/raftmq", "tls": {"folder": "tls"}, "amqpListen": "[::]:5671"}""",
        members, join);

    /// <summary>Returns the text with other members. Comments are kept only if nothing changes.</summary>
    public string TextWith(IReadOnlyList<MemberAddresses> members, Uri? join) =>
        members.SequenceEqual(Configuration.Members) && join == Configuration.Join ? Text : WithMembers(Text, members, join);

    private static string WithMembers(string text, IEnumerable<MemberAddresses> members, Uri? join)
    {
        JsonObject file = JsonNode.Parse(text, documentOptions: Input)!.AsObject();
        file[Settings.Members] = new JsonArray([.. members.Select(member =>
            new JsonObject { ["node"] = member.Id, ["client"] = $"{member.Client}", ["peer"] = $"{member.Peer}" })]);
        file.Remove("join");
        if (join is not null)
        {
            file["join"] = $"{join.Scheme}://{join.Host}:{join.Port}";
        }

        return file.ToJsonString(Output) + "\n";
    }
}
