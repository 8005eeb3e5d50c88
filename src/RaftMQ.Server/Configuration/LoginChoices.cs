namespace RaftMQ.Server.Configuration;

/// <summary>What the lines of a configuration say about logins. A member is null if no line names it.</summary>
internal sealed record LoginChoices
{
    public GuestAccess? Guest { get; init; }

    public bool? Anonymous { get; init; }

    public bool? AmqpExternal { get; init; }

    public NetworkCredential? AnonymousDevice { get; init; }

    public IReadOnlyList<string>? LoopbackUsers { get; init; }

    /// <summary>The line that opens each stored guest to other machines.</summary>
    public string? OpenGuestLine { get; init; }

    /// <summary>The line of the image that opens a guest only if this container creates it.</summary>
    public string? OpenFirstGuestLine { get; init; }

    public bool AllowsAnonymous => Anonymous ?? Guest == GuestAccess.Anywhere;

    /// <summary>Decides who can log in. Without a line, the guest stays local, and each client needs credentials.</summary>
    public AccessPolicy ToPolicy(ServeConfiguration node)
    {
        var policy = new AccessPolicy
        {
            AllowsAnonymous = AllowsAnonymous,
            AnonymousDevice = AnonymousDevice,
            LoopbackUsers = LoopbackUsers ?? [],
        };
        AccessPolicy open = policy with { Guest = Reach.Anywhere, GuestOpenedBy = LoginSettings.GuestKey };

        // With TLS the guest is off, because a proxy on the same machine would make every client a guest.
        return (Guest ?? (node.TlsFolder is null ? null : GuestAccess.Off)) switch
        {
            GuestAccess.Off => policy with { HasBuiltInGuest = false, Guest = Reach.Nowhere },
            GuestAccess.Loopback => policy,
            GuestAccess.Anywhere => open,
            GuestAccess.Stored => open with { HasBuiltInGuest = false },
            _ when !node.IsContainer && node.Access.FirstUser is null => policy,
            _ when OpenGuestLine is not null => open with { HasBuiltInGuest = false, GuestOpenedBy = OpenGuestLine },
            _ when OpenFirstGuestLine is not null && HasGuestAsFirstUser(node) =>
                policy with { HasBuiltInGuest = false, OpensFirstGuest = true, GuestOpenedBy = OpenFirstGuestLine },
            _ => policy with { HasBuiltInGuest = false },
        };
    }

    /// <summary>
    /// Definitions whose only user is the guest create the same user as a container without them. So their import opens nothing,
    /// and a local guest would leave that container without any login for its programs.
    /// </summary>
    private static bool HasGuestAsFirstUser(ServeConfiguration node) =>
        node.Access.FirstUser is { } first ? first.Name == User.Guest : node.Definitions.NamesOnlyGuest;
}

/// <summary>The values of <c>security.guest</c>.</summary>
internal enum GuestAccess
{
    Loopback,

    Off,

    Anywhere,

    /// <summary>There is no built-in guest. A stored guest is an ordinary user.</summary>
    Stored,
}
