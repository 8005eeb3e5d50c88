using System.Text.Json;
using System.Text.Json.Serialization;
using RaftMQ.Simulation;

namespace RaftMQ.Simulator.Search;

/// <summary>One part of a sequence: many similar requests. <see cref="Tenant"/> turns the values into requests.</summary>
/// <param name="Family">Selects one of a few sets of queues. All queues of a family get what is published to it.</param>
/// <param name="Count">How many objects or messages the step adds.</param>
/// <param name="Percent">How many of the existing objects or deliveries the step removes or settles.</param>
/// <param name="Width">The stride or short run of the <paramref name="Order"/>, and the number of arguments or headers.</param>
/// <param name="Variant">Selects a type of queue or exchange, an outcome, or the kind of objects to remove.</param>
internal sealed record Step(
    StepKind Kind, int Family, int Count, int Percent, KeyOrder Order, int Width, int NameBytes, int Variant, Features Features)
{
    public const int Families = 2;

    private const int MaxCount = 1 << 16;

    private static readonly JsonSerializerOptions Json = new()
    {
        Converters = { new JsonStringEnumConverter(allowIntegerValues: false) },
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>A new step is small, so that it is cheap to try.</summary>
    public static Step Draw(RandomSource random) => new(
        random.OneOf<StepKind>(Enum.GetValues<StepKind>()),
        Family: random.Percent(80) ? 0 : random.Below(Families),
        Count: (int)random.Between(1, 1 << (2 + random.Below(10))),
        Percent: random.OneOf([10, 50, 66, 75, 90, 99, 100]),
        random.OneOf<KeyOrder>(Enum.GetValues<KeyOrder>()),
        Width: random.OneOf([1, 2, 8, 64, 256, 512, 2_048]),
        NameBytes: random.OneOf([0, 16, 64, byte.MaxValue]),
        Variant: random.Below(1_000),
        DrawFeatures(random, percent: 30));

    public static Features DrawFeatures(RandomSource random, int percent) =>
        Enum.GetValues<Features>().Where(_ => random.Percent(percent)).Aggregate(Features.None, (all, each) => all | each);

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    /// <exception cref="JsonException">The text is no step.</exception>
    public static Step Parse(string line) => JsonSerializer.Deserialize<Step>(line, Json) is
    {
        Family: >= 0 and < Families, Count: > 0 and <= MaxCount, Percent: >= 0 and <= 100, Width: > 0 and <= 2_048,
        NameBytes: >= 0 and <= byte.MaxValue, Variant: >= 0,
    } step ? step : throw new JsonException("a value is out of range");

    /// <summary>A copy in which one value is drawn again.</summary>
    public Step Mutate(RandomSource random)
    {
        Step other = Draw(random);
        return random.Below(10) switch
        {
            0 => this with { Family = other.Family },
            1 => this with { Count = other.Count },
            2 => Times(2 + random.Below(7)),
            3 => this with { Percent = other.Percent },
            4 => this with { Order = other.Order },
            5 => this with { Width = other.Width },
            6 => this with { NameBytes = other.NameBytes },
            7 => this with { Variant = other.Variant },
            _ => this with { Features = Features ^ random.OneOf<Features>(Enum.GetValues<Features>()) },
        };
    }

    public Step Times(int factor) => this with { Count = Math.Min(Count * factor, MaxCount) };

    public bool Has(Features feature) => Features.HasFlag(feature);

    /// <summary>The numbers from 0 to below <paramref name="count"/>, in the <see cref="Order"/>.</summary>
    public IEnumerable<int> Keys(int count)
    {
        var random = new RandomSource((ulong)Variant);
        IEnumerable<int> rising = Enumerable.Range(0, count);

        // Long runs grow with the step, so that a larger step shows more of the same effect.
        int runLength = Width > 8 ? Math.Max(1, count / 2) : Width;
        return Order switch
        {
            KeyOrder.Rising => rising,
            KeyOrder.Falling => rising.Reverse(),
            KeyOrder.FallingRuns => rising.Chunk(runLength).SelectMany(Enumerable.Reverse),
            KeyOrder.RisingRuns => rising.Chunk(runLength).Reverse().SelectMany(run => run),
            KeyOrder.Strided => rising.OrderBy(key => key % Width),
            KeyOrder.OutsideIn => rising.Select(i => i % 2 == 0 ? i / 2 : count - 1 - (i / 2)),
            KeyOrder.Shuffled => rising.OrderBy(_ => random.Next()),
            _ => throw new InvalidOperationException($"{Order} is no order"),
        };
    }

    public override string ToString() => JsonSerializer.Serialize(this, Json);
}

internal enum StepKind
{
    DeclareQueues,
    DeclareExchanges,

    /// <summary>Puts an exchange in front of the family.</summary>
    PrependExchange,

    /// <summary>Puts a chain of queues in front of the family, each of which dead-letters its messages at once.</summary>
    PrependDeadLetterChain,
    Bind,
    SetPolicies,
    Subscribe,
    StoreOffsets,
    Publish,
    Receive,
    Settle,

    /// <summary>Removes some of the queues, exchanges, bindings, policies, consumers or offsets.</summary>
    Remove,
    Purge,
    Wait,

    /// <summary>Captures the state, as a snapshot does.</summary>
    Capture,

    /// <summary>Restores an entry of the trash, and is interrupted after <see cref="Step.Count"/> requests.</summary>
    Restore,

    /// <summary>Sets the limit of the memory, so that <see cref="Step.Percent"/> of it are in use.</summary>
    Limit,

    /// <summary>Gives new blocks <see cref="Step.Width"/> positions, and lets purges and restores take as small steps.</summary>
    ShrinkBlocks,
}

/// <summary>The order of the delays, leases, priorities, groups and names of a step, and of its removals.</summary>
internal enum KeyOrder
{
    Rising,
    Falling,

    /// <summary>2 1 0, 5 4 3, 8 7 6.</summary>
    FallingRuns,

    /// <summary>6 7 8, 3 4 5, 0 1 2.</summary>
    RisingRuns,

    /// <summary>0 3 6, 1 4 7, 2 5 8.</summary>
    Strided,

    /// <summary>0 8 1 7 2 6.</summary>
    OutsideIn,
    Shuffled,
}

[Flags]
internal enum Features
{
    None = 0,
    Delay = 1 << 0,
    Priority = 1 << 1,
    TimeToLive = 1 << 2,
    Groups = 1 << 3,
    Deduplication = 1 << 4,
    RequestKeys = 1 << 5,
    DistinctRoutingKeys = 1 << 6,

    /// <summary>Arguments of declarations and bindings, and headers of messages.</summary>
    Fields = 1 << 7,
    Transactions = 1 << 8,
    DeadLetters = 1 << 9,

    /// <summary>Routing keys have many words, and policies have regular expressions.</summary>
    Patterns = 1 << 10,
    LengthLimit = 1 << 11,

    /// <summary>Queues are full from the beginning. A message goes on to the other queues if one refuses it.</summary>
    Refusals = 1 << 12,

    /// <summary>Messages have a large header, and a headers exchange in front of a family asks for this header.</summary>
    LargeHeaders = 1 << 13,
    ReplaceKeys = 1 << 14,

    /// <summary>Routing keys and the notes of settlements are <see cref="Simulation.Invariants.Marks"/>.</summary>
    Marks = 1 << 15,
}
