namespace RaftMQ.Cli.Queues;

internal static class QueueCommand
{
    public static Command Build() => new CommandWithExample(
        "queue", "Create, show, change and delete queues.", "raftmq queue create jobs --max-failures 5\nraftmq queue show jobs")
    {
        Create(),
        List(),
        Show(),
        Set(),
        Unset(),
        Purge(),
        Delete(),
        Redrive(),
        Pause("pause", "Stop the deliveries of a queue. Publishes go on.", isPaused: true),
        Pause("resume", "Deliver the messages of a paused queue again.", isPaused: false),
        DiagnosisCommands.Explain(),
        JournalCommands.QueueHistory(),
        DiagnosisCommands.Mute(MuteTarget.Queue),
        DiagnosisCommands.Unmute(MuteTarget.Queue),
        Consumers(),
        OffsetsCommand.Build(),
    };

    private static Command Create()
    {
        Argument<string> queue = ApiCommand.Queue();
        Field[] settings = [.. RequestFields.QueueType(), .. RequestFields.QueueSettings(showsDefaults: true)];
        var command = new CommandWithExample(
            "create", "Create a queue. If it exists with the same settings, nothing changes.",
            "raftmq queue create jobs --max-failures 5 --dead-letter-queue failed\n"
            + "raftmq queue create events --stream --time-to-live 7d --max-bytes 2GiB") { queue };
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            ApiReply<CreateQueueResponse> reply =
                await call.Api.CreateQueueAsync(call.Get(queue), settings.Read(call.Arguments), call.Cancellation);
            call.Print(reply, reply.Value.Created ? "created" : "it exists with the same settings");
        });
    }

    private static Command List()
    {
        var search = new Option<string>("--search") { Description = "Show only names with this text.", HelpName = "TEXT" };
        var command = new CommandWithExample(
            "list", "List the queues with their states, messages and rates.", "raftmq queue list --search order") { search };
        return command.Runs(async call =>
        {
            ApiReply<QueueListResponse> reply = await call.Api.DiagnoseQueuesAsync(call.Get(search), call.Cancellation);
            string[] more = reply.Value.Queues.Any(queue => queue.NextOffset >= 0)
                ? ["blocked", "stored", "firstOffset", "nextOffset"]
                : reply.Value.Queues.Any(queue => queue.Blocked > 0) ? ["blocked"] : [];
            string[] fields = ["type", "ready", "unacked", "delayed", "parked", "consumers", .. more];
            var table = new Table(["queue", .. fields.Select(Field.TitleOf), "published/s", "acked/s", "oldest", "state"]);
            ILookup<bool, (QueueResponse First, JsonElement Second)> isFolded = reply.Value.Queues.Zip(reply.Items("queues"))
                .ToLookup(each => each.First.Session is not null && call.Get(search) is null);
            foreach ((QueueResponse queue, JsonElement json) in isFolded[false])
            {
                QueueDiagnosis? now = queue.Diagnosis;
                table.Add([
                    queue.Queue, .. fields.Select(field => Rows.CellOf(json, field)),
                    RateOf(now?.Rates?.Published), RateOf(now?.Rates?.Acked), AgeOf(now?.OldestAgeMs),
                    now?.State ?? Field.None,
                ]);
            }

            call.Print(reply, table, isFolded[true].Any() ? "no queues except MQTT sessions" : "no queues");
            if (isFolded[true].Select(each => each.First).ToArray() is [_, ..] sessions)
            {
                int online = sessions.Count(each => each.Session!.Online);
                await CommandConsole.Error.WriteLineAsync(
                    $"{Plural.Of(sessions.Length, "MQTT session")} ({online:N0} online) with "
                    + $"{Plural.Of(sessions.Sum(each => each.Ready + each.Unacked), "message")}; "
                    + "to list them, add --search mqtt-subscription");
            }
        });

        static string RateOf(double? rate) => rate?.ToString(rate < 10 ? "0.#" : "0", CultureInfo.InvariantCulture) ?? Field.None;

        static string AgeOf(long? ageMs) => ageMs switch
        {
            null => Field.None,
            < 3_600_000 => Quantity.Duration.TextOf(ageMs.Value / 1_000 * 1_000),
            _ => Quantity.Duration.TextOf(ageMs.Value / 60_000 * 60_000),
        };
    }

    private static Command Show()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample("show", "Show the counts and the settings of a queue.", "raftmq queue show jobs")
        {
            queue,
        };
        return command.Runs(async call =>
        {
            ApiReply<QueueResponse> reply = await call.Api.GetQueueAsync(call.Get(queue), call.Cancellation);

            // The other settings have no effect on a stream.
            IEnumerable<string> hidden = reply.Value.NextOffset is null ? [] : RequestFields.QueueSettings()
                .Select(field => field.Name)
                .Except(SettingTable.Rows.Where(row => row.IsOf(QueueType.Stream)).Select(row => row.Name));
            Table table = Rows.Without(reply, ["offsets", "overrides", "filters", .. hidden]);
            table.Add("overrides", string.Join(", ", reply.Value.Overrides?.Keys.Select(Field.TitleOf) ?? [Field.None]));
            foreach (OffsetResponse reader in reply.Value.Offsets ?? [])
            {
                table.Add($"reader {reader.Reader}", $"offset {reader.Offset}, lag {reader.Lag}");
            }

            foreach (MqttFilterResponse filter in reply.Value.Session?.Filters ?? [])
            {
                table.Add("filter", $"{filter.Filter} (QoS {filter.Qos})");
            }

            call.Print(reply, table, "");
        });
    }

    private static Command Consumers()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample(
            "consumers", "List the first 1,000 AMQP consumers of a queue.", "raftmq queue consumers jobs") { queue };
        return command.Runs(async call =>
        {
            ApiReply reply = await call.Api.ListConsumersAsync(call.Get(queue), call.Cancellation);
            Table table = Rows.Of(
                reply, "consumers", "id", "session", "state", "unacked", "prefetch", "credit", "autoAck", "priority", "client");
            call.Print(reply, table, "no consumers");
        });
    }

    private static Command Set()
    {
        Argument<string> queue = ApiCommand.Queue();
        Field[] settings = RequestFields.QueueSettings();
        var command = new CommandWithExample(
            "set", "Override settings of a queue. Its declaration stays as it is, so programs can go on declaring it.",
            "raftmq queue set jobs --max-messages 100000")
        {
            queue,
        };
        settings.AddTo(command);
        Option<bool> yes = ChangePreview.Yes();
        command.Add(ChangePreview.Option());
        command.Add(yes);
        return command.Runs(async call =>
        {
            JsonObject changes = settings.Read(call.Arguments);
            if (changes.Count == 0)
            {
                throw new CommandFailedException(
                    ExitCode.Configuration, "no setting is given, for example --max-failures 5; see `raftmq queue set --help`");
            }

            Task<ApiReply<ChangeQueueResponse>> SetAsync() =>
                call.Api.ChangeQueueAsync(call.Get(queue), changes, call.Cancellation);
            if (await ChangePreview.ShowOrConfirmAsync(call, yes, SetAsync))
            {
                return;
            }

            ApiReply<ChangeQueueResponse> reply = await SetAsync();
            call.Print(reply, reply.Value.Capped is not { } capped ? "changed" : "stored, but an operator policy keeps "
                + string.Join(
                    ", ", capped.Select(each => $"{Field.TitleOf(each.Key)} at {SettingFormatter.Of(each.Key, each.Value)}")));
        });
    }

    private static Command Unset()
    {
        Argument<string> queue = ApiCommand.Queue();
        string[] names = [.. RequestFields.QueueSettings().Select(field => field.Name)];
        var settings = new Argument<string[]>("SETTING")
        {
            Description = "The settings. [default: all overrides]",
            HelpName = string.Join('|', names.Select(Field.TitleOf)),
        };
        var command = new CommandWithExample(
            "unset", "Remove overrides, so that the declaration and the policy apply again.",
            "raftmq queue unset jobs max-messages")
        {
            queue, settings,
        };
        Option<bool> yes = ChangePreview.Yes();
        command.Add(ChangePreview.Option());
        command.Add(yes);
        return command.Runs(async call =>
        {
            string[] named = Array.ConvertAll(call.Get(settings), title =>
                Array.Find(
                    names, name => title == name || title == Field.TitleOf(name) || $"--{title}" == Field.OptionNameOf(name))
                ?? throw new CommandFailedException(
                    ExitCode.Configuration,
                    $"there is no setting \"{title}\"{CommandLine.DidYouMean(title, names.Select(Field.TitleOf))}; "
                    + "see `raftmq queue set --help`"));
            Task<ApiReply<ChangeQueueResponse>> UnsetAsync() =>
                call.Api.RemoveOverridesAsync(call.Get(queue), named, call.Cancellation);
            if (!await ChangePreview.ShowOrConfirmAsync(call, yes, UnsetAsync))
            {
                call.Print(await UnsetAsync(), "unset");
            }
        });
    }

    private static Command Redrive()
    {
        Argument<string> queue = ApiCommand.Queue();
        var toSource = new Option<bool>("--to-source")
        {
            Description = "Treat QUEUE as a dead-letter queue: send its dead letters back to the queues that they came from.",
        };
        var command = new CommandWithExample(
            "redrive", "Make the parked messages (set aside after failures) ready again, and reset their failure counts.",
            "raftmq queue redrive jobs") { queue, toSource };
        return command.Runs(async call =>
        {
            ApiReply<MessageCountResponse> reply =
                await call.Api.RedriveQueueAsync(call.Get(queue), call.Get(toSource), call.Cancellation);
            string done = call.Get(toSource) ? "sent back" : "ready again";
            call.Print(reply, $"{Plural.Of(reply.Value.Messages, "message")} {done}");
            if (reply.Value.Messages == 0 && await OtherRedriveAsync(call, call.Get(queue), call.Get(toSource)) is { } advice)
            {
                await CommandConsole.Error.WriteLineAsync(Table.Printable(advice));
            }
        });
    }

    /// <summary>Advice after a redrive without effect; null if the other kind of redrive would have no effect either.</summary>
    private static async Task<string?> OtherRedriveAsync(ApiCall call, string queue, bool wasToSource)
    {
        ApiReply<PeekResponse> reply = await call.Api.PeekAsync(
            queue, wasToSource ? "parked" : "ready", PeekCommand.DefaultMost, maxBodyBytes: 0, search: null, after: null,
            call.Cancellation);
        string command = $"raftmq queue redrive {ShellWord.Of(queue)}{call.HostOption}";
        return (reply.Kind == ReplyKind.Done ? reply.Value.Messages : []) switch
        {
            [_, ..] when wasToSource => $"{queue} has parked messages; to make them ready again, use {command}",
            var ready when ready.Any(message => message.Deaths is [_, ..]) =>
                $"{queue} has dead letters, but no parked messages; to send them back, use {command} --to-source",
            _ => null,
        };
    }

    private static Command Pause(string verb, string description, bool isPaused)
    {
        Argument<string> queue = ApiCommand.Queue();
        return new CommandWithExample(verb, description, $"raftmq queue {verb} jobs") { queue }.Runs(async call =>
            call.Print(await call.Api.PauseQueueAsync(call.Get(queue), isPaused, call.Cancellation), $"{verb}d"));
    }

    private static Command Delete()
    {
        Argument<string> queue = ApiCommand.Queue();
        (Option<bool> yes, Option<bool> permanent) = (Confirmation.Yes(), TrashCommand.Permanent());
        var command = new CommandWithExample("delete", "Delete a queue with its messages.", "raftmq queue delete jobs --yes")
        {
            queue, permanent, yes,
        };
        command.Add(ChangePreview.Option());
        return command.Runs(async call =>
        {
            Task<ApiReply<RemovalResponse>> DeleteAsync() =>
                call.Api.DeleteQueueAsync(call.Get(queue), call.Get(permanent), call.Cancellation);
            if (await ChangePreview.ShowAsync(call, DeleteAsync))
            {
                return;
            }

            if (!call.Get(yes))
            {
                QueueResponse counts = (await call.Api.GetQueueAsync(call.Get(queue), call.Cancellation)).Value;
                long messages = counts.Stored
                    ?? (counts.Ready + counts.Unacked + counts.Delayed + counts.Blocked + counts.Parked);
                await ChangePreview.ConfirmRemovalAsync(
                    call, $"the queue {call.Get(queue)} and its {Plural.Of(messages, "message")} will be deleted", DeleteAsync);
            }

            ApiReply<RemovalResponse> reply = await DeleteAsync();
            call.Print(
                reply, TrashCommand.WithUndo(call, $"deleted, with {Plural.Of(reply.Value.Messages, "message")}", reply.Value));
        });
    }

    private static Command Purge()
    {
        Argument<string> queue = ApiCommand.Queue();
        (Option<bool> yes, Option<bool> permanent) = (Confirmation.Yes(), TrashCommand.Permanent());
        var parked = new Option<bool>("--parked") { Description = "Remove the parked messages, too." };
        var command = new CommandWithExample(
            "purge", "Remove the ready, blocked and delayed messages.", "raftmq queue purge jobs --yes")
        {
            queue, parked, permanent, yes,
        };
        command.Add(ChangePreview.Option());
        return command.Runs(async call =>
        {
            Task<ApiReply<RemovalResponse>> PurgeAsync() =>
                call.Api.PurgeQueueAsync(call.Get(queue), call.Get(parked), call.Get(permanent), call.Cancellation);
            if (await ChangePreview.ShowAsync(call, PurgeAsync))
            {
                return;
            }

            if (!call.Get(yes))
            {
                QueueResponse counts = (await call.Api.GetQueueAsync(call.Get(queue), call.Cancellation)).Value;
                long messages =
                    counts.Stored ?? (counts.Ready + counts.Delayed + counts.Blocked + (call.Get(parked) ? counts.Parked : 0));
                await ChangePreview.ConfirmRemovalAsync(
                    call, $"{Plural.Of(messages, "message")} of the queue {call.Get(queue)} will be removed", PurgeAsync);
            }

            ApiReply<RemovalResponse> reply = await PurgeAsync();
            call.Print(reply, TrashCommand.WithUndo(call, $"{Plural.Of(reply.Value.Messages, "message")} removed", reply.Value));
        });
    }
}
