using System.Runtime.CompilerServices;
using RaftMQ.Queues.Administration;

namespace RaftMQ.Queues.Tests.Apply;

public sealed class RequestRulesTests
{
    private readonly TestEngine _engine = new();

    /// <summary>One publish can reach thousands of queues, and no budget counts a queue that was deleted.</summary>
    [Fact]
    public void The_last_publish_does_not_keep_a_deleted_queue_in_memory()
    {
        WeakReference queue = PublishAndDelete();

        GC.Collect();

        queue.IsAlive.ShouldBeFalse();
        GC.KeepAlive(_engine);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference PublishAndDelete()
    {
        uint id = _engine.Declare("orders");
        _engine.Publish("orders", "m");
        var queue = new WeakReference(_engine.Engine.State.Queues.Find(id).ShouldNotBeNull());
        _engine.Do(new DeleteQueue(QueueName.Of("orders")) { IsPermanent = true });
        _engine.Wait(1);
        return queue;
    }
}
