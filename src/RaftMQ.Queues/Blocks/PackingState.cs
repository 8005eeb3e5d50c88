namespace RaftMQ.Queues.Blocks;

/// <summary>What a queue remembers about packing, beside its blocks. Always the default before cluster version 5.</summary>
/// <param name="UsedPrepayment">The bytes of the queue's prepayment that unpacked messages use now.</param>
/// <param name="YieldsUntilMs">The log time at which <see cref="Queue.YieldsMemory"/> ends; 0 if it does not hold.</param>
internal readonly record struct PackingState(PackingPass OfReady, PackingPass OfParked, long UsedPrepayment, long YieldsUntilMs)
{
    public const int MaxEncodedBytes = (2 * (8 + 9)) + 9 + 9;

    public static PackingState Read(ref PayloadReader reader) => new(
        new PackingPass(reader.UInt64(), reader.Number(EngineLimits.Highest)),
        new PackingPass(reader.UInt64(), reader.Number(EngineLimits.Highest)),
        reader.Number(EngineLimits.Highest),
        reader.Number(long.MaxValue));

    public void Write(PayloadWriter writer)
    {
        foreach (PackingPass pass in (ReadOnlySpan<PackingPass>)[OfReady, OfParked])
        {
            writer.UInt64(pass.From);
            writer.Number(pass.Skipped);
        }

        writer.Number(UsedPrepayment);
        writer.Number(YieldsUntilMs);
    }

    public ulong HashIn(uint queue) => RecordHash.Of(
        HashSeeds.Of(HashSeeds.Packing, queue), OfReady.From, (ulong)OfReady.Skipped, OfParked.From, (ulong)OfParked.Skipped,
        (ulong)UsedPrepayment, (ulong)YieldsUntilMs);

    /// <param name="holder">0 or <see cref="Holder.Parked"/>.</param>
    public PackingPass PassOf(ulong holder) => holder == 0 ? OfReady : OfParked;

    /// <inheritdoc cref="PassOf"/>
    public PackingState With(ulong holder, PackingPass pass) =>
        holder == 0 ? this with { OfReady = pass } : this with { OfParked = pass };
}

/// <summary>
/// How far packing has come in the ordinary messages of a holder. Packing skips a range whose block would cost more than it
/// frees. Without this record, each request would look at all those ranges again.
/// </summary>
/// <param name="From">The position at which packing continues. With 0, it begins a new pass over all messages.</param>
/// <param name="Skipped">So many ordinary messages are no reason to pack.</param>
internal readonly record struct PackingPass(ulong From, long Skipped)
{
    /// <summary>
    /// The next pass waits until half as many messages have arrived as this one has skipped. So each message is examined only a
    /// few times.
    /// </summary>
    public PackingPass Ended => new(From: 0, Skipped + (Skipped / 2));

    public PackingPass WithoutOneMessage => Skipped > 1 ? this with { Skipped = Skipped - 1 } : default;
}
