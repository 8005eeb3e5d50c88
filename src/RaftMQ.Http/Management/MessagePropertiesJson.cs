namespace RaftMQ.Http.Management;

/// <summary>The properties of a message with the names that RabbitMQ gives them.</summary>
internal static class MessagePropertiesJson
{
    /// <exception cref="ProblemException">A property has the wrong type or value.</exception>
    public static MessageProperties Read(ManagementFields fields)
    {
        FieldTable headers = fields.Table("headers");
        return new MessageProperties
        {
            ContentType = Text("content_type"),
            ContentEncoding = Text("content_encoding"),
            Headers = headers.IsEmpty ? null : headers,
            DeliveryMode = Small("delivery_mode"),
            Priority = Small("priority"),
            CorrelationId = Text("correlation_id"),
            ReplyTo = Text("reply_to"),
            Expiration = Text("expiration"),
            MessageId = Text("message_id"),
            TimestampSeconds = fields.Number("timestamp"),
            Type = Text("type"),
            UserId = Text("user_id"),
            AppId = Text("app_id"),
            ClusterId = Text("cluster_id"),
        };

        string? Text(string name) => fields.Text(name) is not { } text ? null
            : System.Text.Encoding.UTF8.GetByteCount(text) <= byte.MaxValue ? text
            : throw new ProblemException(
                Problem.Of(Reason.BadValue, $"{name} is too long", $"{byte.MaxValue} bytes are allowed"));

        byte? Small(string name) => fields.Number(name) switch
        {
            null => null,
            >= 0 and <= byte.MaxValue and var number => (byte)number,
            _ => throw new ProblemException(Problem.Of(Reason.BadValue, $"{name} is out of range", "use 0 to 255")),
        };
    }

    public static JsonObject Write(MessageProperties properties)
    {
        var json = new JsonObject();
        Add("content_type", properties.ContentType);
        Add("content_encoding", properties.ContentEncoding);
        Add("headers", properties.Headers is { } headers ? FieldJson.ToNode(headers) : null);
        Add("delivery_mode", (int?)properties.DeliveryMode);
        Add("priority", (int?)properties.Priority);
        Add("correlation_id", properties.CorrelationId);
        Add("reply_to", properties.ReplyTo);
        Add("expiration", properties.Expiration);
        Add("message_id", properties.MessageId);
        Add("timestamp", properties.TimestampSeconds);
        Add("type", properties.Type);
        Add("user_id", properties.UserId);
        Add("app_id", properties.AppId);
        Add("cluster_id", properties.ClusterId);
        return json;

        void Add(string name, JsonNode? value)
        {
            if (value is not null)
            {
                json[name] = value;
            }
        }
    }
}
