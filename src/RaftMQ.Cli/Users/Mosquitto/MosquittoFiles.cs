using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Users;

namespace RaftMQ.Cli.Users.Mosquitto;

/// <summary>
/// Translates Mosquitto's <c>password_file</c> and <c>acl_file</c> to a definitions file. What cannot be translated gets a note
/// with its line, and is left out in a way that permits less, never more.
/// </summary>
/// <param name="host">The virtual host of the permissions.</param>
/// <param name="existing">The users of the cluster.</param>
internal sealed class MosquittoFiles(string host, IReadOnlyList<UserResponse> existing)
{
    private readonly OrderedDictionary<string, Account> _accounts = [];
    private readonly List<AclRule> _patterns = [];
    private string? _passwordFile;
    private string? _aclFile;

    /// <summary>
    /// The lines that cannot be translated. A line that Mosquitto would refuse, too, counts as invalid rather than unsupported,
    /// so it is never skipped.
    /// </summary>
    public List<ImportNote> Problems { get; } = [];

    public List<ImportNote> Warnings { get; } = [];

    public void ReadPasswords(string file, string[] lines)
    {
        _passwordFile = file;
        foreach ((int number, string line) in Numbered(lines))
        {
            string place = $"{file}:{number}";
            if (line.Split(':', 2, StringSplitOptions.TrimEntries) is not [[_, ..] name, var text])
            {
                Problems.Add(new(place, "", "the line is not of the form name:hash"));
            }
            else if (AccountOf(name, place) is { HasPasswordLine: true })
            {
                Problems.Add(new(place, "", $"\"{name}\" has a password in an earlier line; remove one line", Unsupported: true));
            }
            else
            {
                _accounts[name].HasPasswordLine = true;
                _accounts[name].Hash = MosquittoHash.OfPasswordFile(text);
                if (_accounts[name].Hash is null)
                {
                    Unsupported(
                        place,
                        $"the password of \"{name}\" is not a hash of the form $6$ or $7$ with at most "
                        + $"{MosquittoHash.MaxIterations} iterations; hash a clear password with mosquitto_passwd -U");
                }
            }
        }
    }

    public void ReadAcl(string file, string[] lines)
    {
        _aclFile = file;
        Account? current = null;
        foreach ((int number, string line) in Numbered(lines))
        {
            string place = $"{file}:{number}";
            switch (Words(line))
            {
                case ["user", var name]:
                    current = AccountOf(name, place);
                    break;
                case [("topic" or "pattern") and var kind, var rest]:
                    if (ReadRule(place, number, rest, isPattern: kind == "pattern") is not { } rule)
                    {
                        break;
                    }

                    if ((rule.IsPattern ? _patterns : current?.Rules) is { } rules)
                    {
                        rules.Add(rule);
                    }
                    else
                    {
                        Unsupported(place, "the rule is for clients without a name; give these clients a user");
                    }

                    break;
                default:
                    Problems.Add(new(place, "", "the line is not \"user NAME\", \"topic RULE\" or \"pattern RULE\""));
                    break;
            }
        }
    }

    /// <summary>Builds the definitions, and adds the remaining notes. Call this once, after reading the files.</summary>
    public JsonObject ToDefinitions()
    {
        Dictionary<string, UserResponse> inCluster = existing.ToDictionary(user => user.User);
        PermissionResponse permission = PermissionOptions.ForMqtt(host);
        if (_passwordFile is null)
        {
            // An acl_file limits all users, also those that it does not name. They come from an earlier import.
            foreach (UserResponse user in existing.Where(each => each is { Role: "none", Permissions.Count: > 0 }
                && each.Permissions.All(permission.Equals)))
            {
                AccountOf(user.User, _aclFile!);
            }
        }

        (JsonArray users, JsonArray permissions, JsonArray topics) = ([], [], []);
        foreach ((string name, Account account) in _accounts)
        {
            UserResponse? former = inCluster.GetValueOrDefault(name);
            if (WhyNotImported(name, former, permission) is { } why)
            {
                Unsupported(account.Place, why);
                continue;
            }

            if (account.Hash is not null || former is null)
            {
                users.Add((JsonNode)UserOf(name, account));
            }

            permissions.Add((JsonNode)new JsonObject
            {
                ["user"] = name,
                ["vhost"] = host,
                ["configure"] = permission.Configure,
                ["write"] = permission.Write,
                ["read"] = permission.Read,
            });
            if (_aclFile is not null)
            {
                topics.Add((JsonNode)TopicsOf(name, account));
            }
        }

        bool hasDefaults = inCluster.TryGetValue(UserRules.DeviceDefaults, out UserResponse? defaults);
        if (_aclFile is not null)
        {
            // The pattern lines also apply to the users that are added later.
            if (!hasDefaults)
            {
                users.Add((JsonNode)new JsonObject { ["name"] = UserRules.DeviceDefaults, ["tags"] = "" });
            }

            topics.Add((JsonNode)TopicsOf(UserRules.DeviceDefaults, new Account(_aclFile)));
        }
        else if (defaults?.TopicPermissions.Any(topic => topic.Vhost == host) != true)
        {
            Warnings.Add(new(_passwordFile!, "", "without --acl, new users may use all topics, as in Mosquitto"));
        }

        return new JsonObject { ["users"] = users, ["permissions"] = permissions, ["topic_permissions"] = topics };
    }

