using System.Diagnostics;

namespace RaftMQ.Bench.Measures;

/// <summary>The processor time that some processes have used together since their start.</summary>
internal static class ProcessorTime
{
    public static TimeSpan Of(IEnumerable<int> processIds) => processIds.Aggregate(TimeSpan.Zero, (sum, id) =>
    {
        using var process = Process.GetProcessById(id);
        return sum + process.TotalProcessorTime;
    });
}
