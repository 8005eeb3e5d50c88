using static RaftMQ.Client.ApiRequest;

namespace RaftMQ.Cli.Api;

// Reading streams, and the stored offsets of their readers.
internal sealed partial class CommandClient
{
    /// <summary>Reads messages of a stream. Neither the stream nor a stored offset changes.</summary>
    public Task<ApiReply<ReadStreamResponse>> ReadStreamAsync(
        string queue, ReadStreamRequest request, CancellationToken cancellation) =>
        SendAsync<ReadStreamResponse>(new(HttpMethod.Post, $"queues/{Segment(queue)}/read", ApiJson.Utf8(request)), cancellation);

    /// <summary>Reads all pages of the stored offsets of a stream.</summary>
    public Task<ApiReply<OffsetListResponse>> ListOffsetsAsync(string queue, CancellationToken cancellation) =>
        ListAsync<OffsetListResponse>($"queues/{Segment(queue)}/offsets", null, page => page.Next, cancellation, pageSize: 100);

    /// <summary>Stores the offset of the first message that a named reader still needs.</summary>
    public Task<ApiReply<EmptyResponse>> StoreOffsetAsync(
        string queue, string reader, StreamPosition position, CancellationToken cancellation)
    {
        var request = new StoreOffsetRequest { Offset = JsonValue.Create($"{position}") };
        return SendAsync<EmptyResponse>(new(HttpMethod.Put, OffsetPath(queue, reader), ApiJson.Utf8(request)), cancellation);
    }

    public Task<ApiReply<EmptyResponse>> DeleteOffsetAsync(string queue, string reader, CancellationToken cancellation) =>
        SendAsync<EmptyResponse>(new(HttpMethod.Delete, OffsetPath(queue, reader)), cancellation);

    private static string OffsetPath(string queue, string reader) => $"queues/{Segment(queue)}/offsets/{Segment(reader)}";
}