    /// <summary>The lines that are neither empty nor a comment, with their numbers from 1.</summary>
    private static IEnumerable<(int Number, string Line)> Numbered(string[] lines) =>
        lines.Select((line, index) => (Number: index + 1, Line: line.Trim())).Where(each => each.Line is [not '#', ..]);

    /// <summary>The first word, and the rest if there is any. A name or a topic may contain spaces.</summary>
    private static string[] Words(string text) => text.Split([' ', '\t'], 2, StringSplitOptions.TrimEntries);

    private static string? WhyNotImported(string name, UserResponse? former, PermissionResponse permission)
    {
        if (name.Contains(':'))
        {
            return $"\"{name}\" has a colon, and an MQTT client chooses a virtual host with the text before it; rename the user";
        }

        if (name == UserRules.DeviceDefaults)
        {
            return $"the user \"{name}\" stores the pattern lines for new users; rename the user in the file";
        }

        // Many password files have a user "admin". The import must not take the cluster from its administrator.
        if (name == User.Guest || (former is not null && (former.Role != "none" || former.Permissions.Any(p => p != permission))))
        {
            return $"the cluster has its own user \"{name}\", with other rights; rename one of the two users";
        }

        try
        {
            UserRules.RequireName(name);
            return null;
        }
        catch (ProblemException wrong)
        {
            return wrong.Message;
        }
    }

    private AclRule? ReadRule(string place, int number, string text, bool isPattern)
    {
        (AclAccess? access, string filter) = Words(text) switch
        {
            [var topic] => (AclAccess.ReadWrite, topic),
            ["read", var topic] => (AclAccess.Read, topic),
            ["write", var topic] => (AclAccess.Write, topic),
            ["readwrite", var topic] => (AclAccess.ReadWrite, topic),
            ["deny", var topic] => (AclAccess.Deny, topic),
            _ => ((AclAccess?)null, ""),
        };
        string[] levels = filter.Split('/');
        bool isFilter = !levels.SkipLast(1).Contains("#")
            && levels.All(level => level.Length == 1 || !level.AsSpan().ContainsAny('+', '#'));
        if (access is null || !isFilter)
        {
            Problems.Add(new(place, "", access is null ? "the access is not one of read, write, readwrite and deny"
                : "the topic is not valid: + and # must be whole levels, and # must be the last"));
            return null;
        }

        return new AclRule(number, access.Value, filter, isPattern);
    }

    private JsonObject UserOf(string name, Account account)
    {
        if (!account.HasPasswordLine)
        {
            Warnings.Add(new(account.Place, "", $"\"{name}\" has no password, so it needs a certificate or a token to log in"));
        }

        return new JsonObject { ["name"] = name, ["raftmq_password_hash"] = account.Hash?.Stored ?? "", ["tags"] = "" };
    }

    private JsonObject TopicsOf(string name, Account account)
    {
        AclRule[] rules = [.. account.Rules, .. _patterns];
        var topics = new JsonObject { ["user"] = name, ["vhost"] = host, ["exchange"] = $"{MqttTopics.Exchange}" };
        foreach ((string verb, AclAccess access) in (ReadOnlySpan<(string, AclAccess)>)
            [("write", AclAccess.Write), ("read", AclAccess.Read)])
        {
            string pattern = AclPattern.Of(name, rules, access);
            bool fits = Encoding.UTF8.GetByteCount(pattern) <= Permission.MaxPatternBytes
                && TopicPattern.Compile(pattern, out _) is not null;
            topics[verb] = fits ? pattern : "";
            if (!fits)
            {
                IEnumerable<int> lines = rules.Where(rule => rule.Access.HasFlag(access)).Select(rule => rule.Line).Order();
                Unsupported(
                    $"{_aclFile}:{string.Join(',', lines)}",
                    $"the rules are too many for one pattern of {Permission.MaxPatternBytes} bytes, so \"{name}\" could {verb} "
                    + "nothing; combine rules with wildcards");
            }
        }

        return topics;
    }

    private Account AccountOf(string name, string place) =>
        _accounts.TryGetValue(name, out Account? account) ? account : _accounts[name] = new Account(place);

    private void Unsupported(string place, string text) => Problems.Add(new(place, "", text, Unsupported: true));

    /// <param name="Place">The file and the line that first names the user.</param>
    private sealed record Account(string Place)
    {
        public bool HasPasswordLine { get; set; }

        public MosquittoHash? Hash { get; set; }

        public List<AclRule> Rules { get; } = [];
    }
}
