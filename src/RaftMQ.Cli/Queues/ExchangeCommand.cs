namespace RaftMQ.Cli.Queues;

internal static class ExchangeCommand
{
    public static Command Build() => new CommandWithExample(
        "exchange", "Create, show and delete exchanges, which route messages to queues.",
        "raftmq exchange create orders --type topic\nraftmq bind orders jobs --routing-key 'order.*'")
    {
        Create(), List(), Show(), JournalCommands.ExchangeHistory(), Delete(),
        DiagnosisCommands.Mute(MuteTarget.Exchange), DiagnosisCommands.Unmute(MuteTarget.Exchange),
    };

    private static Command Create()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        Field[] settings = RequestFields.ExchangeSettings();
        var command = new CommandWithExample(
            "create", "Create an exchange. If it exists with the same settings, nothing changes.",
            "raftmq exchange create orders --type topic") { exchange };
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            ApiReply<CreateExchangeResponse> reply =
                await call.Api.CreateExchangeAsync(call.Get(exchange), settings.Read(call.Arguments), call.Cancellation);
            call.Print(reply, reply.Value.Created ? "created" : "it exists with the same settings");
        });
    }

    private static Command List()
    {
        var search = new Option<string>("--search") { Description = "Show only names with this text.", HelpName = "TEXT" };
        var command = new CommandWithExample("list", "List the exchanges.", "raftmq exchange list") { search };
        return command.Runs(async call =>
        {
            ApiReply reply = await call.Api.ListExchangesAsync(call.Get(search), call.Cancellation);
            call.Print(reply, Rows.Of(reply, "exchanges", "exchange", "type"), "no exchanges");
        });
    }

    private static Command Show()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        var command = new CommandWithExample(
            "show", "Show the settings, the routing keys and the bindings of an exchange.", "raftmq exchange show orders")
        {
            exchange,
        };
        return command.Runs(async call =>
        {
            ApiReply<ExchangeResponse> reply = await call.Api.GetExchangeAsync(call.Get(exchange), call.Cancellation);
            Table table = Rows.Without(reply, ["counts", "rates", "findings", "muted", "idleArguments", "keys"]);
            (double published, double routed, double unroutable, double returned) = reply.Value.Counts;
            table.Add("published", $"{published:N0} = {routed:N0} routed + {unroutable:N0} unroutable + {returned:N0} returned");
            table.Add("muted", string.Join(", ", reply.Value.Muted.DefaultIfEmpty(Field.None)));
            foreach (string argument in reply.Value.IdleArguments ?? [])
            {
                table.Add("no effect", argument);
            }

            foreach (FindingResponse finding in reply.Value.Findings)
            {
                table.Add("finding", DiagnosisCommands.LineOf(finding));
            }

            foreach (RoutingKeyCount key in reply.Value.Keys ?? [])
            {
                table.Add(
                    "key",
                    $"\"{key.RoutingKey}\": {Plural.Of(key.Messages, "message")}, last seen {TimeText.Of(key.LastSeenMs)}"
                        + $"{(key.Publisher is null ? "" : $" from {key.Publisher}")}, to {Plural.Of(key.Queues, "queue")}");
            }

            ApiReply<BindingListResponse> bindings =
                await call.Api.ListExchangeBindingsAsync(call.Get(exchange), call.Cancellation);
            foreach (BindingResponse binding in bindings.Value.Bindings)
            {
                table.Add(
                    "binding", binding.Queue is { } queue ? $"queue {queue}" : $"exchange {binding.ToExchange}",
                    binding.Headers is { } headers ? $"{binding.Match} of {headers.GetRawText()}" : binding.RoutingKey);
            }

            JsonObject all = JsonObject.Create(reply.Json)!;
            all["bindings"] = new JsonArray([.. bindings.Items("bindings").Select(binding => JsonObject.Create(binding))]);
            call.Print(all, table.Text(isTerminal: !CommandConsole.IsOutputRedirected));
        });
    }

    private static Command Delete()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample(
            "delete", "Delete an exchange with its bindings and its delayed messages.", "raftmq exchange delete orders --yes")
        {
            exchange, yes,
        };
        command.Add(ChangePreview.Option());
        return command.Runs(async call =>
        {
            Task<ApiReply<DeleteExchangeResponse>> DeleteAsync() =>
                call.Api.DeleteExchangeAsync(call.Get(exchange), call.Cancellation);
            if (await ChangePreview.ShowAsync(call, DeleteAsync))
            {
                return;
            }

            if (!call.Get(yes))
            {
                int bindings =
                    (await call.Api.ListExchangeBindingsAsync(call.Get(exchange), call.Cancellation)).Value.Bindings.Count();
                long messages = (await call.Api.GetExchangeAsync(call.Get(exchange), call.Cancellation)).Value.Messages;
                string removal = $"the exchange {call.Get(exchange)} and its {Plural.Of(bindings, "binding")} will be deleted"
                    + (messages > 0 ? $", with {Plural.Of(messages, "delayed message")}" : "");
                await ChangePreview.ConfirmRemovalAsync(call, removal, DeleteAsync);
            }

            ApiReply<DeleteExchangeResponse> reply = await DeleteAsync();
            string undo = TrashCommand.UndoOf(reply.Value.Trash, call.HostOption);
            call.Print(reply, $"deleted, with {Plural.Of(reply.Value.Bindings, "binding")}{undo}");
        });
    }
}
