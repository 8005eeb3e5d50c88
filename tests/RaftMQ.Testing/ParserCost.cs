using System.Diagnostics;

namespace RaftMQ.Testing;

/// <summary>The bounds of a fuzz test: the time and the memory for an input grow with its size, and no faster.</summary>
public static class ParserCost
{
    /// <summary>Far above the cost of a debug build, and far below quadratic work on thousands of items.</summary>
    private static readonly TimeSpan PerByte = TimeSpan.FromMicroseconds(3), PerInput = TimeSpan.FromMilliseconds(20);

    /// <summary>The fastest attempt counts, because a busy machine and the compiler only add time.</summary>
    private const int Attempts = 10;

    /// <returns>The result of the parser.</returns>
    public static bool Require(byte[] input, int allocatedPerByte, Func<byte[], bool> parse)
    {
        TimeSpan allowed = PerInput + (input.Length * PerByte);
        for (int attempt = 1; ; attempt++)
        {
            long began = Stopwatch.GetTimestamp();
            long before = GC.GetAllocatedBytesForCurrentThread();
            bool result = parse(input);
            long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            TimeSpan spent = Stopwatch.GetElapsedTime(began);

            string shown = $"{input.Length} bytes: {Convert.ToHexString(input, 0, Math.Min(input.Length, 300))}";
            allocated.ShouldBeLessThan(((long)allocatedPerByte * input.Length) + 65_536, shown);
            if (spent <= allowed || attempt == Attempts)
            {
                spent.ShouldBeLessThanOrEqualTo(allowed, shown);
                return result;
            }
        }
    }
}
