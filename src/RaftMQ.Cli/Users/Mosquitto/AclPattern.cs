using RaftMQ.Queues.Users;

namespace RaftMQ.Cli.Users.Mosquitto;

[Flags]
internal enum AclAccess
{
    Deny = 0,
    Read = 1,
    Write = 2,
    ReadWrite = Read | Write,
}

/// <summary>A line of an <c>acl_file</c> that begins with <c>topic</c> or <c>pattern</c>.</summary>
/// <param name="Filter">A valid topic filter.</param>
/// <param name="IsPattern">Whether the rule applies to all users, with <c>%u</c> and <c>%c</c> in its filter.</param>
internal sealed record AclRule(int Line, AclAccess Access, string Filter, bool IsPattern);

/// <summary>Translates the rules of one user to the regular expression of a topic permission.</summary>
internal static class AclPattern
{
    /// <summary>
    /// For an AMQP binding, the pattern is matched against the binding key. Without this guard, the key <c>a.#</c> would pass as
    /// a topic of the filter <c>a/+</c>, and the key <c>*</c> would pass a rule that denies <c>secret</c>.
    /// </summary>
    private const string NoWildcardLevel = @"(?!(.*\.)?[*#](\.|$))";

    /// <summary>
    /// The pattern for reading or for writing; empty if nothing is permitted. Mosquitto obeys the first rule that matches, in
    /// this order: the user's denials, the user's grants, the denials among the patterns, the grants among the patterns.
    /// </summary>
    public static string Of(string user, IReadOnlyList<AclRule> rules, AclAccess access)
    {
        // Mosquitto applies no pattern to a user whose name has a wildcard.
        AclRule[] applying =
        [
            .. rules.Where(rule => rule.Access == AclAccess.Deny || rule.Access.HasFlag(access))
                .Where(rule => !rule.IsPattern || !user.AsSpan().ContainsAny('+', '#')),
        ];
        List<string> grants = Topics(isPattern: false, isDenial: false);
        if (Topics(isPattern: true, isDenial: false) is [_, ..] shared)
        {
            grants.Add(Except(Topics(isPattern: true, isDenial: true)) + AnyOf(shared));
        }

        bool needsGuard = access == AclAccess.Read
            && applying.Any(rule => rule.Access == AclAccess.Deny || rule.Filter == "#" || rule.Filter.Contains('+'));
        return grants.Count == 0 ? ""
            : $"^{(needsGuard ? NoWildcardLevel : "")}{Except(Topics(isPattern: false, isDenial: true))}{AnyOf(grants)}";

        List<string> Topics(bool isPattern, bool isDenial) => Alternatives(
            applying.Where(rule => rule.IsPattern == isPattern && (rule.Access == AclAccess.Deny) == isDenial)
                .Select(rule => LevelsOf(rule, user)),
            depth: 0);
    }

    /// <summary>
    /// The levels of a filter, each as a regular expression or as a wildcard. The user's name is written out, except for
    /// <see cref="UserRules.DeviceDefaults"/>, whose patterns other users get.
    /// </summary>
    private static string[] LevelsOf(AclRule rule, string user)
    {
        string[] parts = rule.IsPattern ? rule.Filter.Split("%c") : [rule.Filter];
        string name = user == UserRules.DeviceDefaults ? TopicPattern.UserVariable : Escape(user);
        IEnumerable<string> texts =
            parts.Select(part => rule.IsPattern ? string.Join(name, part.Split("%u").Select(Escape)) : Escape(part));
        return string.Join(TopicPattern.ClientIdVariable, texts).Split('\n');
    }

    /// <summary>Turns a part of a filter into a regular expression for routing keys. A line break ends each level.</summary>
    private static string Escape(string text) => string.Concat(text.Select(each => each switch
    {
        '/' => "\n",
        '.' => "/",
        _ => @"\^$|?*()[]{}".Contains(each) ? $@"\{each}" : $"{each}",
    }));

    /// <summary>One alternative for each distinct level at a depth. So the text has a shared level only once.</summary>
    private static List<string> Alternatives(IEnumerable<string[]> filters, int depth)
    {
        // A wildcard in the first level does not match a topic that begins with $ [MQTT-4.7.2-1].
        string notSystem = depth == 0 ? @"(?!\$)" : "";
        return
        [
            .. filters.GroupBy(levels => levels[depth]).Select(group => group.Key switch
            {
                "#" => notSystem,
                "+" => $"{notSystem}[^.]*{After([.. group], depth + 1)}",
                var level => level + After([.. group], depth + 1),
            }),
        ];
    }

    /// <summary>What may follow the levels that some filters share.</summary>
    private static string After(string[][] filters, int depth)
    {
        string[][] longer = [.. filters.Where(levels => levels.Length > depth)];
        if (longer.Any(levels => levels[depth] == "#"))
        {
            return @"(\.|$)";
        }

        string more = longer.Length > 0 ? $@"\.{AnyOf(Alternatives(longer, depth))}" : "$";
        return longer.Length > 0 && longer.Length < filters.Length ? $"($|{more})" : more;
    }

    private static string AnyOf(List<string> alternatives) =>
        alternatives is [var only] ? only : $"({string.Join('|', alternatives)})";

    private static string Except(List<string> denied) => denied.Count == 0 ? "" : $"(?!{string.Join('|', denied)})";
}
