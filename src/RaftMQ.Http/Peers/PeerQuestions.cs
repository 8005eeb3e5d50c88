using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using RaftMQ.Broker;
using RaftMQ.Consensus;

namespace RaftMQ.Http.Peers;

/// <summary>
/// Lets every node answer for the whole cluster: it asks the others over the links between the
/// nodes. The node that asks has checked the rights of its client.
/// </summary>
/// <param name="service">This node.</param>
public sealed class PeerQuestions(HttpService service)
{
    /// <summary>A client that opens a connection or a channel waits this long for a node that hangs.</summary>
    private static readonly TimeSpan _countTimeout = TimeSpan.FromMilliseconds(500);

    private readonly NodeConnections _connections = new(service);
    private Ask _ask = (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(null);

    /// <inheritdoc cref="Node.PeerInquiries.AskAsync"/>
    public delegate Task<ReadOnlyMemory<byte>?> Ask(NodeId node, ReadOnlyMemory<byte> question, TimeSpan timeout);

    /// <summary>The node has started, and can ask others.</summary>
    public void Connect(Ask ask) => (_ask, service.Clients.Counts.AskOtherNodes) = (ask, CountOnOthersAsync);

    /// <summary>Answers another node.</summary>
    public async Task<byte[]> AnswerAsync(ReadOnlyMemory<byte> question)
    {
        PeerAnswer answer = Read(question, PeerJson.Default.PeerQuestion) is { } read ? await AnswerAsync(read) : PeerAnswer.None;
        return JsonSerializer.SerializeToUtf8Bytes(answer, PeerJson.Default.PeerAnswer);
    }

    /// <summary>Asks a node, which may be this one.</summary>
    internal async Task<PeerAnswer> AskAsync(NodeId node, PeerQuestion question, TimeSpan timeout)
    {
        if (node == service.Options.Node)
        {
            return await AnswerAsync(question);
        }

        byte[] text = JsonSerializer.SerializeToUtf8Bytes(question, PeerJson.Default.PeerQuestion);
        return await _ask(node, text, timeout) is { } answer
            ? Read(answer, PeerJson.Default.PeerAnswer) ?? PeerAnswer.None
            : new PeerAnswer { IsUnasked = true };
    }

    /// <summary>Asks this node and all members at once. The answers are ordered by node.</summary>
    internal Task<(uint Node, PeerAnswer Answer)[]> AskAllAsync(PeerQuestion question, TimeSpan timeout) => Task.WhenAll(
        (service.Queues.Status.Membership?.Members ?? []).Select(member => member.Node.Value)
            .Append(service.Options.Node.Value).Distinct().Order()
            .Select(async node => (node, await AskAsync(new NodeId(node), question, timeout))));

    private async Task<ClientUse> CountOnOthersAsync(ClientKey key) =>
        (await AskAllAsync(new PeerQuestion { Count = key }, _countTimeout))
            .Where(each => each.Node != service.Options.Node.Value)
            .Aggregate(default(ClientUse), (sum, each) => sum.Plus(each.Answer.Count ?? default));

    private async Task<PeerAnswer> AnswerAsync(PeerQuestion question) => question switch
    {
        { Facts: true } => new PeerAnswer { Facts = NodeFacts.Of(service) },
        { Connections: { } search } => new PeerAnswer { Connections = await _connections.FindAsync(search) },
        { Count: { User: not null } key } => new PeerAnswer { Count = service.Clients.Counts.OnThisNode(key) },
        { Close: { } close } => new PeerAnswer { Closed = _connections.Close(close) },
        { Change: { } forwarded } when forwarded.ToChange() is { } change =>
            new PeerAnswer { Change = ChangeVerdict.Of(await service.Queues.ChangeAsync(change, CancellationToken.None)) },
        _ => PeerAnswer.None,
    };

    private static T? Read<T>(ReadOnlyMemory<byte> text, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return text.IsEmpty ? null : JsonSerializer.Deserialize(text.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
