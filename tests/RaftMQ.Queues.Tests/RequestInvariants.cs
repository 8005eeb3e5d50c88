using RaftMQ.Queues.Messages;
using RaftMQ.Queues.State;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// The invariants that must be checked after each request. An entry with several requests may switch a setting off and on again,
/// or redrive a message and let it fail again.
/// </summary>
internal sealed class RequestInvariants
{
    /// <summary>Queues whose consumers got messages while several could be active.</summary>
    private readonly HashSet<uint> _severalActive = [];
    private readonly OrderRules _order = new();
    private Dictionary<(uint Queue, ulong Position), int> _failures = [];

    public void AfterRequest(EngineState state)
    {
        var failures = new Dictionary<(uint, ulong), int>();
        foreach (Queue queue in state.Queues.InOrder)
        {
            CheckActive(queue, state);
            foreach (StoredMessage stored in queue.Messages.InOrder().Where(stored => stored.Message.Failures > 0))
            {
                stored.Message.Failures.ShouldBeGreaterThanOrEqualTo(
                    _failures.GetValueOrDefault((queue.Id, stored.Position)), "Q8: failures fall only to 0");
                failures.Add((queue.Id, stored.Position), stored.Message.Failures);
            }
        }

        _failures = failures;
        _order.Check(state, mayHideChange: false).ShouldBeNull();
    }

    private void CheckActive(Queue queue, EngineState state)
    {
        if (!queue.Settings.SingleActiveConsumer)
        {
            _severalActive.Add(queue.Id);
        }
        else if (queue.Consumers.Ids().Count(id => state.Consumers.Find(id) is { IsSubscribed: true, Held: > 0 }) <= 1)
        {
            _severalActive.Remove(queue.Id);
        }
        else
        {
            _severalActive.ShouldContain(queue.Id, "Q7: only one consumer is active");
        }
    }
}
