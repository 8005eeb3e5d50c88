namespace RaftMQ.Node.Tests;

public sealed class WakeSignalTests
{
    private const int ForeverMs = int.MaxValue;

    [Fact]
    public void Two_threads_that_wake_each_other_lose_no_signal()
    {
        const int Turns = 20_000;
        WakeSignal[] signals = [new(), new()];
        int turn = 0;
        Thread[] threads = [.. Enumerable.Range(0, 2).Select(own => new Thread(() => Play(own)) { IsBackground = true })];

        Array.ForEach(threads, thread => thread.Start());

        threads.ShouldAllBe(thread => thread.Join(TimeSpan.FromMinutes(1)));

        void Play(int own)
        {
            for (int next = own; next < Turns; next += 2)
            {
                while (Volatile.Read(ref turn) != next)
                {
                    signals[own].Wait(ForeverMs);
                }

                Volatile.Write(ref turn, next + 1);
                signals[1 - own].Set();
            }
        }
    }

    [Fact]
    public void A_signal_ends_only_one_wait()
    {
        var signal = new WakeSignal();
        signal.Set();
        signal.Set();
        signal.Wait(ForeverMs);
        long began = TimeProvider.System.GetTimestamp();

        // A signal of the operating system may end one of these waits early.
        signal.Wait(30);
        signal.Wait(30);

        TimeProvider.System.GetElapsedTime(began).TotalMilliseconds.ShouldBeInRange(25, 20_000);
    }
}
