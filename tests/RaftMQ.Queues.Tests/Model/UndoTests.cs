using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>In random histories with snapshots and tight limits, a purge followed by a restore equals no purge.</summary>
public sealed class UndoTests
{
    private const int StepsPerTrial = 12;
    private const int MaxRequests = 1_000;

    [Fact]
    public void A_purge_and_its_restore_change_nothing_unless_an_eviction_or_a_refusal_is_reported()
    {
        List<string> outcomes = [];
        for (int seed = 0; seed < Effort.Of(quick: 12, gate: 60, full: 600); seed++)
        {
            var comparison = new Comparison();
            var history = new RandomHistory(seed, comparison.Model);
            for (int step = 1; step <= 5 * StepsPerTrial && !comparison.IsBeyondModel; step++)
            {
                comparison.Apply(history.Next(isTimeDue: comparison.Engine.NextAdvanceMs <= comparison.NowMs));
                outcomes.AddRange(step % StepsPerTrial == 0 ? Try(comparison, $"seed {seed}, step {step}") : []);
            }
        }

        outcomes.Count(outcome => outcome == "equal").ShouldBeGreaterThan(outcomes.Count / 2, string.Join(", ", outcomes));
    }

    /// <returns>What has happened; nothing if no queue is suitable.</returns>
    private static string[] Try(Comparison comparison, string where)
    {
        ModelEngine model = comparison.Model;

        // Consumers and unfinished work would also change the queue without a purge.
        ModelQueue? queue = model.Queues.Where(each => each is { Role: QueueRole.Ordinary, Owner: 0, Settings.AutoDelete: false }
            && each is { Name.IsOfExchange: false, Layers.Declaration.Durable: true, Consumers: [] })
            .MaxBy(each => each.Waiting.Count());
        if (queue?.Waiting.Any() != true || model.Queues.Exists(each => each.HasWork || each.HeldBy(Holder.Retried).Any())
            || !model.Exchanges.HasVirtualHost(queue.Name.VirtualHost) || !model.Runs.Exists(run => !run.HasEnded)
            || model.Trash.Entries.Exists(entry => entry.IsOpen) || comparison.IsBeyondModel)
        {
            return [];
        }

        ModelMessage[] before = ContentsOf(comparison.Engine, queue.Name);
        var purge = new PurgeQueue(queue.Name) { IncludesParked = true };
        while (Do(comparison, purge).Purged is { IsComplete: false } part)
        {
            purge = purge with { Below = part.ContinueBelow, QueueId = part.QueueId };
        }

        comparison.Capture();
        comparison.Restore(chunkBytes: 50);
        TrashInfo entry = comparison.Engine.TrashOf(queue.Name.VirtualHost).First();
        int purged = before.Length - ContentsOf(comparison.Engine, queue.Name).Length;
        (entry.Messages + entry.Lost).ShouldBe(purged, where);
        RequestResult result = Enumerable.Range(0, MaxRequests)
            .Select(_ => Do(comparison, new RestoreTrash(entry.Id, queue.Name)))
            .First(each => each.IsRefused || each.Restored.IsComplete);
        ModelMessage[] after = ContentsOf(comparison.Engine, queue.Name);
        TrashInfo rest = comparison.Engine.FindTrash(entry.Id)!;
        (after.Length + rest.Messages + rest.Lost).ShouldBe(before.Length, where);
        if (result.IsRefused)
        {
            return [$"{entry.State} {result.Refusal}"];
        }

        after.ShouldBe(before, where);
        return ["equal"];
    }

    private static RequestResult Do(Comparison comparison, IOperation operation) => comparison
        .Apply(new HistoryStep(0, comparison.Model.Runs.Find(run => !run.HasEnded).Id, 0, [Request.Encode(operation, [])]))!
        .Requests[0];

    /// <summary>
    /// A restore closes old receipts, and decides anew which waiting message of a group is active or isolated. The order within a
    /// group follows from the positions.
    /// </summary>
    private static ModelMessage[] ContentsOf(QueueEngine engine, QueueName queue) =>
    [
        .. engine.Messages(queue).Select(stored => ModelMessage.Of(stored, engine, queue))
            .Select(message => message with { IsReceiptClosed = false, IsActive = false })
            .Select(each => each.Holder is Holder.Blocked or Holder.Isolated ? each with { Holder = 0, UntilMs = 0 } : each),
    ];
}
