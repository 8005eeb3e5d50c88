using System.Text.RegularExpressions;

namespace RaftMQ.Cli.Completion;

/// <summary>
/// <c>raftmq [suggest] LINE</c>: prints the words that can complete the last word of a command line. The placeholders of the help
/// decide what a value can be. The parser library has the same directive, but it also suggests aliases and words that merely
/// contain the typed text, and it offers options in place of a value.
/// </summary>
internal static partial class Suggestions
{
    /// <summary>The start of the directive. <c>[suggest:7]</c> names the position of the cursor.</summary>
    public const string Directive = "[suggest";

    /// <param name="line">The command line without the name of the program.</param>
    public static async Task PrintAsync(RootCommand root, string directive, string line)
    {
        if (int.TryParse(directive[Directive.Length..].Trim(':', ']'), NumberStyles.None, null, out int cursor))
        {
            line = line[..Math.Min(cursor, line.Length)];
        }

        // The added character makes an empty last word a word.
        string[] words = [.. Word().Matches(line + "$").Select(word => Quoting().Replace(word.Value, "$1"))];
        (string[] before, string typed, string start) = (words[..^1], words[^1][..^1], "");
        if (typed.StartsWith("--", StringComparison.Ordinal) && typed.Split('=', 2) is [var option, var value])
        {
            (before, typed, start) = ([.. before, option], value, $"{option}=");
        }

        IEnumerable<string> candidates = await CandidatesAsync(root, before is ["help", .. var rest] ? rest : before, typed);
        foreach (string word in candidates.Distinct().Order(StringComparer.Ordinal))
        {
            if (word.StartsWith(typed, StringComparison.Ordinal) && word.Length > 0)
            {
                await CommandConsole.Out.WriteLineAsync(start + word);
            }
        }
    }

    private static async Task<IEnumerable<string>> CandidatesAsync(RootCommand root, string[] before, string typed)
    {
        ParseResult parsed = CommandLine.Parse(root, before);
        Command command = parsed.CommandResult.Command;
        Option? last = command.Options.FirstOrDefault(each => each.Aliases.Prepend(each.Name).Contains(before.LastOrDefault()));
        if (last is not null && HelpText.ValueOf(last) is { } value)
        {
            return await ValuesAsync(value, CommandLine.Parse(root, before[..^1]));
        }

        if (typed.StartsWith('-'))
        {
            return command.Options.Where(each => !each.Hidden).Select(each => each.Name).Append("--help");
        }

        Argument? next = command.Arguments.FirstOrDefault(
            each => (parsed.GetResult(each)?.Tokens.Count ?? 0) < each.Arity.MaximumNumberOfValues);
        return next is not null ? await ValuesAsync(next.HelpName ?? next.Name, parsed)
            : command.Subcommands.Where(each => !each.Hidden && parsed.UnmatchedTokens is []).Select(each => each.Name);
    }

    /// <param name="value">Choices and placeholders, for example <c>QUEUE|none</c>.</param>
    private static async Task<IEnumerable<string>> ValuesAsync(string value, ParseResult parsed)
    {
        string[] parts = value.Split('|');
        IEnumerable<string> choices = parts.Where(part => part.Any(char.IsLower));

        // Without a terminal, nothing can ask for a password.
        CommandConsole.Redirection ??= new(Stream.Null, Stream.Null, TextWriter.Null, EnvironmentOverrides.OfProcess());
        try
        {
            if (KnownNames.Kinds.FirstOrDefault(each => each.Placeholder == parts[0]) is not { } kind
                || !parsed.CommandResult.Command.Options.Any(option => option.Name == "--context"))
            {
                return parts[0] == "CONTEXT" ? ContextFile.Read().Contexts.Keys : choices;
            }

            Connection connection = Connection.Read(parsed);
            string? host = Connection.ValueOf<string>(parsed, "--vhost") ?? connection.VirtualHost;
            TimeSpan timeout = connection.Credentials.ConnectTimeout / 10;
            string[] names = await kind.ListAsync(connection with { VirtualHost = host }, timeout);
            return choices.Concat(names.Where(name => SafeName().IsMatch(name)));
        }
        catch (Exception wrong) when (wrong is CommandFailedException or InvalidOperationException)
        {
            // The login or an option is wrong. The command reports that when it runs.
            return choices;
        }
    }

    /// <summary>
    /// Clients choose the names. So a name is offered only if it is plain text for each shell, in any quotes, and is no option.
    /// </summary>
    [GeneratedRegex(@"\A(?![-@])[\p{L}\p{Nd}._:/@+-]+\z")]
    private static partial Regex SafeName();

    /// <summary>A word of a shell. The quotes of the last word may be open.</summary>
    [GeneratedRegex("""(?:\\.|"[^"]*"?|'[^']*'?|\S)+""")]
    private static partial Regex Word();

    [GeneratedRegex("""\\(.)|["']""")]
    private static partial Regex Quoting();
}
