using System.Text.Json.Serialization;

namespace RaftMQ.Broker.Cluster;

/// <summary>
/// Remote procedure calls between the nodes (src/RaftMQ.Transport/README.md#peer-calls). A request is the name of a method, a
/// space, and JSON. A reply is JSON. The calling node checks the permissions of its client.
/// </summary>
internal sealed class PeerRpc(IQueueService queues, uint self)
{
    private readonly ConcurrentDictionary<string, Func<ReadOnlyMemory<byte>, Task<byte[]>>> _handlers = [];

    /// <summary>Sends a request to another node. See <see cref="PeerRpcChannel.AskAsync"/>.</summary>
    public Func<NodeId, ReadOnlyMemory<byte>, TimeSpan, Task<ReadOnlyMemory<byte>?>> Send { get; set; } =
        (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(null);

    /// <summary>This node and all members, ordered by id. Standbys are left out, so that no call waits for one.</summary>
    public IEnumerable<uint> Nodes => (queues.Status.Membership?.Members ?? []).Where(member => !member.IsStandby)
        .Select(member => member.Node.Value).Append(self).Distinct().Order();

    /// <param name="json">Knows both types. A new field needs a default value, because older nodes do not send it.</param>
    /// <param name="handle">Executes a request on this node. Returns null if the node cannot do that now.</param>
    public Method<TRequest, TReply> Define<TRequest, TReply>(
        string name, JsonSerializerContext json, Func<TRequest, Task<TReply?>> handle)
        where TRequest : class
        where TReply : class
    {
        var method = new Method<TRequest, TReply>(this, name, json, handle);
        _handlers[name] = method.RespondAsync;
        return method;
    }

    /// <summary>Replies to another node. A request that is invalid or unknown gets an empty reply.</summary>
    public Task<byte[]> RespondAsync(ReadOnlyMemory<byte> request) =>
        request.Span.IndexOf((byte)' ') is > 0 and var end
        && _handlers.TryGetValue(Encoding.UTF8.GetString(request.Span[..end]), out var handle)
            ? handle(request[(end + 1)..])
            : Task.FromResult<byte[]>([]);

    private bool IsSelf(uint node) => node == self;

    internal sealed class Method<TRequest, TReply>(
        PeerRpc peers, string name, JsonSerializerContext json, Func<TRequest, Task<TReply?>> handle)
        where TRequest : class
        where TReply : class
    {
        /// <summary>Calls the method on one node, which may be this node.</summary>
        public async Task<PeerReply<TReply>> CallAsync(uint node, TRequest request, TimeSpan timeout)
        {
            if (peers.IsSelf(node))
            {
                return new(node, await handle(request), WasSent: true);
            }

            byte[] encoded = [.. Encoding.UTF8.GetBytes($"{name} "), .. Encode(request)];
            ReadOnlyMemory<byte>? reply = await peers.Send(new NodeId(node), encoded, timeout);
            return new(node, Decode<TReply>(reply ?? default), WasSent: reply is not null);
        }

        /// <summary>Calls the method on this node and on all members in parallel. The replies are ordered by node id.</summary>
        public Task<PeerReply<TReply>[]> CallAllAsync(TRequest request, TimeSpan timeout) =>
            Task.WhenAll(peers.Nodes.Select(node => CallAsync(node, request, timeout)));

        internal async Task<byte[]> RespondAsync(ReadOnlyMemory<byte> encoded) =>
            Decode<TRequest>(encoded) is { } request && await handle(request) is { } reply ? Encode(reply) : [];

        private byte[] Encode<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, typeof(T), json);

        private T? Decode<T>(ReadOnlyMemory<byte> encoded)
            where T : class
        {
            try
            {
                return encoded.IsEmpty ? null : (T?)JsonSerializer.Deserialize(encoded.Span, typeof(T), json);
            }
            catch (JsonException)
            {
                return null;
            }
        }
    }
}

/// <param name="Value">Null if the node has not replied in time, or could not execute the request.</param>
/// <param name="WasSent">False if there is no link to the node. The request then had no effect.</param>
internal readonly record struct PeerReply<T>(uint Node, T? Value, bool WasSent)
    where T : class;

[JsonSerializable(typeof(ForwardedChange))]
[JsonSerializable(typeof(ChangeVerdict))]
[JsonSerializable(typeof(ConnectionClose))]
[JsonSerializable(typeof(CloseVerdict))]
[JsonSerializable(typeof(ReplyAddressRequest))]
[JsonSerializable(typeof(ReplyAddressReply))]
[JsonSerializable(typeof(CountRequest))]
[JsonSerializable(typeof(CountReply))]
[JsonSerializable(typeof(CompactionRequest))]
[JsonSerializable(typeof(CompactionReply))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class PeerJson : JsonSerializerContext;
