using System.Numerics;
using RaftMQ.Broker.Cluster;

namespace RaftMQ.Cli;

/// <summary>Options and arguments of several commands.</summary>
internal static class SharedOptions
{
    public static Option<LogFormat> LogFormat() => new("--log-format")
    {
        Description = "Format of the log lines. [default: text]",
        HelpName = "text|json",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (text is not ("text" or "json"))
            {
                result.AddError($"--log-format must be text or json, not \"{text}\"");
            }

            return text == "json" ? Server.Logging.LogFormat.Json : Server.Logging.LogFormat.Text;
        },
    };

    public static Option<LogLevel?> LogLevel() => new("--log-level")
    {
        Description = $"The lowest level that is logged: {Logs.LevelNames}. [default: info]",
        HelpName = "LEVEL",
        CustomParser = result =>
        {
            try
            {
                return Logs.LevelNamed(result.Tokens[0].Value);
            }
            catch (FormatException)
            {
                result.AddError($"--log-level must be {Logs.LevelNames}, not \"{result.Tokens[0].Value}\"");
                return null;
            }
        },
    };

    public static Option<bool> AllowInsecure() => new("--allow-insecure")
    {
        Description = "Allow clear text on addresses that other machines can reach.",
    };

    public static Option<bool> Json() => new("--json") { Description = "Print JSON instead of text." };

    public static Option<string> Text(string name, string help, string description) =>
        new(name) { Description = description, HelpName = help };

    /// <summary><c>--wait</c>, in seconds.</summary>
    public static Option<int> Wait() => Duration(
        "--wait", "How long to wait until the change is complete. After this time, "
        + "the change continues in the background.", Quantity.SecondMs,
        (0, 86_400), usual: 600);

    /// <summary>Creates an option whose value is a duration, counted in a unit.</summary>
    /// <param name="unitMs">The unit of the value, of the range and of the default.</param>
    /// <param name="needsUnit">Whether a plain number is refused. Otherwise it has the unit of the value.</param>
    public static Option<int> Duration(
        string name, string description, long unitMs, (int Min, int Max) range, int usual, bool needsUnit = false)
    {
        string TextOf(int count) => Quantity.Duration.TextOf(count * unitMs);
        return new(name)
        {
            Description = $"{description} [default: {TextOf(usual)}]",
            HelpName = Quantity.Duration.Placeholder,
            DefaultValueFactory = _ => usual,
            CustomParser = result =>
            {
                string text = result.Tokens[0].Value;
                if (Quantity.Duration.Parse(text, needsUnit ? null : unitMs) is { } ms
                    && ms % unitMs == 0 && ms / unitMs >= range.Min && ms / unitMs <= range.Max)
                {
                    return (int)(ms / unitMs);
                }

                result.AddError($"{name} must be a duration from {TextOf(range.Min)} to {TextOf(range.Max)} in steps of "
                    + $"{TextOf(1)}, such as {TextOf(usual)}, not \"{text}\"");
                return 0;
            },
        };
    }

    /// <summary>
    /// Creates an option whose value is a whole number in a range. The value is null if the option is not given.
    /// </summary>
    /// <param name="help">The name of the value in the help.</param>
    /// <param name="max">The maximum; the minimum is 1.</param>
    public static Option<int?> Number(string name, string description, string help, int max) => new(name)
    {
        Description = description,
        HelpName = help,
        CustomParser = result => WholeNumber(result, 1, max, $"{name} must be a number from 1 to {max}"),
    };

    /// <summary><c>--url URL</c>, which may be repeated.</summary>
    public static Option<Uri[]> Urls(string description) => new("--url")
    {
        Description = description,
        HelpName = "URL",
        CustomParser = result => [.. result.Tokens.Select(token => UrlOf(token.Value, result)).OfType<Uri>()],
    };

    public static Option<string> Client(string description) => Address("--client", description, Settings.ClientAddress);

    public static Option<string> Peer(string description) => Address("--peer", description, Settings.PeerAddress);

    public static Argument<uint> Node(string name, string description) => new(name)
    {
        Description = description,
        CustomParser = result => WholeNumber(result, 1u, uint.MaxValue, $"{name} must be the id of a node, 1 or more"),
    };

    public static Option<uint?> OtherNode(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "NODE",
        CustomParser = result => WholeNumber(result, 1u, uint.MaxValue, $"{name} must be the id of a node, 1 or more"),
    };

    /// <summary>Requires two different addresses that others can reach.</summary>
    /// <exception cref="CommandFailedException">An address is invalid, or both addresses are equal.</exception>
    public static void RequireAddresses(string client, string peer)
    {
        try
        {
            if (Settings.ClientAddress(client) == Settings.PeerAddress(peer))
            {
                throw new FormatException($"{client} is given for both --client and --peer; use two different addresses");
            }
        }
        catch (FormatException wrong)
        {
            throw new CommandFailedException(ExitCode.Configuration, wrong.Message);
        }
    }

    /// <param name="rule">What is allowed, for the error message.</param>
    private static T WholeNumber<T>(ArgumentResult result, T min, T max, string rule)
        where T : struct, INumber<T>
    {
        string text = result.Tokens[0].Value;
        if (!T.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out T number) || number < min || number > max)
        {
            result.AddError($"{rule}, not \"{text}\"");
        }

        return number;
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
