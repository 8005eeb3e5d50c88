using System.Text.Json;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;

namespace RaftMQ.Client;

/// <summary>Reads the overview from one node, and from the next one if that fails.</summary>
internal sealed class OverviewSource : IDisposable
{
    /// <summary>A node answers within a second, also if other nodes hang.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The first one is asked first.</summary>
    private readonly Queue<(Uri Url, ApiClient Api)> _nodes;

    /// <summary>Creates the source.</summary>
    /// <param name="urls">The client addresses of one or more nodes.</param>
    /// <param name="credentials">The login.</param>
    public OverviewSource(IEnumerable<Uri> urls, ClientCredentials credentials) =>
        _nodes = new(urls.Select(url => (url, new ApiClient(url, credentials, _ => { }) { Patience = TimeSpan.Zero })));

    /// <summary>Asks each node at most once.</summary>
    /// <exception cref="CommandFailedException">None answers, or one refuses the login.</exception>
    public async Task<Overview> ReadAsync(CancellationToken cancellation)
    {
        string problem = "";
        for (int asked = 0; asked < _nodes.Count; asked++)
        {
            ApiReply reply = await AskAsync(_nodes.Peek().Url, _nodes.Peek().Api, cancellation);
            if (reply.Kind is ReplyKind.Done or ReplyKind.Refused)
            {
                return Parse(reply.Required(), _nodes.Peek().Url);
            }

            problem = reply.Problem;
            _nodes.Enqueue(_nodes.Dequeue());
        }

        throw new CommandFailedException(ExitCode.ClusterRefused, problem);
    }

    public void Dispose()
    {
        foreach ((_, ApiClient api) in _nodes)
        {
            api.Dispose();
        }
    }

    private static async Task<ApiReply> AskAsync(Uri url, ApiClient api, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(AnswerTimeout);
        try
        {
            return await api.AskAsync(new ApiRequest(HttpMethod.Get, "overview"), limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            string problem = $"{url.Authority} does not answer within {AnswerTimeout.TotalSeconds} s; name more nodes with --url";
            return new ApiReply(ReplyKind.Unavailable, default, problem);
        }
    }

    private static Overview Parse(JsonElement answer, Uri url)
    {
        try
        {
            return answer.Deserialize(OverviewJson.Default.Overview)!;
        }
        catch (JsonException)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused, $"{url.Authority} has sent no overview; is it the client address of a node?");
        }
    }
}
