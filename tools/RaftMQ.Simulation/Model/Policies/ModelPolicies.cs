using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Simulation.Model;

/// <summary>Policies, and the settings that they give to queues.</summary>
internal sealed class ModelPolicies(ModelEngine engine)
{
    public ImmutableList<Policy> All { get; set; } = [];

    /// <summary>The policy or the operator policy that applies to a queue, or null.</summary>
    public Policy? Of(ModelQueue queue, bool isOperator = false) =>
        All.Count == 0 ? null : InOrder.FirstOrDefault(policy => policy.IsOperator == isOperator && Matches(policy, queue));

    /// <summary>The policy that applies to an exchange, or null.</summary>
    public Policy? Of(ModelExchange exchange) => InOrder.FirstOrDefault(policy =>
        policy.VirtualHost == exchange.VirtualHost && policy.Targets.HasFlag(Targets.Exchanges)
        && Matches(policy, exchange.Name));

    /// <summary>The alternate exchange: from the settings of the exchange, or else from its policy.</summary>
    public Utf8Text AlternateOf(ModelExchange exchange)
    {
        Utf8Text? name = exchange.Settings is { Alternate.IsEmpty: true, HasEmptyAlternate: false }
            ? Of(exchange)?.Alternate
            : exchange.Settings.Alternate;
        return (name is { IsEmpty: true } ? Of(exchange with { Name = default })?.Alternate : name) ?? default;
    }

    /// <summary>The policies by virtual host, then with the highest priority first, then by the bytes of their names.</summary>
    public IEnumerable<Policy> InOrder => All
        .OrderBy(policy => policy.VirtualHost)
        .ThenByDescending(policy => policy.Priority)
        .ThenBy(policy => Encoding.Latin1.GetString(policy.Name.Bytes.Span), StringComparer.Ordinal)
        .ThenBy(policy => policy.IsOperator);

    /// <summary>
    /// The effective settings of a queue: its declaration merged with its policies. The model uses the production code here,
    /// because the merge is a pure function with its own tests.
    /// </summary>
    public QueueSettings SettingsOf(ModelQueue queue) => LayersOf(queue).ToSettings(engine.Features);

    public SettingLayers LayersOf(ModelQueue queue) =>
        queue.Layers with { Policy = Of(queue), OperatorPolicy = Of(queue, isOperator: true) };

    public RequestResult Do(SetPolicy set)
    {
        Policy policy = set.Policy;
        Policy? existing = Find(policy.VirtualHost, policy.Name, policy.IsOperator);
        RequestResult refused = !new QueueName(policy.Name.Bytes).IsValid ? new() { Refusal = Refusal.InvalidName }
            : !engine.Exchanges.HasVirtualHost(policy.VirtualHost) ? new() { Refusal = Refusal.NoSuchVirtualHost }
            : engine.Shared.Check(policy.VirtualHost, Resource.Policies, existing is null ? 1 : 0);
        if (refused.Refusal == Refusal.None)
        {
            Replace(existing, policy);
            return new RequestResult { Changed = new(0, HasEffect: true) };
        }

        return refused;
    }

    public RequestResult Do(DeletePolicy delete)
    {
        Policy? existing = Find(delete.VirtualHost, delete.Policy, delete.IsOperator);
        if (existing is null)
        {
            return new RequestResult { Refusal = Refusal.NoSuchPolicy };
        }

        Replace(existing, null);
        return default;
    }

    private Policy? Find(uint virtualHost, Utf8Text name, bool isOperator) =>
        All.Find(policy => policy.VirtualHost == virtualHost && policy.Name == name && policy.IsOperator == isOperator);

    /// <summary>Replaces a policy. Marks the queues that had the former policy or get the new policy as changed.</summary>
    private void Replace(Policy? former, Policy? next)
    {
        QueueSettings[] settings = [.. engine.Queues.Select(queue => queue.Settings)];
        bool isOperator = (former ?? next)!.IsOperator;
        List<ModelQueue> before = engine.Queues.FindAll(queue => Has(queue, former));
        All = All.RemoveAll(policy => ReferenceEquals(policy, former)).AddRange(next is null ? [] : [next]);
        engine.Queues.FindAll(queue => before.Contains(queue) || Has(queue, next)).ForEach(engine.MarkChanged);
        bool formerComesFirst = former?.ExactName is not null && next?.ExactName is not null;
        foreach ((ModelQueue each, QueueSettings old) in engine.Queues.Zip(settings)
            .OrderBy(pair => formerComesFirst && !before.Contains(pair.First)))
        {
            each.UsedMs = each.Settings.ExpiresUnusedMs == old.ExpiresUnusedMs ? each.UsedMs : engine.NowMs;
            engine.Trash.OnChanged(each, ModelTrash.LimitsOf(old), TrashCause.PolicyChanged);
        }

        bool Has(ModelQueue queue, Policy? policy) => policy is not null && ReferenceEquals(Of(queue, isOperator), policy);
    }

    private static bool Matches(Policy policy, ModelQueue queue) =>
        policy.VirtualHost == queue.Name.VirtualHost && !queue.Name.IsOfExchange && queue.Role != QueueRole.Retained
        && policy.Targets.HasFlag(RabbitKey.TargetOf(queue.Layers.Declaration.Type))
        && Matches(policy, new Utf8Text(queue.Name.Utf8));

    /// <summary>
    /// Whether the pattern of a policy matches a name. For regular expressions the model uses .NET; the engine has its own
    /// implementation.
    /// </summary>
    private static bool Matches(Policy policy, Utf8Text name) => Regex.IsMatch(
        Encoding.Latin1.GetString(name.Bytes.Span), Encoding.Latin1.GetString(policy.Pattern.Bytes.Span),
        RegexOptions.ECMAScript);
}
