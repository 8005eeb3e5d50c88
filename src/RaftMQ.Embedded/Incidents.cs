using RaftMQ.Contracts;

namespace RaftMQ.Embedded;

/// <summary>The client errors and the dropped messages of a broker, the oldest first. Immutable.</summary>
internal sealed record Incidents(ClientErrorReport[] Errors, (string VirtualHost, DropResponse Drop)[] Drops)
{
    /// <summary>Each entry stands for many equal incidents. Only the newest entries are kept.</summary>
    private const int MaxEntries = 100;

    public static Incidents None { get; } = new([], []);

    /// <summary>How many older entries are left out.</summary>
    public int Omitted { get; private init; }

    public Incidents Plus(Incidents later) =>
        new([.. Errors.Concat(later.Errors).TakeLast(MaxEntries)], [.. Drops.Concat(later.Drops).TakeLast(MaxEntries)])
        {
            Omitted = Omitted + later.Omitted + Math.Max(0, Errors.Length + later.Errors.Length - MaxEntries)
                + Math.Max(0, Drops.Length + later.Drops.Length - MaxEntries),
        };
}
