namespace RaftMQ.Cli.Image;

/// <summary>A command line of one of RabbitMQ's programs. Options may stand before and after the subcommand.</summary>
/// <param name="Command">The subcommand; <c>help</c> if there is none.</param>
/// <param name="Options">The options by their long names. An option without a value has an empty text.</param>
internal sealed record ToolCall(string Program, string Command, string[] Arguments, IReadOnlyDictionary<string, string> Options)
{
    private const int LongestTimeoutSeconds = 86_400;

    private static readonly Dictionary<string, string> LongNames = new()
    {
        ["-n"] = "--node",
        ["-t"] = "--timeout",
        ["-q"] = "--quiet",
        ["-s"] = "--silent",
        ["-l"] = "--longnames",
        ["-p"] = "--vhost",
        ["-P"] = "--pid",
        ["-h"] = "--help",
        ["-?"] = "--help",
    };

    private static readonly string[] WithValue =
        ["--node", "--timeout", "--erlang-cookie", "--formatter", "--vhost", "--pid", "--unit", "--address"];

    private static readonly string[] WithoutValue = ["--quiet", "--silent", "--longnames", "--no-table-headers", "--verbose"];

    /// <summary>The value of <c>--timeout</c>; null if the option is missing.</summary>
    /// <exception cref="CommandFailedException">The value is not a number of seconds.</exception>
    public TimeSpan? Timeout => Options.GetValueOrDefault("--timeout") switch
    {
        null => null,
        "infinity" or "-1" => TimeSpan.FromSeconds(LongestTimeoutSeconds),
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds) && seconds > 0 =>
            TimeSpan.FromSeconds(Math.Min(seconds, LongestTimeoutSeconds)),
        var text => throw Wrong($"--timeout must be a number of seconds, 1 or more, not \"{text}\""),
    };

    /// <param name="words">The name of the program, and its arguments.</param>
    /// <exception cref="CommandFailedException">The value of an option is missing.</exception>
    public static ToolCall Parse(string[] words)
    {
        List<string> arguments = [];
        Dictionary<string, string> options = [];
        for (int at = 1; at < words.Length; at++)
        {
            if (!words[at].StartsWith('-'))
            {
                arguments.Add(words[at]);
                continue;
            }

            string[] parts = words[at].Split('=', 2);
            string name = LongNames.GetValueOrDefault(parts[0], parts[0]);
            options[name] = parts switch
            {
                [_, var value] => value,
                _ when !WithValue.Contains(name) => "",
                _ => ++at < words.Length ? words[at] : throw Wrong($"the value of {name} is missing"),
            };
        }

        string command = options.ContainsKey("--help") ? "help"
            : arguments.FirstOrDefault() ?? (options.Remove("--version") ? "version" : "help");
        return new ToolCall(words[0], command, [.. arguments.Skip(1)], options);
    }

    public static CommandFailedException Wrong(string why) => new(ExitCode.Configuration, why);

    /// <summary>Refuses options that are neither common to RabbitMQ's programs nor listed.</summary>
    /// <exception cref="CommandFailedException">An option is unknown.</exception>
    public void RequireKnownOptions(params string[] others)
    {
        if (Options.Keys.Except([.. WithValue, .. WithoutValue, .. others]).FirstOrDefault() is { } unknown)
        {
            throw Wrong($"`{Program} {Command}` does not know the option {unknown}");
        }
    }
}
