using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Text.RegularExpressions;

namespace RaftMQ.Cli;

/// <summary>The command line with all commands. Every error becomes one line and an exit code.</summary>
internal static class CommandLine
{
    public static RootCommand Build()
    {
        var root = new RootCommand("RaftMQ: a replicated, durable message broker for AMQP 0-9-1 and HTTP.");
        root.Options.OfType<VersionOption>().Single().Action = new PrintVersion();
        HelpOption help = root.Options.OfType<HelpOption>().Single();
        help.Action = new PrintHelp((HelpAction)help.Action!);
        root.Add(DevCommand.Build());
        root.Add(ServeCommand.Build());
        root.Add(SecureCommand.Build());
        root.Add(InstallCommand.Build());
        root.Add(ClassroomCommand.Build());
        root.Add(ClusterCommand.Build());
        root.Add(TopCommand.Build());
        root.Add(DiagnosisCommands.Drops());
        root.Add(ConnectionCommand.Build());
        root.Add(QueueCommand.Build());
        root.Add(ExchangeCommand.Build());
        root.Add(BindCommand.Build());
        root.Add(PolicyCommand.Build());
        root.Add(VirtualHostCommand.Build());
        root.Add(DefinitionsCommand.Build());
        root.Add(UserCommand.Build());
        root.Add(TokenCommand.Build());
        root.Add(PublishCommand.Build());
        root.Add(ReceiveCommand.Build());
        root.Add(ReadCommand.Build());
        root.Add(PeekCommand.Build());
        root.Add(MessageCommand.Build());
        root.Add(MigrateCommand.Build());
        root.Add(InspectCommand.Build());
        root.Add(BackupCommand.Build());
        root.Add(RestoreCommand.Build());
        root.Add(RecoverCommand.Build());
        return root;
    }

    /// <summary>Executes a command line.</summary>
    /// <param name="redirection">
    /// Null uses the streams and variables of the process. A command that runs a node or a supervisor needs null.
    /// </param>
    public static async Task<int> RunAsync(string[] args, Redirection? redirection = null)
    {
        CommandConsole.Redirection = redirection;
        try
        {
            // RabbitMQ's programs have their own syntax, and health checks start them often. So they skip the parser.
            if (args is [RabbitTools.Word, _, ..])
            {
                await RabbitTools.RunAsync(args[1..], ClientVariables.Read, CommandConsole.Out);
                return ExitCode.Ok.Value;
            }

            ParseResult parsed = Build().Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null });
            bool isWrong = parsed.Errors.Count > 0 || Empty(parsed) is not null || UnknownOption(parsed) is not null;
            if (isWrong && parsed.Action is not (PrintHelp or PrintVersion))
            {
                throw new CommandFailedException(ExitCode.Configuration, ErrorOf(parsed));
            }

            // The commands handle signals themselves, because an orderly stop takes longer than the timeout of the library.
            var configuration = new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
                Output = CommandConsole.Out,
                Error = CommandConsole.Error,
            };
            return await parsed.InvokeAsync(configuration);
        }
        catch (CommandFailedException failure)
        {
            await CommandConsole.Error.WriteLineAsync($"raftmq: {failure.Message}");
            return failure.ExitCode.Value;
        }
        catch (Exception exception)
        {
            return Report(exception).Value;
        }
    }

    public static ExitCode Report(object exception)
    {
        CommandConsole.Error.WriteLine($"raftmq: internal error, please report it: {exception}");
        return ExitCode.InternalError;
    }

    private static string ErrorOf(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string name = NameOf(command);
        string? unknown = UnknownOption(parsed) ?? parsed.UnmatchedTokens.FirstOrDefault();
        string wrong = Missing(parsed).ToArray() switch
        {
            _ when Empty(parsed) is { } empty => $"{empty} is empty: was a variable not set?",
            _ when unknown is not null => Unknown(command, name, unknown),
            _ when command.Action is null && command.Subcommands.Count > 0 =>
                $"a command is missing: {Plural.List(command.Subcommands.Select(each => each.Name), "or")}",
            [] => parsed.Errors[0].Message.TrimEnd('.'),
            [var only] => $"{only} is missing",
            var missing => $"{Plural.List(missing, "and")} are missing",
        };

        // A misplaced URL may have a password.
        return $"{Regex.Replace(wrong, @"(?<=://)\S*@", "")}; see `{name} --help`";
    }

    /// <summary>
    /// Returns the first unknown option, or null. The parser library would treat an unknown option as an argument, for example as
    /// the text of a message. After <c>--</c> everything is an argument.
    /// </summary>
    private static string? UnknownOption(ParseResult parsed) =>
        parsed.CommandResult.Command.Subcommands.Count > 0 ? null
        : parsed.Tokens
            .TakeWhile(token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(token => token.Type == TokenType.Argument && token.Value.StartsWith("--", StringComparison.Ordinal))?
            .Value;

    private static string Unknown(Command command, string name, string unknown)
    {
        if (command.Subcommands.Count == 0 && !unknown.StartsWith('-'))
        {
            string taken = command.Arguments.Count == 0 ? "options"
                : Plural.List(command.Arguments.Select(argument => argument.Name), "and");
            return $"`{name}` takes {taken} and no more, not \"{unknown}\"";
        }

        IEnumerable<Symbol> known = command.Subcommands.Concat<Symbol>(command.Options).Where(symbol => !symbol.Hidden);
        string? closest = Spelling.Closest(unknown, known.Select(symbol => symbol.Name));
        return $"`{name}` does not know \"{unknown}\"" + (closest is null ? "" : $" (did you mean \"{closest}\"?)");
    }

    /// <summary>Returns the names of all missing options and arguments. The parser library would name only one of them.</summary>
    private static IEnumerable<string> Missing(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        return command.Arguments.Where(
            argument => argument.Arity.MinimumNumberOfValues > (parsed.GetResult(argument)?.Tokens.Count ?? 0))
            .Select(argument => argument.Name)
            .Concat(command.Options.Where(option => option.Required && parsed.GetResult(option) is null or { Implicit: true })
                .Select(option => option.Name));
    }

    /// <summary>
    /// Returns the name of an option or argument whose value is empty, or null. Empty values are never allowed.
    /// </summary>
    private static string? Empty(ParseResult parsed) =>
        parsed.CommandResult.Children.FirstOrDefault(given => given.Tokens.Any(token => token.Value.Length == 0)) switch
        {
            OptionResult option => option.Option.Name,
            ArgumentResult argument => argument.Argument.Name,
            _ => null,
        };

    private static string NameOf(Command command) =>
        command is RootCommand ? "raftmq" : $"{NameOf(command.Parents.OfType<Command>().First())} {command.Name}";

    private sealed class PrintHelp(HelpAction library) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            library.Invoke(parseResult);
            if (parseResult.CommandResult.Command is CommandWithExample command)
            {
                CommandConsole.Out.WriteLine($"Example:\n  {command.Example.ReplaceLineEndings("\n  ")}\n");
            }

            return ExitCode.Ok.Value;
        }
    }

    private sealed class PrintVersion : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            CommandConsole.Out.WriteLine($"raftmq {ProgramVersion.Number}");
            return ExitCode.Ok.Value;
        }
    }
}
