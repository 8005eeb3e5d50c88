namespace RaftMQ.Simulation.Runs;

/// <summary>Counts how often a simulation reached each situation.</summary>
internal sealed class SituationCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<Situation>().Length];

    public IReadOnlyList<long> Counts => _counts;

    public void Count(Situation situation, long times = 1) => _counts[(int)situation] += times;

    public void CountIf(bool isReached, Situation situation) => Count(situation, isReached ? 1 : 0);
}
