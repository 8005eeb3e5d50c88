namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq trash</c>: undoes a purge, a deletion, or the drops of a change (docs/operations/trash.md).</summary>
internal static class TrashCommand
{
    public static Command Build()
    {
        var trash = new CommandWithExample(
            "trash", "List and restore removed messages, and deleted queues, exchanges and virtual hosts.",
            "raftmq trash\nraftmq trash restore 17")
        {
            Lists(new CommandWithExample("list", "List the entries of the trash, the newest first.", "raftmq trash list")),
            Show(),
            Restore(),
            Delete(),
            Empty(),
        };
        return Lists(trash);
    }

    public static Option<bool> Permanent() => new("--permanent")
    {
        Description = "Bypass the trash, and erase what it has of this queue. This cannot be undone.",
    };

    /// <summary>Says what a purge or a deletion has done, and how to undo it.</summary>
    public static string WithUndo(ApiCall call, string done, RemovalResponse removal) => removal switch
    {
        { TrashFull: true } => $"{done}; the trash had no room, so this cannot be undone",
        _ => done + UndoOf(removal.Trash, call.HostOption),
    };

    /// <summary>The end of the line after a removal; empty without an entry.</summary>
    public static string UndoOf(uint? entry, string hostOption) =>
        entry is null ? "" : $"; to undo: raftmq trash restore {entry}{hostOption}";

    private static Argument<string> Id() => new("ID") { Description = "The id of the entry: the first column of raftmq trash." };

    private static Command Lists(Command command)
    {
        var search = new Option<string>("--search") { Description = "Only queue names with this text.", HelpName = "TEXT" };
        command.Add(search);
        return command.Runs(async call =>
        {
            ApiReply<TrashListResponse> reply = await call.Api.ListTrashAsync(call.Get(search), call.Cancellation);
            var table = new Table("id", "when", "what", "messages", "by");
            foreach (TrashEntryResponse entry in reply.Value.Entries)
            {
                table.Add(
                    $"{entry.Id}", TimeText.Of(entry.TimeMs), entry.Text,
                    entry.Kept ? $"{entry.Messages}" : $"none; no room for {entry.Lost}",
                    entry.User is null ? Field.None : $"{entry.User}{(entry.Address is null ? "" : $" ({entry.Address})")}");
            }

            call.Print(reply, table, reply.Value.KeepsMs == 0 ? "the trash is off" : "the trash has nothing that you may see");
            if (reply.Value.Total - reply.Value.Entries.Count is > 0 and var older)
            {
                await CommandConsole.Error.WriteLineAsync($"{older:N0} older entries are not shown; to find one, add --search");
            }
        });
    }

    private static Command Show()
    {
        Argument<string> id = Id();
        (Option<int?> most, Option<string> after) = (PeekCommand.Most(), PeekCommand.After());
        var command = new CommandWithExample("show", "Show messages of an entry. Nothing changes.", "raftmq trash show 17")
        {
            id, most, after,
        };
        return command.Runs(async call => PeekCommand.Print(
            call,
            await call.Api.PeekTrashAsync(
                call.Get(id), call.Get(most) ?? PeekCommand.DefaultMost, PeekCommand.BodyBytesFor(call), call.Get(after),
                call.Cancellation),
            isOfExchange: false, "no messages"));
    }

    private static Command Restore()
    {
        var ids = new Argument<string[]>("ID") { Description = "The ids of the entries.", Arity = ArgumentArity.OneOrMore };
        var to = new Option<string>("--to") { Description = "Another queue that gets the messages.", HelpName = "QUEUE" };
        var renew = new Option<bool>("--renew") { Description = "Let the time to live of expired messages begin again." };
        var command = new CommandWithExample(
            "restore", "Bring back the messages of an entry, and a deleted queue, exchange or virtual host.",
            "raftmq trash restore 17\nraftmq trash restore 17 --to inspection") { ids, to, renew };
        return command.Runs(async call =>
        {
            foreach (string id in call.Get(ids))
            {
                ApiReply<RestoreResponse> reply =
                    await call.Api.RestoreTrashAsync(id, call.Get(to), call.Get(renew), call.Cancellation);
                RestoreResponse done = reply.Value;
                string first = TextOf(done) + (done.Bindings > 0 ? $", with {Plural.Of(done.Bindings, "binding")}" : "");
                call.Print(reply, string.Join('\n', done.Notes.Prepend(first).Select(Table.Printable)));
            }
        });
    }

    private static string TextOf(RestoreResponse done) => done is { Created: true, Messages: 0 }
        ? $"{done.Queue} was created again"
        : $"{Plural.Of(done.Messages, "message is", "messages are")} back in {done.Queue}"
            + (done.Created ? ", which was created again" : "");

    private static Command Delete()
    {
        (Argument<string> id, Option<bool> yes) = (Id(), Confirmation.Yes());
        var command = new CommandWithExample(
            "delete", "Erase one entry permanently.", "raftmq trash delete 17 --yes") { id, yes };
        return command.Runs(async call =>
        {
            if (!call.Get(yes))
            {
                TrashEntryResponse entry = (await call.Api.GetTrashEntryAsync(call.Get(id), call.Cancellation)).Value;
                call.Confirm($"{Plural.Of(entry.Messages, "message")} from the {Table.Printable(entry.Text)} will be erased");
            }

            PrintErased(call, await call.Api.EraseTrashAsync(call.Get(id), call.Cancellation));
        });
    }

    private static Command Empty()
    {
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample(
            "empty", "Erase all entries of a virtual host permanently, as an administrator.", "raftmq trash empty --yes") { yes };
        return command.Runs(async call =>
        {
            if (!call.Get(yes))
            {
                int entries = (await call.Api.ListTrashAsync(search: null, call.Cancellation)).Value.Total;
                call.Confirm($"{Plural.Of(entries, "entry", "entries")} of the trash will be erased");
            }

            PrintErased(call, await call.Api.EraseTrashAsync(id: null, call.Cancellation));
        });
    }

    private static void PrintErased(ApiCall call, ApiReply<EraseResponse> reply) => call.Print(
        reply, $"erased {Plural.Of(reply.Value.Entries, "entry", "entries")} with {Plural.Of(reply.Value.Messages, "message")}");
}
