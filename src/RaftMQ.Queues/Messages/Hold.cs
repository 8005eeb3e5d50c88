namespace RaftMQ.Queues.Messages;

/// <summary>A message that is not ready.</summary>
/// <param name="Holder">See <see cref="Messages.Holder"/>.</param>
/// <param name="UntilMs">The log time at which the hold ends, in milliseconds; <see cref="long.MaxValue"/> for never.</param>
internal readonly record struct Hold(Message Message, ulong Holder, long UntilMs) : IPageValue
{
    public uint Bytes => Message.Length;
}
