using System.Runtime.CompilerServices;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>Requests that have ended use no memory.</summary>
public sealed class RequestMemoryTests
{
    [Fact]
    public void A_finished_request_is_released_while_an_older_one_is_undecided()
    {
        var cluster = new TestCluster(seed: 51, nodes: 3);
        TestNode follower = WithQueue(cluster);
        cluster.Do(follower.Id, Ask.Create("invoices"));
        PendingOperation undecided = follower.Submit(Ask.Pop("invoices") with { WaitMs = 60_000 });
        cluster.Settle();

        WeakReference finished = Finish(() => follower.Submit(Ask.Publish("orders", "m"u8)),
            request => cluster.Until(() => request.HasEnded));
        WeakReference read = Finish(follower.AskQueues, request => cluster.Until(() => request.HasEnded));
        Collect();

        undecided.HasEnded.ShouldBeFalse();
        finished.IsAlive.ShouldBeFalse();
        read.IsAlive.ShouldBeFalse();
    }

    private static TestNode WithQueue(TestCluster cluster)
    {
        cluster.StartAndElect();
        TestNode follower = cluster.Running.First(node => node != cluster.Leader);
        cluster.Do(follower.Id, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);
        return follower;
    }

    /// <summary>A method of its own, so that no local variable holds the request afterwards.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Finish<T>(Func<T> begin, Action<T> finish)
        where T : class
    {
        T request = begin();
        finish(request);
        return new WeakReference(request);
    }

    private static void Collect()
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
    }
}
