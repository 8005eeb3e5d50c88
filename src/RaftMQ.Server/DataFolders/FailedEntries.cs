using RaftMQ.Replica.Apply;

namespace RaftMQ.Server.DataFolders;

/// <summary>Tells the operator which log entry cannot be applied. A node and <c>raftmq recover</c> use the same words.</summary>
internal static class FailedEntries
{
    public const string Guide = "docs/operations/recover-a-cluster.md#a-failed-entry";

    /// <summary>Writes the stack trace for a bug report, and returns the failure that ends the command.</summary>
    public static CommandFailedException Report(EntryFailedException failure, string advice)
    {
        Console.Error.WriteLine(failure.InnerException);
        return new CommandFailedException(ExitCode.EntryFailed, $"{Describe(failure)}; {advice}");
    }

    /// <summary>The entry, the operation, the user and the cause, on one line.</summary>
    public static string Describe(EntryFailedException failure)
    {
        string entry = $"entry {failure.Entry.Index} cannot be applied";
        if (!Batch.TryRead(failure.Entry.Payload, out Batch batch))
        {
            return $"{entry}: it has requests that this program does not know";
        }

        int place = Math.Min(failure.Place, batch.Count - 1);
        (Request request, Utf8Text user) = batch.WithUsers().ElementAt(place);
        string sender = user.IsEmpty ? " by a node itself" : "";
        string cause = failure.InnerException is OutOfMemoryException
            ? "ran out of memory (give the process more memory first)"
            : $"failed with {failure.InnerException!.GetType().Name} (a bug, please report it)";
        return $"{entry}: request {place + 1} of {batch.Count}, {EntryText.Describe(request, user)}{sender}, {cause}";
    }
}
