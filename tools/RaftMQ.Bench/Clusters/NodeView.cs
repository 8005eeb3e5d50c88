using System.Net.Sockets;
using System.Text.Json;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Clusters;

/// <summary>The status that a node reports about itself (GET /v1/node).</summary>
/// <param name="Port">The client port.</param>
/// <param name="Phase">The membership phase. The value is "member" when the node has become a voter.</param>
/// <param name="Role">"leader", "candidate" or "follower".</param>
/// <param name="LogSyncs">How often the node has synced its log.</param>
/// <param name="StateHash">The hash of the state machine. Nodes with the same applied index have the same hash.</param>
/// <param name="Messages">The number of waiting messages in all topics.</param>
internal sealed record NodeView(
    int Port,
    int Pid,
    string Phase,
    string Role,
    ulong Term,
    ulong CommitIndex,
    ulong AppliedIndex,
    long LogSyncs,
    string StateHash,
    long Messages)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public bool IsMember => Phase == "member";

    public bool Leads => Role == "leader";

    /// <summary>Requests the status of a node. Returns null if the node does not respond.</summary>
    public static NodeView? Ask(int port)
    {
        try
        {
            using var connection = new HttpConnection(port, Timeout);
            ParsedResponse response = connection.Exchange(HttpConnection.Request("GET", "/v1/node"));
            if (response.Status != 200)
            {
                return null;
            }

            using JsonDocument json = JsonDocument.Parse(response.Body);
            JsonElement node = json.RootElement;
            return new NodeView(
                port,
                node.GetProperty("pid").GetInt32(),
                node.GetProperty("phase").GetString() ?? "",
                node.GetProperty("role").GetString() ?? "",
                node.GetProperty("term").GetUInt64(),
                node.GetProperty("commitIndex").GetUInt64(),
                node.GetProperty("appliedIndex").GetUInt64(),
                node.GetProperty("logSyncs").GetInt64(),
                node.GetProperty("stateHash").ToString(),
                node.GetProperty("messages").GetInt64());
        }
        catch (Exception gone) when (gone is SocketException or IOException)
        {
            return null;
        }
    }
}
