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
            .Select(row => FieldOf(row, showsDefaults ? $"{row.Help} [default: {SettingFormatter.DefaultOf(row)}]" : row.Help)),
        Field.Text(
            "deadLetterQueue", "The queue for messages that have failed too often, were rejected or have expired. "
            + "The dead-letter queue, exchange and routing key are one setting: if you give one, those that you omit are cleared."
            + (showsDefaults ? " [default: none]" : ""), "QUEUE", mayBeNone: true),
        Field.Text(
            "deadLetterExchange", "The exchange for dead letters, instead of a dead-letter queue.", "EXCHANGE", mayBeNone: true),
        Field.Text(
            "deadLetterRoutingKey", "The routing key for dead letters. It needs --dead-letter-exchange. By default, "
            + "a dead letter keeps its routing key.", "KEY",
            mayBeNone: true),
    ];

    public static Field[] ExchangeSettings() =>
    [
        Field.Text("type", "How messages are routed.", "direct|fanout|topic|headers|consistent-hash|modulus-hash"),
        Field.Text("hashHeader", "For consistent-hash: hash this header instead of the routing key.", "NAME"),
        Field.Text("hashProperty", "For consistent-hash: hash this property.", "message_id|correlation_id|timestamp"),
        Field.Text("alternateExchange", "The exchange for messages that no binding matches.", "EXCHANGE"),
        Field.Flag("autoDelete", "Delete the exchange when its last binding is removed."),
        Field.Flag("internal", "Accept messages from other exchanges only."),
        Field.Flag("delayed", "Hold messages with a delay, and route them when they are due."),
    ];

    /// <summary>The properties of a message, apart from its body and its headers.</summary>
    public static Field[] MessageProperties() =>
    [
        Field.Number("priority", "Messages with a higher priority are received first. [default: 0]"),
        Field.Number("delayMs", "Delay before delivery. [default: 0]"),
        Field.Number("timeToLiveMs", "The message expires after this time. [default: the queue's time to live]"),
        Field.Text("group", "The messages of one group are received in order.", "NAME"),
        Field.Text("deduplicationId", "Store only one message with this id.", "ID"),
        Field.Text("replaceKey", "Replace your waiting messages with this key. `raftmq cancel` removes the message.", "KEY"),
        Field.Number("deliveryMode", "The delivery mode that AMQP consumers see, 1 or 2. Both are stored on disk."),
        Field.Text("contentType", "The media type of the body, such as application/json.", "TYPE"),
        Field.Text("contentEncoding", "How the body is encoded already, such as gzip.", "NAME"),
        Field.Text("messageId", "Your own id of the message. Consumers can read it.", "ID"),
        Field.Text("correlationId", "The id of the request that this message replies to.", "ID"),
        Field.Text("replyTo", "The queue for a reply.", "QUEUE"),
        Field.Text("type", "Your own name for the type of the message. Consumers can read it.", "NAME"),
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
