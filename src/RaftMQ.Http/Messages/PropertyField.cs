namespace RaftMQ.Http.Messages;

/// <summary>
/// A property of a message as a reader of <c>/v1</c> sees it. The content type and the headers have their own rules.
/// </summary>
/// <param name="Name">The field of <see cref="MessageResponse"/>.</param>
/// <param name="Header">The HTTP header of a raw message.</param>
/// <param name="ValueIn">Returns a string or a long; null if the property is not set.</param>
internal sealed record PropertyField(string Name, string Header, Func<MessageProperties, object?> ValueIn)
{
    public static readonly PropertyField[] All =
    [
        Of(nameof(MessageResponse.MessageId), properties => properties.MessageId),
        Of(nameof(MessageResponse.CorrelationId), properties => properties.CorrelationId),
        Of(nameof(MessageResponse.ReplyTo), properties => properties.ReplyTo),
        Of(nameof(MessageResponse.Type), properties => properties.Type),
        Of(nameof(MessageResponse.ContentEncoding), properties => properties.ContentEncoding),
        Of(nameof(MessageResponse.Priority), properties => (long?)properties.Priority),
        Of(nameof(MessageResponse.TimeToLiveMs), properties => NumberIn(properties.Expiration)),
        Of(nameof(MessageResponse.Timestamp), properties => properties.TimestampSeconds),
        Of(nameof(MessageResponse.DeliveryMode), properties => (long?)properties.DeliveryMode),
        Of(nameof(MessageResponse.UserId), properties => properties.UserId),
        Of(nameof(MessageResponse.AppId), properties => properties.AppId),
        Of(nameof(MessageResponse.ClusterId), properties => properties.ClusterId),
    ];

    /// <summary>For example, MessageId is the field <c>messageId</c> and the header <c>RaftMQ-Message-Id</c>.</summary>
    private static PropertyField Of(string member, Func<MessageProperties, object?> valueIn) => new(
        JsonNamingPolicy.CamelCase.ConvertName(member),
        "RaftMQ" + string.Concat(member.Select(letter => char.IsUpper(letter) ? $"-{letter}" : $"{letter}")),
        valueIn);

    private static long? NumberIn(string? text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? number : null;
}
