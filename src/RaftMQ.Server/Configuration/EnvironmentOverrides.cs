using System.Collections;

namespace RaftMQ.Server.Configuration;

/// <summary>Environment variables that start with <c>RAFTMQ_</c> and override keys of the file.</summary>
internal static partial class EnvironmentOverrides
{
    private const int MaxSuggestions = 3;

    /// <summary>The beginnings of names that are about access, although no setting has them.</summary>
    private static readonly string[] OtherGroups = ["SSL", "CERT", "AUTH", "GUEST", "ANONYMOUS", "LISTEN", "BIND"];

    public static IReadOnlyDictionary<string, string> OfProcess() =>
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .ToDictionary(entry => (string)entry.Key, entry => (string?)entry.Value ?? "");

    /// <param name="configuration">The configuration of the file.</param>
    /// <param name="warnings">Gets a warning for each variable with the prefix that resembles no setting.</param>
    /// <exception cref="ConfigurationException">A name or a value is wrong. The message starts with the name.</exception>
    public static ServeConfiguration Apply(
        ServeConfiguration configuration, IReadOnlyDictionary<string, string> environment, out IReadOnlyList<string> warnings)
    {
        var unknown = new List<string>();
        foreach ((string name, string value) in environment.OrderBy(variable => variable.Key, StringComparer.Ordinal))
        {
            if (Settings.All.FirstOrDefault(each => each.Variable == name) is { } setting)
            {
                configuration = Apply(configuration, setting, value);
            }
            else if (WithoutPrefix(name) is { } rest && !ClientVariables.All.Contains(name) && !IsOfService(name, value))
            {
                RequireUnlikeSettings(name, rest);
                unknown.Add($"the environment variable {name} is not a variable of RaftMQ");
            }
        }

        warnings = unknown;
        return configuration;
    }

    /// <summary>The rest of a name that begins with the prefix, or with a slip of it; null for other names.</summary>
    private static string? WithoutPrefix(string name)
    {
        int end = name.IndexOf('_', Math.Min(name.Length, "RAFTM".Length)) + 1;
        bool hasPrefix = name.StartsWith("RAF", StringComparison.OrdinalIgnoreCase)
            && Spelling.Closest(name[..end], [Setting.VariablePrefix]) is not null;
        return hasPrefix ? name[end..].ToUpperInvariant() : null;
    }

    /// <summary>Kubernetes and Docker's links set such variables for each service whose name begins with raftmq.</summary>
    private static bool IsOfService(string name, string value) =>
        ServiceVariable().IsMatch(name) || (name.EndsWith("_PORT", StringComparison.Ordinal) && value.Contains("://"));

    /// <summary>A node that ignores a mistyped setting may serve clear text, or keep its data outside its volume.</summary>
    private static void RequireUnlikeSettings(string name, string rest)
    {
        string[] known = [.. Settings.All.Select(each => each.Variable[Setting.VariablePrefix.Length..])];
        string[] sameGroup = Spelling.Closest(rest, known) is { } closest ? [closest]
            : Array.FindAll(known, each => rest.StartsWith(each.Split('_')[0], StringComparison.Ordinal));
        if (sameGroup.Length == 0 && !OtherGroups.Any(group => rest.StartsWith(group, StringComparison.Ordinal)))
        {
            return;
        }

        string advice = sameGroup.Length is 0 or > MaxSuggestions ? "correct or remove it (docs/reference/configuration.md)"
            : $"did you mean {Plural.List([.. sameGroup.Select(each => Setting.VariablePrefix + each)], "or")}?";
        throw new ConfigurationException(name, $"this is not a variable of RaftMQ; {advice}");
    }

    private static ServeConfiguration Apply(ServeConfiguration configuration, Setting setting, string value)
    {
        try
        {
            ServeConfiguration changed = setting.Set(configuration, value);
            return setting.Key == Settings.DataFolder ? changed with { DataFolder = Path.GetFullPath(changed.DataFolder) }
                : changed;
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException(setting.Variable, wrong.Message);
        }
    }

    [GeneratedRegex(@"_SERVICE_(HOST$|PORT)|_PORT_\d+_(TCP|UDP|SCTP)")]
    private static partial Regex ServiceVariable();
}
