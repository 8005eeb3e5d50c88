using System.CommandLine;
using System.Globalization;

namespace RaftMQ.Bench;

/// <summary>Adds options to a command.</summary>
internal static class CommandOptions
{
    private static readonly string[] Units = ["KiB", "MiB", "GiB"];

    /// <summary>Adds a whole number, which may end in KiB, MiB or GiB.</summary>
    /// <param name="usual">The default. It may be 0 although the minimum is higher: then 0 means "not given".</param>
    public static Option<long> Number(this Command command, string name, string description, long usual, long min, long max) =>
        command.With(new Option<long>(name)
        {
            Description = description,
            HelpName = "N",
            DefaultValueFactory = usual < min ? null : _ => usual,
            CustomParser = result =>
            {
                string text = result.Tokens[0].Value;
                int power = Array.FindIndex(Units, unit => text.EndsWith(unit, StringComparison.Ordinal)) + 1;
                bool isNumber = long.TryParse(power > 0 ? text[..^3] : text, CultureInfo.InvariantCulture, out long number);
                Int128 value = (Int128)number << (10 * power);
                if (!isNumber || value < min || value > max)
                {
                    result.AddError($"{name} is {text}; it must be a whole number from {min} to {max}");
                }

                return (long)value;
            },
        });

    public static Option<string> Server(this Command command) => command.With(new Option<string>("--server")
    {
        Description = "The program raftmq. Its nodes inherit the RAFTMQ_ variables.",
        HelpName = "PATH",
        DefaultValueFactory = _ => "raftmq",
    });

    public static Option<string> Data(this Command command) => command.With(new Option<string>("--data")
    {
        Description = "Where to create the temporary folder of the nodes.",
        HelpName = "DIR",
        DefaultValueFactory = _ => Path.GetTempPath(),
    });

    public static Option<T> With<T>(this Command command, Option<T> option)
    {
        command.Options.Add(option);
        return option;
    }
}
