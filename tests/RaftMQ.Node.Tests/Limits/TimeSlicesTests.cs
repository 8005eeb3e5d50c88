using System.Diagnostics;
using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

public sealed class TimeSlicesTests
{
    private static readonly TimeSpan LongerThanASlice = TimeSpan.FromMilliseconds(3);

    [Fact]
    public void Work_of_no_tenant_never_waits()
    {
        Work();

        TimeSlices.YieldAsync().ShouldBeSameAs(Task.CompletedTask);
    }

    [Fact]
    public async Task Work_after_an_await_counts_for_all_connections_of_the_tenant()
    {
        var tenant = new TimeSlices(() => false);

        var resumed = new TaskCompletionSource();
        async Task WorkAfterAnAwaitAsync()
        {
            tenant.Enter();
            await resumed.Task.ConfigureAwait(false);
            Work();
        }

        // The work runs inside SetResult. So its thread has charged the tenant before the next step begins.
        await RunOnPool(() =>
        {
            Task work = WorkAfterAnAwaitAsync();
            resumed.SetResult();
            return work;
        });

        await RunOnPool(() =>
        {
            tenant.Enter();
            Task turn = TimeSlices.YieldAsync();
            turn.ShouldNotBeSameAs(Task.CompletedTask);
            return turn;
        });
    }

    [Fact]
    public async Task Many_busy_connections_of_a_tenant_do_not_stand_before_a_neighbour()
    {
        const int Connections = 300;
        var tenant = new TimeSlices(() => false);
        int done = 0;
        Task[] connections = [.. Enumerable.Range(0, Connections).Select(_ => RunOnPool(async () =>
        {
            tenant.Enter();
            await TimeSlices.YieldAsync();
            Work();
            Interlocked.Increment(ref done);
        }))];

        int doneBeforeNeighbour = 0;
        Task neighbour = RunOnPool(() => Task.FromResult(doneBeforeNeighbour = Volatile.Read(ref done)));
        int doneWhenQueued = Volatile.Read(ref done);
        await neighbour;

        (doneBeforeNeighbour - doneWhenQueued).ShouldBeLessThan(Connections * 3 / 4);
        await Task.WhenAll(connections);
    }

    [Fact]
    public async Task A_busy_tenant_pauses_while_the_heap_is_almost_gone()
    {
        var tenant = new TimeSlices(isHeapAlmostGone: () => true);
        long began = Stopwatch.GetTimestamp();

        await RunOnPool(async () =>
        {
            tenant.Enter();
            for (int i = 0; i < 5; i++)
            {
                Work();
                await TimeSlices.YieldAsync();
            }
        });

        Stopwatch.GetElapsedTime(began).ShouldBeGreaterThan(TimeSpan.FromMilliseconds(200));
    }

    /// <summary>Uses the common queue of the pool, as the events of sockets do.</summary>
    private static Task RunOnPool(Func<Task> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default).Unwrap();

    private static void Work()
    {
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < LongerThanASlice)
        {
            Thread.SpinWait(100);
        }
    }
}
