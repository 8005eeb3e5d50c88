using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Migration.Exports;

/// <summary>An MQTT session as one of the two clusters has shown it.</summary>
internal sealed record RemoteSession(ExportedSessionResponse State, ExportedSession Exported)
{
    public const string Connected = "its client is still connected to the source; disconnect it, and repeat the command";

    /// <summary>The tolerance for comparing times, because the two clusters are read one after the other.</summary>
    private const int ToleranceMs = 1_000;

    public SessionPhase Phase => Enum.Parse<SessionPhase>(State.Phase, ignoreCase: true);

    public bool IsPersistent => Exported.ExpiryMs > 0;

    /// <summary>The bookmark that a complete copy of this session has.</summary>
    public string CopyBookmark => $"{Exported.Bookmark}";

    /// <summary>The bookmark of another session that gets only the messages of this session.</summary>
    public string MergeBookmark => $"{Exported.Bookmark}.merged";

    /// <summary>The names of the queues of the shared subscriptions.</summary>
    public IEnumerable<string> SharedQueues =>
        Exported.Filters.Where(filter => filter.IsShared).Select(filter => $"{filter.SharedQueue(virtualHost: 0)}");

    /// <summary>Why this session of the source must stay there; null if it can move.</summary>
    /// <param name="there">The session of the same client id at the target; null for none.</param>
    public string? WhyToStay(RemoteSession? there) => there switch
    {
        _ when Phase == SessionPhase.Connected => Connected,
        _ when Phase == SessionPhase.Importing => "its import from another cluster is not complete; finish that move first",
        _ when State.HasWill => "its will waits for its delay; repeat the command when the will is published",
        null or { Phase: SessionPhase.Importing } => null,
        _ when there.Exported.User != Exported.User => "at the target, another user has a session with this client id",
        { IsPersistent: false } =>
            "its session at the target ends with the connection; delete this queue, or repeat the command later",
        _ when there.State.Bookmark == CopyBookmark || there.State.Bookmark == MergeBookmark => null,
        _ when there.Phase == SessionPhase.Imported || there.State.OfflineMs > State.OfflineMs + ToleranceMs =>
            "the target has an older session of this client; delete one of the two queues, and repeat the command",
        _ => null,
    };

    /// <summary>
    /// The first subscription that gives a message to this session; null if there is none. A shared subscription counts, because
    /// it passes on the messages that another member may not read.
    /// </summary>
    public Utf8Text? FilterOf(in ExportedMessage message)
    {
        Utf8Text topic = MqttTopics.SwapSeparators(message.Origin?.RoutingKey ?? new(message.Content.RoutingKey));
        return Exported.Filters
            .Where(filter => MqttTopics.Matches(filter.TopicFilter.Bytes.Span, topic.Bytes.Span))
            .Select(filter => (Utf8Text?)filter.Text).FirstOrDefault();
    }

    /// <summary>Whether a message has QoS 2, and the client of this session may have got it already.</summary>
    public bool MayHaveSentOnce(in ExportedMessage message) => (ulong)message.Offset < Exported.FirstUnsent
        && MessageProperties.TryRead(message.Content.Properties, out MessageProperties properties)
        && properties.Headers is { } table
        && ((Field[])[.. table]).Any(header => $"{new Utf8Text(header.Name)}" == MqttHeaders.Qos);
}
