namespace RaftMQ.Conformance.Programs;

// This part of the generator makes programs in which several workers compete for the jobs of several queues. The client checks
// rules that hold in any order (Brokers/Workers.cs), so the generator need not know which worker has which job.
internal sealed partial class Generator
{
    /// <summary>The channels of the running workers, and whether their consumers share one prefetch.</summary>
    private readonly List<(int Channel, bool Shares)> _workers = [];
    private string[] _jobQueues = [];

    private List<Method> BuildWithWorkers()
    {
        _jobQueues = [.. Enumerable.Range(0, Pick(1, 2, 3, 4, 4)).Select(index => $"{Method.Jobs}{index}")];
        Pipeline(1, [.. _jobQueues.Select(queue => $"queue.declare queue={queue}")]);
        Flush();
        for (int action = _random.Next(8, 16); action > 0; action--)
        {
            int any = _workers.Count > 0 ? 1 : 0;
            AddOneOf(
            [
                (10, PublishJobs),
                (_workers.Count switch { < 2 => 20, < 4 => 4, _ => 0 }, StartWorker),
                (4 * any, () => Add(Pick(_workers).Channel, $"worker.{Word("idle busy")}")),
                (5 * any, SettleJobs),
                (2 * any, StopWorker),
                (_consumers.Count > 0 ? 2 : 0, Cancel),
                (_workers.Exists(worker => worker.Shares) ? 3 : 0, ChangeSharedPrefetch),
                (1, ConsumeBriefly),
            ]);
        }

        // The last worker must get every job that is not finished.
        _workers.ForEach(worker => Pipeline(worker.Channel, "channel.close"));
        Pipeline(Method.FirstWorker, "worker.idle");
        Pipeline(Method.FirstWorker, [.. _jobQueues.Select(queue => $"basic.consume queue={queue} consumer-tag=drain-{queue}")]);
        Flush();
        return _steps;
    }

    private void PublishJobs()
    {
        for (int count = Pick(1, 2, 4, 6); count > 0; count--)
        {
            Pipeline(1, $"basic.publish routing-key={Pick<string>(_jobQueues)} body=m{++_messages} {Maybe(25, "copies=3")}");
        }

        Flush();
    }

    private void StartWorker()
    {
        bool isCelery = Chance(35);
        bool isGlobal = !isCelery && Chance(70);
        int channel = Enumerable.Range(isCelery ? Method.FirstCeleryWorker : Method.FirstWorker + 2, 4)
            .First(number => !_workers.Exists(worker => worker.Channel == number));
        _workers.Add((channel, isCelery || isGlobal));
        Pipeline(channel, $"worker.{Word("idle busy busy")}");
        Pipeline(channel, $"basic.qos prefetch-count={Word("1 1 1 2 3")} {(isGlobal ? "global" : "")}");
        foreach (string queue in Chance(70) ? _jobQueues : _jobQueues.Where(_ => Chance(60)))
        {
            _consumers.Add((channel, $"c{_steps.Count}", queue));
            Pipeline(channel, $"basic.consume queue={queue} consumer-tag={_consumers[^1].Tag}");
        }

        Flush();
    }

    private void SettleJobs()
    {
        for (int count = Pick(1, 2, 3); count > 0; count--)
        {
            string how = Pick("basic.ack", "basic.ack", "basic.nack requeue", "basic.reject requeue");
            Pipeline(Pick(_workers).Channel, $"{how} pick={_random.Next(3)}");
        }

        MaybeWithNewJobs();
    }

    private void StopWorker()
    {
        int channel = Pick(_workers).Channel;
        _workers.RemoveAll(worker => worker.Channel == channel);
        _consumers.RemoveAll(consumer => consumer.Channel == channel);
        if (Chance(50))
        {
            Add(channel, Word("socket.kill connection.close"));
            return;
        }

        Pipeline(channel, Chance(50) ? ["basic.ack pick=0", "channel.close"] : ["channel.close"]);
        MaybeWithNewJobs();
    }

    /// <summary>Celery raises its prefetch for each task with a countdown, and lowers it when the task is due.</summary>
    private void ChangeSharedPrefetch()
    {
        int channel = Pick(_workers.FindAll(worker => worker.Shares)).Channel;
        Add(channel, $"basic.qos prefetch-count={Word("1 2 3 5")} {(channel < Method.FirstCeleryWorker ? "global" : "")}");
    }

    /// <summary>A consumer with <c>no-ack</c> leaves while the broker is still sending a backlog to it.</summary>
    private void ConsumeBriefly()
    {
        const int Channel = Method.FirstWorker + 1;
        string queue = $"{Method.Jobs}-backlog{_steps.Count}";
        Pipeline(1, $"queue.declare queue={queue}");
        Add(1, $"basic.publish routing-key={queue} body=m{++_messages} {Pick("copies=40", "copies=100 size=50000")}");
        Pipeline(Channel, $"basic.consume queue={queue} consumer-tag=brief no-ack");
        Pipeline(Channel, Chance(80) ? [Method.Pause] : []);
        Add(Channel, "channel.close");
        Add(Channel, $"basic.consume queue={queue} consumer-tag=rest no-ack");
        Add(Channel, "channel.close");
    }

    /// <summary>Ends a pipeline, sometimes with publishes that race with its other steps.</summary>
    private void MaybeWithNewJobs() => (Chance(50) ? PublishJobs : (Action)Flush)();
}
