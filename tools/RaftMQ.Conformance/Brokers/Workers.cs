using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Brokers;

/// <summary>
/// The workers of a program. Timing decides which worker gets which job, so their deliveries are not compared. This class keeps
/// the books of the jobs instead, and reports what must hold in any order. A busy worker keeps its jobs. An idle worker
/// acknowledges each job at once.
/// </summary>
internal sealed class Workers
{
    private readonly Dictionary<ClientChannel, Worker> _workers = [];
    private readonly HashSet<Job> _delivered = [];
    private readonly HashSet<Job> _done = [];

    /// <summary>The queues that may have lost jobs, because a consumer with <c>no-ack</c> closed while jobs moved.</summary>
    private readonly HashSet<string> _mayHaveLost = [];

    /// <summary>The number of deliveries to all workers.</summary>
    public int Deliveries { get; private set; }

    /// <summary>Executes a step of a worker. A new worker is busy.</summary>
    /// <param name="overlaps">Whether the step is sent together with other steps.</param>
    public void Send(ClientChannel channel, Method step, bool overlaps)
    {
        Worker worker = _workers.GetValueOrDefault(channel) ?? (_workers[channel] = new Worker(channel));
        switch (step.Name)
        {
            case "worker.busy" or "worker.idle":
                worker.IsIdle = step.Name == "worker.idle";
                AcknowledgeIfIdle(worker);
                return;
            case "basic.ack" or "basic.nack" or "basic.reject":
                Settle(worker, step);
                return;
            case "basic.qos":
                step = worker.SetPrefetch(step);
                break;
            case "basic.consume":
                worker.Consumers[step.ConsumerTag] = new Consumer(step.Queue, step.Fields.Flag("no-ack"), worker.NextPrefetch);
                break;
            case "channel.close":
                worker.IsClosing = true;
                _mayHaveLost.UnionWith(worker.Consumers.Values.Where(each => each.NoAck && overlaps).Select(each => each.Queue));
                break;
        }

        channel.Send(step);
    }

    /// <summary>Handles an event on the channel of a worker.</summary>
    /// <param name="deliveryTag">The tag, if the event is a delivery.</param>
    /// <returns>The events to compare. A delivery gives an event only if it is the first that breaks a rule.</returns>
    public Method[] Receive(ClientChannel channel, Method seen, long deliveryTag)
    {
        Worker worker = _workers[channel];
        if (seen.Name == "basic.cancel-ok")
        {
            worker.Consumers.Remove(seen.ConsumerTag);
        }

        if (seen.Name != "basic.deliver" || !worker.Consumers.TryGetValue(seen.ConsumerTag, out Consumer? consumer))
        {
            return [seen];
        }

        // A closing worker returns the job. Another worker may already have finished that job when this delivery is read.
        if (worker.IsClosing && !consumer.NoAck)
        {
            return [];
        }

        Deliveries++;
        var job = new Job(consumer.Queue, seen.Body);
        string? error = FindError(worker, consumer, job, seen);
        _delivered.Add(job);
        if (consumer.NoAck)
        {
            _done.Add(job);
        }
        else
        {
            worker.Unacked.Add(new Delivery(job, consumer, deliveryTag));
            AcknowledgeIfIdle(worker);
        }

        bool isNew = error is not null && worker.Errors.Add(error);
        return isNew ? [new Method(seen.Channel, "worker.error", new Table { [error!] = true })] : [];
    }

    /// <summary>Forgets the worker of a closed channel. Its jobs belong to their queues again.</summary>
    public void Remove(ClientChannel channel) => _workers.Remove(channel);

