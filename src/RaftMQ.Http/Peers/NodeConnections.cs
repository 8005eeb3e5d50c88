using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Requests;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Peers;

/// <summary>Lists and closes the AMQP connections of this node.</summary>
/// <param name="service">The node.</param>
internal sealed class NodeConnections(HttpService service)
{
    /// <summary>The most connections in one answer.</summary>
    public const int MaxListed = 1_000;

    // Clients choose these, and an answer must fit into one message between nodes.
    private const int MaxChannels = 100;
    private const int MaxCharacters = 200;

    private readonly LocalReads _reads = new(service.Queues, TimeSpan.FromSeconds(1.5));

    private uint Node => service.Options.Node.Value;

    /// <returns>Null if the node cannot read its consumers now.</returns>
    public async Task<ConnectionPage?> FindAsync(ConnectionSearch search)
    {
        IListedClient[] found = [.. service.Clients.All.Where(client => search.Text.Length == 0 || Matches(client, search.Text))];
        IListedClient[] page = [.. found.Take(Math.Min(search.Limit, MaxListed))];
        ReadResult<(int, int)[]>? read =
            await _reads.ReadAsync<(int, int)[]>(queues => [.. page.Select(client => UseOf(client, queues))]);
        return read?.Value is { } uses ? new ConnectionPage([.. page.Zip(uses, Describe)], found.Length) : null;
    }

    /// <returns>False if there is no such connection or channel.</returns>
    public bool Close(ConnectionClose close)
    {
        IListedClient? client = service.Clients.All.FirstOrDefault(each => IdOf(each) == close.Id || SessionOf(each) == close.Id);
        if (close.Channel is { } channel)
        {
            return client?.CloseChannel(channel, close.Reason) ?? false;
        }

        client?.Close(close.Reason);
        return client is not null;
    }

    /// <summary>With the time, because the next process counts its sessions from 1 again.</summary>
    private string IdOf(IListedClient client) => $"{SessionOf(client)}-{client.ConnectedAt.ToUnixTimeMilliseconds()}";

    private string SessionOf(IListedClient client) => $"{Node}-{client.Session}";

    private bool Matches(IListedClient client, string text)
    {
        string?[] fields =
        [
            IdOf(client), client.Name, client.Caller.Login.User, client.VirtualHost.Name.ToString(),
            TextOf(FieldJson.ToNode(client.Properties)["connection_name"]),
        ];
        return fields.Any(each => each?.Contains(text, StringComparison.Ordinal) == true);
    }

    private (int Consumers, int Held) UseOf(IListedClient client, QueueEngine queues)
    {
        ConsumerInfo[] consumers = [.. queues.ConsumersOfSession(Holder.Of(queues.LastRunOf(Node)?.Number ?? 0, client.Session))];
        return (consumers.Count(consumer => consumer.IsSubscribed), consumers.Sum(consumer => consumer.Held));
    }

    private ConnectionReport Describe(IListedClient client, (int Consumers, int Held) use)
    {
        JsonObject properties = FieldJson.ToNode(client.Properties);
        IReadOnlyList<int> channels = client.Channels;
        return new ConnectionReport(
            IdOf(client), SessionOf(client), Node, client.Name, TextOf(properties["connection_name"]),
            TextOf(properties["product"]), client.Caller.Login.User, client.VirtualHost.Name.ToString(), client.IsEncrypted,
            client.ConnectedAt.ToUnixTimeMilliseconds(), channels.Count, [.. channels.Take(MaxChannels)], use.Consumers,
            use.Held, client.PublishesWithoutConfirms);
    }

    private static string? TextOf(JsonNode? value) => value is JsonValue some && some.TryGetValue(out string? text)
        ? string.Concat(text.EnumerateRunes().Take(MaxCharacters)) : null;
}
