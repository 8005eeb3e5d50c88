namespace RaftMQ.Broker.Security;

/// <summary>
/// Says who can log in on this node, and from where (src/RaftMQ.Broker/README.md#users). Every login asks
/// <see cref="ReachOf"/>, and so does the report of the start. The defaults admit only stored users from other machines, and
/// nobody without credentials. Each member that admits more comes from a line of the configuration.
/// </summary>
public sealed record AccessPolicy
{
    /// <summary>For the brokers of developers and tests, which listen only on this machine.</summary>
    public static AccessPolicy ForDevelopment { get; } = new() { AllowsAnonymous = true };

    /// <summary>Whether guest:guest is an administrator until a user of that name is stored.</summary>
    public bool HasBuiltInGuest { get; init; } = true;

    /// <summary>From where any user named guest may log in. Most definitions files have one with the known password.</summary>
    public Reach Guest { get; init; } = Reach.ThisMachine;

    /// <summary>Whether the node creates the guest as its first user, and a line opens that user to all addresses.</summary>
    public bool OpensFirstGuest { get; init; }

    /// <summary>The line that has opened the guest to other machines, for the report.</summary>
    public string? GuestOpenedBy { get; init; }

    /// <summary>Whether a client without credentials counts as guest:guest.</summary>
    public bool AllowsAnonymous { get; init; }

    /// <summary>The login of an MQTT client that sends neither a user name nor a certificate; null for none.</summary>
    public NetworkCredential? AnonymousDevice { get; init; }

    /// <summary>The users that may log in only from this machine.</summary>
    public IReadOnlyList<string> LoopbackUsers { get; init; } = [];

    /// <summary>From where a client may log in, if its credentials are right.</summary>
    /// <param name="user">Null for a client without credentials.</param>
    /// <param name="gotKnownPasswordLater">
    /// Whether the client shows guest:guest, and the guest has not had that password since the first start. An import causes
    /// this: it adds the guest, or replaces the password that somebody has chosen for it.
    /// </param>
    public Reach ReachOf(string? user, bool gotKnownPasswordLater = false)
    {
        if (user is null)
        {
            return AllowsAnonymous ? ReachOf(User.Guest, gotKnownPasswordLater) : Reach.Nowhere;
        }

        bool isOpen = user != User.Guest || (OpensFirstGuest && !gotKnownPasswordLater);
        Reach reach = isOpen ? Reach.Anywhere : Guest;
        return reach == Reach.Anywhere && LoopbackUsers.Contains(user) ? Reach.ThisMachine : reach;
    }
}

/// <summary>A set of addresses. Each value includes those before it.</summary>
public enum Reach
{
    Nowhere,

    ThisMachine,

    Anywhere,
}
