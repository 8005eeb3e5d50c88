namespace RaftMQ.Cli.Messages;

internal static class CancelCommand
{
    public static Command Build()
    {
        var target = new PublishTarget(
            "cancel", "KEY", "The --replace-key of the messages.", "Cancel messages that were published to this exchange.");
        Option<JsonObject> headers = HeaderOption.Build("A header that the exchange routes by. Can be given several times.");
        var command = new CommandWithExample(
            "cancel", "Remove the waiting messages that you have published with a key.",
            "raftmq cancel reminders visit-7\nraftmq cancel --exchange later --routing-key call visit-7");
        target.AddTo(command);
        command.Add(headers);
        return command.Runs(async call =>
        {
            var properties = new JsonObject();
            (Destination destination, string? key) = target.Read(call.Arguments, properties);
            properties["cancelKey"] =
                key ?? throw new CommandFailedException(ExitCode.Configuration, "KEY is missing; see `raftmq cancel --help`");
            if (call.Get(headers) is { } given)
            {
                properties["headers"] = given;
            }

            ApiReply<PublishResponse> reply = await call.Api.PublishAsync(destination, properties, default, call.Cancellation);
            call.Print(reply, $"cancelled {Plural.Of(reply.Value.Messages[0].Cancelled.GetValueOrDefault(), "message")}");
            return ExitCode.Ok.Value;
        });
    }
}
