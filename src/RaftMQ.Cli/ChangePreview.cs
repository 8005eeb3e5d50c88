namespace RaftMQ.Cli;

/// <summary>
/// <c>--dry-run</c>, and the question before a change that would drop messages (docs/operations/trash.md#preview-a-change).
/// </summary>
internal static class ChangePreview
{
    private const string DryRun = "--dry-run";

    /// <summary>How many changes are listed before the user is asked to confirm. A dry run shows more.</summary>
    private const int MaxLinesOfQuestion = 20;

    public static Option<bool> Option() => new(DryRun) { Description = "Show what the command would do, but change nothing." };

    public static Option<bool> Yes() => new("--yes")
    {
        Description = "Do not ask if the change drops messages. Without a terminal, such a change needs this option.",
    };

    public static bool IsDryRun(ApiCall call) => call.Arguments.GetValue<bool>(DryRun);

    /// <summary>Prints the preview if <c>--dry-run</c> is given, and returns whether it is.</summary>
    /// <param name="change">Sends the one request of the change.</param>
    public static async Task<bool> ShowAsync<T>(ApiCall call, Func<Task<T>> change)
        where T : ApiReply
    {
        if (!IsDryRun(call))
        {
            return false;
        }

        ApiReply<PreviewResponse> reply = await call.Api.PreviewAsync(change);
        call.Print(reply, CommandClient.IsTooOldForPreview(reply)
            ? throw new CommandFailedException(
                ExitCode.ClusterRefused, $"the node does not support {DryRun}; upgrade it to a newer version of raftmq")
            : TextOf(reply.Value));
        return true;
    }

    /// <summary>Makes a change and prints <paramref name="done"/>, unless <c>--dry-run</c> is given.</summary>
    public static async Task RunAsync<T>(ApiCall call, Func<Task<T>> change, string done)
        where T : ApiReply
    {
        if (!await ShowAsync(call, change))
        {
            call.Print(await change(), done);
        }
    }

    /// <summary>Like <see cref="ShowAsync"/>. Without <c>--dry-run</c>, it asks if the change would drop messages.</summary>
    /// <exception cref="CommandFailedException">The change would be refused, or the user has not confirmed it.</exception>
    public static async Task<bool> ShowOrConfirmAsync<T>(ApiCall call, Option<bool> yes, Func<Task<T>> change)
        where T : ApiReply
    {
        if (IsDryRun(call) || call.Get(yes))
        {
            return await ShowAsync(call, change);
        }

        ApiReply<PreviewResponse> reply = await call.Api.PreviewAsync(change);
        if (CommandClient.IsTooOldForPreview(reply))
        {
            // A question would break the scripts that have worked with that node so far.
            await CommandConsole.Error.WriteLineAsync(
                "warning: the node is too old for a preview, so this change may drop messages without a question");
        }
        else if (IsDestructive(reply.Value))
        {
            Confirm(call, reply.Value);
        }

        return false;
    }

    /// <summary>Asks before a removal, and says what cannot be undone.</summary>
    /// <param name="removal">What will happen, for example <c>the queue jobs will be deleted</c>.</param>
    public static async Task ConfirmRemovalAsync<T>(ApiCall call, string removal, Func<Task<T>> change)
        where T : ApiReply => call.Confirm(removal + UndoOf(await call.Api.PreviewAsync(change)));

    /// <summary>An incomplete preview counts, because the change may do anything.</summary>
    public static bool IsDestructive(PreviewResponse preview) =>
        preview is not { Complete: true, Dropped: 0, Expiring: null, Overdue: null, PasswordsReplaced: 0, RightsNarrowed: 0 }
        || ErasesTrash(preview);

    /// <inheritdoc cref="Confirmation.Require"/>
    public static void Confirm(ApiCall call, PreviewResponse preview)
    {
        foreach (string line in LinesOf(preview, MaxLinesOfQuestion))
        {
            CommandConsole.Error.WriteLine(line);
        }

        call.Confirm(preview.Summary);
    }

    public static string TextOf(PreviewResponse preview) =>
        string.Join('\n', LinesOf(preview, PreviewResponse.MaxChanges).Append(preview.Summary));

    private static bool ErasesTrash(PreviewResponse preview) => preview.Changes.Any(change => change.Kind == "trash entry");

    /// <summary>A node that has no memory for a preview must still be able to purge.</summary>
    private static string UndoOf(ApiReply<PreviewResponse> reply) => (reply.Kind == ReplyKind.Done ? reply.Value : null) switch
    {
        { Final: true, Permanent: { } lost } preview => $"; {Plural.Of(lost, "message")} will be lost permanently"
            + (ErasesTrash(preview) ? ", including earlier ones in the trash" : ""),
        { Final: true } => "; the trash cannot undo all of this",
        null or { Complete: false } => "; the node could not find out whether this can be undone",
        _ => "",
    };

    /// <summary>New objects are only counted, in the summary. They come last in the list.</summary>
    private static IEnumerable<string> LinesOf(PreviewResponse preview, int max)
    {
        PreviewChange[] shown = [.. preview.Changes.Where(change => change.Action != "create" || change.NarrowsRights == true)];
        bool isCut = shown.Length > max || (preview.Omitted > 0 && shown.Length == preview.Changes.Count);
        return shown.Take(max).Select(change => Table.Printable(change.Text)).Concat(isCut ? ["and more"] : []);
    }
}
