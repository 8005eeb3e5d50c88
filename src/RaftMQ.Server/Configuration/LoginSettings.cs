namespace RaftMQ.Server.Configuration;

/// <summary>The keys of the configuration that concern logins.</summary>
internal static class LoginSettings
{
    public const string GuestKey = "security.guest";
    public const string AnonymousKey = "security.anonymous";
    public const string ExternalKey = "security.amqpExternal";

    private const string LoopbackUsersKey = "security.loopbackUsers";
    private const int MaxValue = 1_000_000;
    private const int MaxGroups = 100;

    public static IEnumerable<Setting> All { get; } =
    [
        new TextSetting(GuestKey, (c, v) => c with { Logins = c.Logins with { Guest = GuestOf(v) } }),
        new SwitchSetting(AnonymousKey, (c, v) => c with { Logins = c.Logins with { Anonymous = v } }),
        new TextSetting(LoopbackUsersKey, (c, v) => c with { Logins = WithLoopbackUsers(c.Logins, v) }),
        new SwitchSetting(ExternalKey, (c, v) => c with { Logins = c.Logins with { AmqpExternal = v } }),
        Limit("maxFailedLogins", a => a.MaxFailedLogins, (a, v) => a with { MaxFailedLogins = v }),
        Limit("maxFailedLoginsPerAddress", a => a.MaxFailedLoginsPerAddress, (a, v) => a with { MaxFailedLoginsPerAddress = v }),
        Limit("maxFailedLoginsPerUser", a => a.MaxFailedLoginsPerUser, (a, v) => a with { MaxFailedLoginsPerUser = v }),
        new TextSetting("oidc.issuer", (c, v) => c with { OpenId = c.OpenId with { Issuer = IssuerOf(v) } }),
        new TextSetting("oidc.audience", (c, v) => c with { OpenId = c.OpenId with { Audience = NotEmpty(v) } }),
        new TextSetting("oidc.userClaim", (c, v) => c with { OpenId = c.OpenId with { UserClaim = NotEmpty(v) } }),
        new TextSetting("oidc.groupClaim", (c, v) => c with { OpenId = c.OpenId with { GroupClaim = NotEmpty(v) } }),
        new TextSetting("oidc.groups", (c, v) => c with { OpenId = c.OpenId with { Groups = GroupsOf(v) } }),
        new TextSetting("oidc.clientId", (c, v) => c with { OpenId = c.OpenId with { ClientId = NotEmpty(v) } }),
        new TextSetting("oidc.scopes", (c, v) => c with { OpenId = c.OpenId with { Scopes = NotEmpty(v) } }),
    ];

    private static NumberSetting Limit(string name, Func<AccessOptions, long> get, Func<AccessOptions, int, AccessOptions> put) =>
        new("security." + name, 1, MaxValue, c => get(c.Access), (c, v) => c with { Access = put(c.Access, (int)v) });

    private static LoginChoices WithLoopbackUsers(LoginChoices logins, string text) => text == Settings.Off
        ? logins with { LoopbackUsers = [], OpenGuestLine = LoopbackUsersKey }
        : logins with { LoopbackUsers = NotEmpty(text).Split(',', StringSplitOptions.TrimEntries), OpenGuestLine = null };

    private static GuestAccess GuestOf(string text) => text switch
    {
        "loopback" => GuestAccess.Loopback,
        "off" => GuestAccess.Off,
        "anywhere" => GuestAccess.Anywhere,
        "stored" => GuestAccess.Stored,
        _ => throw new FormatException($"\"{text}\" is not loopback, off, anywhere or stored"),
    };

    /// <summary>
    /// Checks the address of the issuer. It must use HTTPS unless it is a loopback address, because an attacker who can change
    /// the provider's keys in transit can log in.
    /// </summary>
    private static string IssuerOf(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && (url.Scheme == "https" || (url.Scheme == "http" && url.IsLoopback))
            ? text
            : throw new FormatException($"\"{text}\" is not an https:// address; "
                + "write the issuer exactly as in the claim iss of its tokens");

    private static UserOfGroup[] GroupsOf(string text)
    {
        UserOfGroup[] pairs = [.. text.Split(',').Select(PairOf)];
        if (pairs.Length > MaxGroups)
        {
            throw new FormatException($"it has {pairs.Length} pairs; at most {MaxGroups} are allowed");
        }

        return pairs.GroupBy(pair => pair.Group).FirstOrDefault(same => same.Count() > 1) is { } repeated
            ? throw new FormatException($"it names the group \"{repeated.Key}\" twice; map each group to only one user")
            : pairs;

        static UserOfGroup PairOf(string pair) =>
            pair.Split('=', StringSplitOptions.TrimEntries) is [{ Length: > 0 } group, { Length: > 0 } user] ? new(group, user)
            : throw new FormatException($"\"{pair}\" is not GROUP=USER; write for example mq-admins=admin,shop-team=shop");
    }

    private static string NotEmpty(string text) => text.Length > 0 ? text : throw new FormatException("it must not be empty");
}
