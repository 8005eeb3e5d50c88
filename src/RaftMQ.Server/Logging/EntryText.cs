using System.Text.Encodings.Web;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Publishes;

namespace RaftMQ.Server.Logging;

/// <summary>Describes log entries. Text from a log is untrusted, so it is escaped before it reaches a terminal.</summary>
internal static class EntryText
{
    private const int LongestText = 80;
    private const int MaxRequests = 3;

    public static string KindOf(EntryKind kind) => kind switch
    {
        EntryKind.Bootstrap => "bootstrap",
        EntryKind.NoOp => "no-op",
        EntryKind.Command => "command",
        EntryKind.Membership => "membership",
        _ => $"kind {(byte)kind}",
    };

    /// <summary>The kind of a request, for example <c>declare-queue</c>.</summary>
    public static string NameOf(OperationKind kind) => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString());

    /// <summary>
    /// Describes a request, for example <c>publish "orders" by user "alice"</c>. A request that a node itself has sent has no
    /// user.
    /// </summary>
    public static string Describe(in Request request, Utf8Text user)
    {
        string queue = request.ReadOperation().QueueText is { } name ? $" \"{Printable(name)}\"" : "";
        string exchange = request.ReadOperation() is Publish { Content.Exchange: { IsEmpty: false } target }
            ? $" to exchange \"{Printable(Encoding.UTF8.GetString(target.Span))}\""
            : "";
        string key = request.Key.IsEmpty ? "" : " with an idempotency key";
        string sender = user.IsEmpty ? "" : $" by user \"{Escaped(user.ToString())}\"";
        return NameOf(request.Kind) + queue + exchange + key + sender;
    }

    /// <summary>The log time, in UTC.</summary>
    public static string TimeOf(LogTime time) =>
        time.Milliseconds >= 0 && time.Milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(time.Milliseconds)
                .ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            : time.ToString();

    /// <summary>Describes an entry in a few words; empty for a no-op.</summary>
    public static string ContentOf(in LogEntry entry)
    {
        try
        {
            return entry.Kind switch
            {
                EntryKind.Bootstrap => FirstEntryOf(BootstrapEntry.Decode(entry.Payload)),
                EntryKind.Command => BatchOf(entry.Payload),
                EntryKind.Membership => MembersOf(Membership.Decode(entry.Payload.Span, out _)),
                _ => "",
            };
        }
        catch (FormatException wrong)
        {
            return $"cannot be read: {Printable(wrong.Message)}";
        }
    }

    /// <summary>
    /// Makes untrusted text safe for a terminal: cuts a long text, and escapes line breaks and other control characters.
    /// </summary>
    public static string Printable(string text) => Escaped(text.Length > LongestText ? text[..LongestText] + "…" : text);

    /// <summary>
    /// Escapes a text as in JSON. Cutting a text may leave half of a surrogate pair, which becomes a replacement character.
    /// </summary>
    private static string Escaped(string text) =>
        JsonEncodedText.Encode(Encoding.UTF8.GetBytes(text), JavaScriptEncoder.UnsafeRelaxedJsonEscaping).Value;

    private static string FirstEntryOf(BootstrapEntry bootstrap) =>
        $"cluster {bootstrap.Cluster} created by node {bootstrap.Creator.Node}; {MembersOf(bootstrap.Members)}";

    private static string MembersOf(Membership membership)
    {
        string version = membership.Version == 1 ? "" : $"cluster version {membership.Version}; ";
        return $"{version}members {string.Join(", ", membership.Members.Select(member => NameOf(member) + SuffrageOf(member)))}";
    }

    /// <summary>
    /// Returns the node id of a member, with its incarnation if that is known. A learner has no incarnation yet.
    /// </summary>
    private static string NameOf(Member member) => member.Incarnation == 0 ? member.Node.ToString() : member.Server.ToString();

    private static string SuffrageOf(Member member)
    {
        string replaces = member.Replaces == default ? "" : $" for {member.Replaces}";
        return member.Suffrage == Suffrage.Voter ? "" : $" ({StatusReports.KindOf(member)}{replaces})";
    }

    private static string BatchOf(ReadOnlyMemory<byte> payload)
    {
        if (!Batch.TryRead(payload, out Batch batch))
        {
            return "requests that this program does not know";
        }

        IEnumerable<string> texts = batch.WithUsers().Take(MaxRequests).Select(sent => Describe(sent.Request, sent.User));
        string run = batch.Run == 0 ? "" : $"batch {batch.Number} of run {batch.Run}: ";
        string more = batch.Count > MaxRequests ? $" and {batch.Count - MaxRequests} more" : "";
        return $"{run}{string.Join(", ", texts)}{more}";
    }
}
