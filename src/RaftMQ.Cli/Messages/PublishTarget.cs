namespace RaftMQ.Cli.Messages;

/// <summary>Where a message goes: <c>QUEUE [BODY]</c>, or <c>--exchange NAME --routing-key KEY [BODY]</c>.</summary>
/// <param name="argument">The name of the last argument. A cancellation has a key in the place of the body.</param>
internal sealed class PublishTarget(string commandName, string argument, string argumentHelp, string exchangeHelp)
{
    private readonly Argument<string?> _queue = new("QUEUE")
    {
        Description = "Name of the queue. Leave it out with --exchange.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Argument<string?> _body = new(argument)
    {
        Description = argumentHelp,
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _exchange = new("--exchange")
    {
        Description = exchangeHelp,
        HelpName = "EXCHANGE",
    };

    private readonly Option<string> _routingKey = new("--routing-key")
    {
        Description = "Routing key for the exchange.",
        HelpName = "KEY",
    };

    public void AddTo(Command command)
    {
        command.Add(_queue);
        command.Add(_body);
        command.Add(_exchange);
        command.Add(_routingKey);
    }

    /// <summary>Reads the command line.</summary>
    /// <param name="properties">The properties of the message. This method adds the routing key.</param>
    /// <returns>The queue or the exchange, and the body if it is given.</returns>
    public (Destination Destination, string? Body) Read(ParseResult arguments, JsonObject properties)
    {
        string? first = arguments.GetValue(_queue);
        string? second = arguments.GetValue(_body);
        if (arguments.GetValue(_exchange) is not { } exchange)
        {
            string queue = first ?? throw Wrong("QUEUE is missing; name a queue, or use --exchange");
            return arguments.GetValue(_routingKey) is null
                ? (Destination.Queue(queue), second)
                : throw Wrong("--routing-key needs --exchange");
        }

        if (second is not null)
        {
            throw Wrong($"a message goes to a queue or to --exchange, not to both: \"{first}\" and \"{exchange}\"");
        }

        properties["routingKey"] = arguments.GetValue(_routingKey) ?? "";
        return (Destination.Exchange(exchange), first);
    }

    private CommandFailedException Wrong(string what) =>
        new(ExitCode.Configuration, $"{what}; see `raftmq {commandName} --help`");
}
