namespace RaftMQ.Cli;

/// <summary>Options and arguments of several commands.</summary>
internal static class SharedOptions
{
    private const int LongestWaitSeconds = 86_400;
    private const string DefaultUrl = "http://127.0.0.1:8080";

    public static Option<LogFormat> LogFormat()
    {
        var option = new Option<LogFormat>("--log-format")
        {
            Description = "Format of the log lines. [default: text]",
            HelpName = "text|json",
            CustomParser = result =>
            {
                switch (result.Tokens[0].Value)
                {
                    case "text":
                        return Server.Logging.LogFormat.Text;
                    case "json":
                        return Server.Logging.LogFormat.Json;
                    default:
                        result.AddError($"--log-format is text or json, not \"{result.Tokens[0].Value}\"");
                        return default;
                }
            },
        };
        return option;
    }

    public static Option<bool> AllowInsecure() => new("--allow-insecure")
    {
        Description = "Allow clear text on addresses that other machines can reach.",
    };

    public static Option<bool> Json() => new("--json") { Description = "Print JSON instead of text." };

    public static Option<int> Wait() => new("--wait")
    {
        Description =
            $"How long to wait until the change is complete, 0 to {LongestWaitSeconds}. The cluster completes it in any case.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 600,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            bool isAllowed = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds)
                && seconds <= LongestWaitSeconds;
            if (!isAllowed)
            {
                result.AddError($"--wait is 0 to {LongestWaitSeconds} seconds, not \"{text}\"");
            }

            return seconds;
        },
    };

    /// <summary>
    /// Creates an option whose value is a whole number in a range. The value is null if the option is not given.
    /// </summary>
    /// <param name="help">The name of the value in the help.</param>
    /// <param name="max">The maximum; the minimum is 1.</param>
    public static Option<int?> Number(string name, string description, string help, int max) => new(name)
    {
        Description = description,
        HelpName = help,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            bool isAllowed = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number >= 1
                && number <= max;
            if (!isAllowed)
            {
                result.AddError($"{name} is a number from 1 to {max}, not \"{text}\"");
            }

            return number;
        },
    };

    /// <summary><c>--url URL</c>, which may be repeated.</summary>
    public static Option<Uri[]> Urls() => new("--url")
    {
        Description = $"Client address of any node (or {ClientVariables.Url}). Repeat it to name nodes for a fail-over.",
        HelpName = "URL",
        DefaultValueFactory = _ => UrlsWithoutOption(),
        CustomParser = result => [.. result.Tokens.Select(token => UrlOf(token.Value, result)).OfType<Uri>()],
    };

    public static Option<string> Client(string description) => Address("--client", description, Settings.ClientAddress);

    public static Option<string> Peer(string description) => Address("--peer", description, Settings.PeerAddress);

    public static Argument<uint> Node(string name, string description) => new(name)
    {
        Description = description,
        CustomParser = result =>
        {
            bool isNumber = uint.TryParse(
                result.Tokens[0].Value, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number >= 1;
            if (!isNumber)
            {
                result.AddError($"{name} is the number of a node, 1 or more, not \"{result.Tokens[0].Value}\"");
            }

            return number;
        },
    };

    /// <summary>Requires two different addresses that others can reach.</summary>
    /// <exception cref="CommandFailedException">An address is invalid, or both addresses are equal.</exception>
    public static void RequireAddresses(string client, string peer)
    {
        try
        {
            if (Settings.ClientAddress(client) == Settings.PeerAddress(peer))
            {
                throw new FormatException($"{client} cannot be both addresses, --client and --peer");
            }
        }
        catch (FormatException wrong)
        {
            throw new CommandFailedException(ExitCode.Configuration, wrong.Message);
        }
    }

    private static Uri[] UrlsWithoutOption()
    {
        try
        {
            return [.. (ClientVariables.Read(ClientVariables.Url) ?? DefaultUrl).Split(',').Select(Settings.Url)];
        }
        catch (FormatException wrong)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{ClientVariables.Url}: {wrong.Message}");
        }
    }

    private static Uri? UrlOf(string text, ArgumentResult result)
    {
        try
        {
            return Settings.Url(text);
        }
        catch (FormatException wrong)
        {
            result.AddError($"--url: {wrong.Message}");
            return null;
        }
    }

    private static Option<string> Address(string name, string description, Func<string, HostPort> read) => new(name)
    {
        Description = description,
        HelpName = "HOST:PORT",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            try
            {
                read(text);
            }
            catch (FormatException wrong)
            {
                result.AddError($"{name}: {wrong.Message}");
            }

            return text;
        },
    };
}
