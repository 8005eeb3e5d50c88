using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>Policies, and the settings that they give to queues.</summary>
internal sealed class ModelPolicies(ModelEngine engine)
{
    public List<Policy> All { get; } = [];

    /// <summary>The policy that holds for a queue, if there is one.</summary>
    public Policy? Of(ModelQueue queue) => InOrder.FirstOrDefault(policy => Fits(policy, queue));

    /// <summary>
    /// Those with the highest priority first, then by the bytes of their names.
    /// </summary>
    public IEnumerable<Policy> InOrder => All
        .OrderByDescending(policy => policy.Priority)
        .ThenBy(policy => policy.VirtualHost)
        .ThenBy(policy => Encoding.Latin1.GetString(policy.Name.Bytes.Span), StringComparer.Ordinal);

    /// <summary>
    /// The settings of a queue: where it has declared the default value, that of its policy
    /// counts.
    /// </summary>
    public QueueSettings SettingsOf(ModelQueue queue) => Of(queue) is { } policy
        ? SettingChanges.To(queue.Declared).ApplyTo(policy.Settings.ApplyTo(QueueSettings.Default))
        : queue.Declared;

    public RequestResult Do(SetPolicy set)
    {
        Policy policy = set.Policy;
        Policy? existing = Find(policy.VirtualHost, policy.Name);
        RequestResult refused = !new QueueName(policy.Name.Bytes).IsValid ? new() { Refusal = Refusal.InvalidName }
            : !engine.Exchanges.HasVirtualHost(policy.VirtualHost) ? new() { Refusal = Refusal.NoSuchVirtualHost }
            : engine.Shared.Check(policy.VirtualHost, Resource.Policies, existing is null ? 1 : 0);
        if (refused.Refusal == Refusal.None)
        {
            Replace(existing, policy);
            return new RequestResult { Count = 1 };
        }

        return refused;
    }

    public RequestResult Do(DeletePolicy delete)
    {
        Policy? existing = Find(delete.VirtualHost, delete.Policy);
        if (existing is null)
        {
            return new RequestResult { Refusal = Refusal.NoSuchPolicy };
        }

        Replace(existing, null);
        return default;
    }

    private Policy? Find(uint virtualHost, Utf8Text name) =>
        All.Find(policy => policy.VirtualHost == virtualHost && policy.Name == name);

    /// <summary>All queues whose names fit the former or the new pattern are served.</summary>
    private void Replace(Policy? former, Policy? next)
    {
        long[] expiries = [.. engine.Queues.Select(queue => queue.Settings.ExpiresUnusedMs)];
        All.RemoveAll(policy => policy == former);
        All.AddRange(next is null ? [] : [next]);
        engine.Queues.FindAll(queue => Fits(former, queue) || Fits(next, queue)).ForEach(engine.MarkChanged);
        foreach ((ModelQueue each, long expiryMs) in engine.Queues.Zip(expiries))
        {
            each.UsedMs = each.Settings.ExpiresUnusedMs == expiryMs ? each.UsedMs : engine.NowMs;
        }
    }

    private static bool Fits(Policy? policy, ModelQueue queue) =>
        policy?.VirtualHost == queue.Name.VirtualHost && ModelPatterns.FitsName(policy.Pattern, queue.Name);
}
