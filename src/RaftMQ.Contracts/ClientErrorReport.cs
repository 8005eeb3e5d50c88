namespace RaftMQ.Contracts;

/// <summary>Client errors with the same virtual host, user, code and text. Refused logins also have one IP address.</summary>
/// <param name="Kind">What the node did: channel-closed, link-closed, session-closed, connection-closed, login-refused,
/// request-refused or publish-lost.</param>
/// <param name="Protocol">The protocol of the client: amqp (0-9-1), amqp10, mqtt or http.</param>
/// <param name="Text">The reason. At most 400 characters.</param>
/// <param name="Code">The code of AMQP 0-9-1 or MQTT, or the HTTP status. Missing if the client has got no code.</param>
/// <param name="User">Missing before the login, and if no user has the name that the client has sent.</param>
/// <param name="Vhost">Missing if the client is in no virtual host that it may use.</param>
/// <param name="Routine">Whether correct programs cause this error, for example with a passive declaration.</param>
/// <param name="Count">How often the error has happened.</param>
/// <param name="FirstMs">When it happened first, in milliseconds since 1970.</param>
/// <param name="LastMs">When it happened last, in milliseconds since 1970.</param>
/// <param name="Node">The node of the last client.</param>
/// <param name="Address">The address of the last client.</param>
/// <param name="ClientName">The name that the last client has given its connection.</param>
public sealed record ClientErrorReport(
    string Kind, string Protocol, string Text, int? Code = null, string? User = null, string? Vhost = null, bool Routine = false,
    long Count = 0, long FirstMs = 0, long LastMs = 0, uint Node = 0, string Address = "", string? ClientName = null)
{
    /// <summary>The node has sent <c>channel.close</c>.</summary>
    public const string ChannelClosed = "channel-closed";

    /// <summary>The node has refused or detached a link of AMQP 1.0.</summary>
    public const string LinkClosed = "link-closed";

    /// <summary>The node has ended a session of AMQP 1.0.</summary>
    public const string SessionClosed = "session-closed";

    /// <summary>The node has sent <c>connection.close</c>, or has closed the socket.</summary>
    public const string ConnectionClosed = "connection-closed";

    /// <summary>The credentials were wrong or missing.</summary>
    public const string LoginRefused = "login-refused";

    /// <summary>An HTTP client has logged in, but lacks a permission.</summary>
    public const string RequestRefused = "request-refused";

    /// <summary>A full queue has refused a message, and the protocol had no way to tell the publisher.</summary>
    public const string PublishLost = "publish-lost";

    /// <summary>The queue that the last client wanted to declare, to bind, to consume from or to publish to.</summary>
    public string? Queue { get; init; }

    /// <summary>True if the client was a consumer of that queue; otherwise missing.</summary>
    public bool? WasConsuming { get; init; }

    /// <summary>The error condition of AMQP 1.0, such as amqp:not-found. The text begins with it.</summary>
    public string? Condition { get; init; }

    /// <summary>Whether a login or a permission was missing. Only the node that has recorded the error knows that.</summary>
    [JsonIgnore]
    public bool IsAccessDenied { get; init; }

    /// <summary>The code and the text.</summary>
    public string FormatReason() => $"{FormatCode()} {Text}".TrimStart();

    /// <summary>The code as its protocol writes it, such as 406 in AMQP and 0x87 in MQTT. Null if there is no code.</summary>
    public string? FormatCode() => Code is not { } code ? null : Protocol == "mqtt" ? $"0x{code:X2}" : $"{code}";
}

/// <summary>The client errors of the last hour, on all nodes.</summary>
/// <param name="Errors">The groups, the latest first. Routine errors come last.</param>
/// <param name="Truncated">Whether a node has more than 100 matching groups. Search to find the others.</param>
/// <param name="Unreachable">The nodes that have not responded.</param>
public sealed record ClientErrorList(IReadOnlyList<ClientErrorReport> Errors, bool Truncated, IReadOnlyList<uint> Unreachable);
