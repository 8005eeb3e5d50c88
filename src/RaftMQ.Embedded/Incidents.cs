using RaftMQ.Contracts;

namespace RaftMQ.Embedded;

/// <summary>The client errors and the dropped messages of a broker, the oldest first. Immutable.</summary>
internal sealed record Incidents(ClientErrorReport[] Errors, (string VirtualHost, DropResponse Drop)[] Drops)
{
    /// <summary>Each entry stands for many equal incidents. Only the newest entries are kept.</summary>
    private const int MaxEntries = 100;

    public static Incidents None { get; } = new([], []);

    /// <summary>How many entries are left out of <see cref="Errors"/>.</summary>
    public int OmittedErrors { get; private init; }

    /// <summary>How many entries are left out of <see cref="Drops"/>, here or already by the journal.</summary>
    public int OmittedDrops { get; init; }

    public Incidents Plus(Incidents later) =>
        new([.. Errors.Concat(later.Errors).TakeLast(MaxEntries)], [.. Drops.Concat(later.Drops).TakeLast(MaxEntries)])
        {
            OmittedErrors = OmittedErrors + later.OmittedErrors + Math.Max(0, Errors.Length + later.Errors.Length - MaxEntries),
            OmittedDrops = OmittedDrops + later.OmittedDrops + Math.Max(0, Drops.Length + later.Drops.Length - MaxEntries),
        };
}
