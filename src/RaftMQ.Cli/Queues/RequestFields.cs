namespace RaftMQ.Cli.Queues;

/// <summary>
/// The fields of each kind of request. A new field needs only one line here. The help texts are short; <c>docs/reference</c> has
/// the details.
/// </summary>
internal static class RequestFields
{
    public const string QueueTypes = "classic|quorum|stream";

    public static Field[] QueueType() =>
    [
        Field.Text("type", "The type, which never changes. [default: the virtual host's default type]", QueueTypes),
        Field.Flag("stream", "Short for --type stream: messages stay after they are read."),
    ];

    /// <param name="showsDefaults">Whether the help shows the values of a new queue. A change has no defaults.</param>
    public static Field[] QueueSettings(bool showsDefaults = false) =>
    [
        .. SettingTable.Rows.Where(row => row.Setting != QueueSetting.DeadLetters)
            .Select(row => FieldOf(row, showsDefaults ? $"{row.Help} [default: {ShownSetting.DefaultOf(row)}]" : row.Help)),
        Field.Text(
            "deadLetterQueue", "The queue for messages that have failed too often, were rejected or have expired. "
            + "The three dead-letter options are one setting: those that you omit are cleared."
            + (showsDefaults ? " [default: none]" : ""), "QUEUE", mayBeNone: true),
        Field.Text("deadLetterExchange", "The exchange for these messages, instead of a queue.", "EXCHANGE", mayBeNone: true),
        Field.Text(
            "deadLetterRoutingKey", "Their routing key; name the exchange, too. Without it, they keep their own.", "KEY",
            mayBeNone: true),
    ];

    public static Field[] ExchangeSettings() =>
    [
        Field.Text("type", "How messages are routed.", "direct|fanout|topic|headers|consistent-hash|modulus-hash"),
        Field.Text("hashHeader", "For consistent-hash: hash this header instead of the routing key.", "NAME"),
        Field.Text("hashProperty", "For consistent-hash: hash this property.", "message_id|correlation_id|timestamp"),
        Field.Text("alternateExchange", "The exchange for messages that no binding matches.", "EXCHANGE"),
        Field.Flag("autoDelete", "Delete the exchange after its last binding."),
        Field.Flag("internal", "Accept messages from other exchanges only."),
        Field.Flag("delayed", "Hold messages with a delay, and route them when they are due."),
    ];

    /// <summary>The properties of a message, apart from its body and its headers.</summary>
    public static Field[] MessageProperties() =>
    [
        Field.Number("priority", "Messages with a higher priority are received first. [default: 0]"),
        Field.Number("delayMs", "Delay before delivery. [default: 0]"),
        Field.Number("timeToLiveMs", "Remove it after this time. [default: the queue's time to live]"),
        Field.Text("group", "Its group, in a queue with --max-per-group.", "NAME"),
        Field.Text("deduplicationId", "Store only one message with this id.", "ID"),
        Field.Text("contentType", "Its media type.", "TYPE"),
        Field.Text("messageId", "An id for the consumer.", "ID"),
        Field.Text("correlationId", "The id of the request that it replies to.", "ID"),
        Field.Text("replyTo", "The queue for a reply.", "QUEUE"),
        Field.Text("type", "Its kind, for the consumer.", "NAME"),
    ];

    public static void AddTo(this Field[] fields, Command command)
    {
        foreach (Field field in fields)
        {
            command.Add(field.Option);
        }
    }

    /// <summary>Returns a request object with the fields whose options are given on the command line.</summary>
    public static JsonObject Read(this Field[] fields, ParseResult arguments)
    {
        var request = new JsonObject();
        Array.ForEach(fields, field => field.AddTo(request, arguments));
        return request;
    }

    private static Field FieldOf(SettingRow row, string help) => row switch
    {
        { IsFlag: true } when SettingTable.Presets.Names(row.Setting) =>
            Field.Flag(row.Name, $"{help} To turn it off: {Field.OptionNameOf(row.Name)} false"),
        { IsFlag: true } => Field.Flag(row.Name, help),
        { Words.IsEmpty: true } => Field.Number(row.Name, help, row.Range.MayBeNull, row.IsLimit),
        _ => Field.Text(row.Name, help, string.Join('|', row.Words)),
    };
}