    /// <summary>
    /// Replaces the number of ready jobs by two facts that no order changes. <c>total</c> is the sum of the ready, unacked and
    /// finished jobs. <c>free-worker</c> names a worker that has room, although the queue has a ready job for it.
    /// </summary>
    public Method Summarize(Method state)
    {
        string queue = state.Queue;
        Table fields = state.Fields.Without("messages");
        if (!_mayHaveLost.Contains(queue))
        {
            fields["total"] = state.Messages + _done.Count(job => job.Queue == queue)
                + _workers.Values.Sum(worker => worker.Unacked.Count(delivery => delivery.Job.Queue == queue));
        }

        Worker? free = _workers.Values.FirstOrDefault(
            worker => worker.Consumers.Values.Any(consumer => consumer.Queue == queue && worker.HasRoom(consumer)));
        if (state.Messages > 0 && free is not null)
        {
            fields["free-worker"] = (long)free.Channel.Number;
        }

        return state.With(fields);
    }

    private string? FindError(Worker worker, Consumer consumer, Job job, Method seen)
    {
        bool isUnacked = _workers.Values.Any(other => !other.IsClosing && other.Unacked.Exists(each => each.Job == job));
        (bool IsBroken, string Name)[] rules =
        [
            (_done.Contains(job), "finished-job-again"),
            (isUnacked, "job-at-two-workers"),
            (_delivered.Contains(job) && !seen.Fields.Flag("redelivered"), "not-marked-as-redelivered"),
            (!worker.HasRoom(consumer), "above-prefetch"),
            (seen.Fields.Flag("tag-out-of-order"), "tag-out-of-order"),
        ];
        return rules.FirstOrDefault(rule => rule.IsBroken).Name;
    }

    private void AcknowledgeIfIdle(Worker worker)
    {
        while (worker is { IsIdle: true, IsClosing: false, Unacked.Count: > 0 })
        {
            Settle(worker, new Method(worker.Channel.Number, "basic.ack", []));
        }
    }

    /// <summary>Settles the one job that <c>pick</c> selects. Does nothing if the worker has no job.</summary>
    private void Settle(Worker worker, Method step)
    {
        if (worker.Unacked.Count == 0)
        {
            return;
        }

        Delivery picked = worker.Unacked[(worker.Unacked.Count + (int)step.Fields.Integer("pick")) % worker.Unacked.Count];
        worker.Unacked.Remove(picked);
        _done.UnionWith(step.Fields.Flag("requeue") ? [] : [picked.Job]);
        worker.Channel.Send(step.With(step.Fields.Without("pick", "multiple").With("delivery-tag", picked.Tag)));
    }

    private sealed record Job(string Queue, string Body);

    private sealed record Delivery(Job Job, Consumer Consumer, long Tag);

    /// <param name="Prefetch">The limit of this consumer alone; 0 for none.</param>
    private sealed record Consumer(string Queue, bool NoAck, long Prefetch);

    private sealed class Worker(ClientChannel channel)
    {
        /// <summary>The limit for all consumers together; 0 for none.</summary>
        private long _sharedPrefetch;

        public ClientChannel Channel => channel;

        public Dictionary<string, Consumer> Consumers { get; } = [];

        public List<Delivery> Unacked { get; } = [];

        public HashSet<string> Errors { get; } = [];

        /// <summary>The limit for each consumer that starts later; 0 for none.</summary>
        public long NextPrefetch { get; private set; }

        public bool IsIdle { get; set; }

        public bool IsClosing { get; set; }

        public bool HasRoom(Consumer consumer) => consumer.NoAck
            || (IsBelow(Unacked.Count, _sharedPrefetch)
                && IsBelow(Unacked.Count(delivery => ReferenceEquals(delivery.Consumer, consumer)), consumer.Prefetch));

        /// <returns>The step to send. Celery wants a shared prefetch, but sets <c>global</c> only for RabbitMQ.</returns>
        public Method SetPrefetch(Method step)
        {
            if (step.IsOfCelery || step.Fields.Flag("global"))
            {
                _sharedPrefetch = step.Fields.Integer("prefetch-count");
            }
            else
            {
                NextPrefetch = step.Fields.Integer("prefetch-count");
            }

            return step.IsOfCelery ? step.With(step.Fields.With("global", channel.Socket.ServerProduct == "RabbitMQ")) : step;
        }

        private static bool IsBelow(int count, long limit) => limit == 0 || count < limit;
    }
}
