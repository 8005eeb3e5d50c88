using RaftMQ.Queues.Patterns;

namespace RaftMQ.Broker.Security;

/// <param name="Use">Such as <c>read</c>, or <c>read of amq.topic</c> for a topic permission.</param>
/// <param name="Change">What the pattern does now, and what to do about it.</param>
public sealed record ChangedPattern(string User, uint VirtualHost, string Use, string Pattern, string Change)
{
    public string VirtualHostName { get; init; } = "";
}

/// <summary>Finds the stored permissions that mean something else than when .NET's regular expressions checked them.</summary>
public static class ChangedPatterns
{
    /// <summary>What .NET applies to characters, and RabbitMQ to bytes.</summary>
    private static readonly string[] OfCharacters = [@"\w", @"\d", @"\s", @"\b", @"\x", "(?i", "]{"];

    /// <summary>A dot or a negated class without a star or a plus. It matched a character, and now matches a byte.</summary>
    private static readonly NameRegex SingleCharacter =
        RegexParser.Compile(Utf8Text.Of(@"((?<![\\\[])\.|\[\^[^\]]+\])(?![*+\]])"), out _)!;

    /// <summary>Searches the accounts that a node knows now.</summary>
    public static IEnumerable<ChangedPattern> In(MessageBroker broker)
    {
        NodeStatus status = broker.Node.Status;
        bool isUpgrade = new ClusterFeatures(status.RecoveredVersion ?? status.ClusterVersion).Dialect != Dialect.RabbitMq;
        return In(status.Accounts, isUpgrade)
            .Select(each => each with { VirtualHostName = $"{status.VirtualHosts.Find(each.VirtualHost)?.Name}" });
    }

    /// <param name="isUpgrade">
    /// Whether the permissions were written for .NET. Otherwise only the refused patterns count, because the others mean what
    /// their authors expect.
    /// </param>
    internal static IEnumerable<ChangedPattern> In(Accounts accounts, bool isUpgrade)
    {
        // The devices of a fleet have equal patterns.
        Dictionary<(string Pattern, bool HasVariables), string?> changes = [];
        foreach ((string user, uint host, string use, string pattern, bool hasVariables) in PatternsOf(accounts))
        {
            if (!changes.TryGetValue((pattern, hasVariables), out string? change))
            {
                change = ChangeOf(pattern, hasVariables, isUpgrade);
                changes.Add((pattern, hasVariables), change);
            }

            if (change is not null)
            {
                yield return new ChangedPattern(user, host, use, pattern, change);
            }
        }
    }

    private static IEnumerable<(string User, uint Host, string Use, string Pattern, bool HasVariables)> PatternsOf(
        Accounts accounts)
    {
        foreach (Permission each in accounts.Permissions)
        {
            yield return (each.User, each.VirtualHost, "configure", each.Configure, false);
            yield return (each.User, each.VirtualHost, "write", each.Write, false);
            yield return (each.User, each.VirtualHost, "read", each.Read, false);
        }

        foreach (TopicPermission each in accounts.TopicPermissions)
        {
            yield return (each.User, each.VirtualHost, $"write of {each.Exchange}", each.Write, true);
            yield return (each.User, each.VirtualHost, $"read of {each.Exchange}", each.Read, true);
        }
    }

    private static string? ChangeOf(string pattern, bool hasVariables, bool isUpgrade)
    {
        if (UserRules.FaultOfPattern(pattern, hasVariables) is { } fault)
        {
            return $"permits nothing, because {fault}; set another pattern";
        }

        if (!isUpgrade)
        {
            return null;
        }

        if (pattern.Contains("[:", StringComparison.Ordinal) || HasSubtraction(pattern))
        {
            return "has brackets within brackets, which now mean what they mean in RabbitMQ; check whom it permits";
        }

        bool dependsOnEncoding = !Ascii.IsValid(pattern) || HasSingleCharacter(pattern)
            || Array.Exists(OfCharacters, part => pattern.Contains(part, StringComparison.OrdinalIgnoreCase));
        return dependsOnEncoding ? "now matches bytes, as in RabbitMQ; check it if you have names that are not ASCII" : null;
    }

    private static bool HasSingleCharacter(string pattern)
    {
        long steps = 0;
        return SingleCharacter.Matches(Encoding.UTF8.GetBytes(pattern), ref steps);
    }

    /// <summary>.NET reads <c>[a-z-[aeiou]]</c> as the letters without the vowels.</summary>
    private static bool HasSubtraction(string pattern) =>
        pattern.Split(']').Any(part => part.Contains('[', StringComparison.Ordinal)
            && part.LastIndexOf("-[", StringComparison.Ordinal) > part.IndexOf('[', StringComparison.Ordinal));
}
