namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Adds the notes of a settlement to the <see cref="Origin"/> of a message (src/RaftMQ.Queues/README.md#notes). A settlement
/// frees space, and must not fail. So the notes are dropped if memory is scarce, or if the request has reached its work limit.
/// </summary>
internal sealed class Noting(EngineState state, RequestScope scope, Space space)
{
    /// <param name="message">A detached message.</param>
    /// <returns>The message, which may have got an origin.</returns>
    public Message Add(Queue queue, ulong position, in Message message, FieldTable notes)
    {
        Origin? before = queue.Messages.OriginOf(position, message);

        // Without memory for more notes, the new notes may still replace old ones.
        foreach (int maxBytes in (ReadOnlySpan<int>)[MessageNotes.MaxBytes, before?.Notes.Encoded.Length ?? 0])
        {
            if (maxBytes > 0 && scope.Work <= state.Limits.MaxWorkPerRequest && TryAdd(queue, position, before, notes, maxBytes))
            {
                scope.Results.NoteLimits.Add(maxBytes);
                return message.Returned(Message.Flag.HasOrigin);
            }
        }

        scope.Results.NoteLimits.Add(0);
        return message;
    }

    private bool TryAdd(Queue queue, ulong position, Origin? before, FieldTable notes, int maxBytes)
    {
        FieldTable old = before?.Notes ?? default;
        scope.Work += (old.Encoded.Length + notes.Encoded.Length) / Work.HeaderBytesPerStep;
        if (MessageNotes.Merge(old, notes, maxBytes) is not { IsEmpty: false } merged)
        {
            return false;
        }

        Origin after = Origin.WithNotes(before, merged)!;
        scope.Work += Work.Copy + (after.Deaths.Count * Work.Message) + (after.Encoded.Length / Work.BytesPerStep);
        if (!space.HasMemoryForNotes(queue.Host, queue.Messages.BytesOfReplacingOrigin(position, after)))
        {
            return false;
        }

        queue.Messages.ReplaceOrigin(position, after);
        return true;
    }
}
