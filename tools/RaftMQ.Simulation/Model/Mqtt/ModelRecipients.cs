using System.Text.RegularExpressions;
using RaftMQ.Queues;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Patterns;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// Which MQTT clients get a message. Of the accounts, the model knows only the names of users and their patterns for
/// <c>amq.topic</c>. It evaluates a pattern with the regular expressions of .NET.
/// </summary>
internal sealed class ModelRecipients(ModelEngine engine)
{
    private readonly HashSet<string> _users = [];
    private readonly Dictionary<(ulong User, uint VirtualHost), TopicPermission> _permissions = [];
    private readonly Dictionary<(ulong User, uint VirtualHost), string> _writePatterns = [];

    public RequestResult Do(SetUser set) => new() { Declared = new(0, _users.Add(set.Name)) };

    public RequestResult Do(SetPermission set) =>
        Set(_writePatterns, set.Permission.User, set.Permission.VirtualHost, set.Permission.Write);

    public RequestResult Do(SetTopicPermission set) =>
        Set(_permissions, set.Permission.User, set.Permission.VirtualHost, set.Permission);

    public void RemovePermissionsIn(uint virtualHost)
    {
        _permissions.Keys.Where(key => key.VirtualHost == virtualHost).ToList().ForEach(key => _permissions.Remove(key));
        _writePatterns.Keys.Where(key => key.VirtualHost == virtualHost).ToList().ForEach(key => _writePatterns.Remove(key));
    }

    public bool HasUser(ulong tag) => _users.Any(user => User.TagOf(user) == tag);

    public bool MayWrite(ModelQueue session, Utf8Text routingKey) =>
        _writePatterns.GetValueOrDefault((session.OwningUser, session.Name.VirtualHost)) is { } pattern
        && Matches("amq.topic", pattern) && IsPermitted(session, routingKey, permission => permission.Write);

    public bool MayRead(ModelQueue session, Utf8Text routingKey) =>
        (!session.Claim!.NeedsAccount || HasUser(session.OwningUser))
        && IsPermitted(session, routingKey, permission => permission.Read);

    /// <summary>The queues of a route that get the message.</summary>
    /// <param name="keys">The routing key, and the further keys of the message.</param>
    /// <param name="publisher">The session that publishes the message, if any.</param>
    /// <param name="knowsFilters">False for a route that the leader has found. The engine then checks no filter.</param>
    public ModelQueue[] Of(
        IEnumerable<ModelQueue> route, Utf8Text[] keys, bool isTransient, ModelQueue? publisher = null, bool knowsFilters = true)
    {
        Utf8Text routingKey = keys[0];
        string topic = ModelFilters.Swapped($"{routingKey}");
        return [.. route.Where(queue => !engine.Features.ChoosesRecipients || IsRecipient(queue) || Omit(queue))];

        bool IsRecipient(ModelQueue queue) => queue.Role switch
        {
            QueueRole.Session => MayRead(queue, routingKey) && (knowsFilters
                ? engine.Filters.Of(queue).Any(each => !each.Filter.IsShared
                    && ModelRetained.Matches($"{each.Filter.Text}", topic)
                    && keys.Any(key => ModelPatterns.Matches(each.Binding, ExchangeType.Topic, key, default, engine.Features))
                    && !(each.Filter.NoLocal && queue == publisher) && Takes(queue, each.Filter.Qos, isTransient))
                : Takes(queue, qos: 2, isTransient)),
            QueueRole.SharedSubscription => ModelRetained.Matches($"{queue.Name}".Split('/', 2)[1], topic)
                && (_permissions.Count == 0 || MembersOf(queue).All(each => MayRead(each.Session, routingKey))
                    || MembersOf(queue).Any(each => MayRead(each.Session, routingKey)
                        && Takes(each.Session, each.Qos, isTransient))),
            _ => true,
        };

        bool Omit(ModelQueue queue)
        {
            engine.Record(
                queue.Claim is not null && !MayRead(queue, routingKey) ? "omits a forbidden topic" : "omits a recipient");
            return false;
        }
    }

    /// <returns>False if no member of a shared subscription takes the message.</returns>
    public bool TryPassOn(ModelQueue shared, ModelMessage message)
    {
        ModelQueue? member = shared.Role != QueueRole.SharedSubscription || message.Origin is null ? null : MembersOf(shared)
            .Where(each => MayRead(each.Session, message.Origin.RoutingKey) && Takes(each.Session, each.Qos, isTransient: false))
            .Select(each => each.Session).OrderBy(session => session.Owner == 0).ThenBy(session => session.Messages.Count)
            .FirstOrDefault();
        if (member is not null)
        {
            engine.Record("passes a message on");
            member.Add(new ModelMessage
            {
                Id = message.Id,
                Length = message.Length,
                BodyLength = message.BodyLength,
                Priority = message.Priority,
                PublishedMs = message.PublishedMs,
                ExpiresMs = message.ExpiresMs,
                IsShared = message.IsShared,
                Origin = message.Origin,
            });
        }

        return member is not null;
    }

    private RequestResult Set<T>(Dictionary<(ulong, uint), T> table, string user, uint virtualHost, T value)
    {
        if (!_users.Contains(user) || !engine.Exchanges.HasVirtualHost(virtualHost))
        {
            return new() { Refusal = _users.Contains(user) ? Refusal.NoSuchVirtualHost : Refusal.NoSuchUser };
        }

        bool isNew = !table.ContainsKey((User.TagOf(user), virtualHost));
        table[(User.TagOf(user), virtualHost)] = value;
        return new RequestResult { Declared = new(0, isNew) };
    }

    private bool IsPermitted(ModelQueue session, Utf8Text routingKey, Func<TopicPermission, string> patternOf) =>
        _permissions.GetValueOrDefault((session.OwningUser, session.Name.VirtualHost)) is not { } permission
        || Matches($"{routingKey}", patternOf(permission)
            .Replace("{username}", LevelOf(permission.User), StringComparison.Ordinal)
            .Replace("{client_id}", LevelOf(MqttQueues.ClientIdOf(session.Name)), StringComparison.Ordinal));

    /// <summary>The model knows two constructs that version 4 refuses: a backreference, and quoted text.</summary>
    private bool Matches(string name, string pattern)
    {
        bool hasBackreference = pattern.Contains(@"\1", StringComparison.Ordinal);
        if (engine.Features.Dialect == Dialect.Version4)
        {
            return hasBackreference || pattern.Contains(@"\Q", StringComparison.Ordinal) || Regex.IsMatch(name, pattern);
        }

        return !hasBackreference
            && Regex.IsMatch(name, Regex.Replace(pattern, @"\\Q(.*?)\\E", quoted => Regex.Escape(quoted.Groups[1].Value)));
    }

    private static bool Takes(ModelQueue session, int qos, bool isTransient) => session.Owner != 0 || (qos > 0 && !isTransient);

    private static string LevelOf(string name) => name.Length == 0 || name.Contains('/', StringComparison.Ordinal)
        ? "(?!)" : Regex.Escape(name.Replace('.', '/'));

    /// <summary>The members of a shared subscription, in the order in which they have joined.</summary>
    private IEnumerable<(ModelQueue Session, int Qos)> MembersOf(ModelQueue shared) =>
        from session in engine.Queues
        where session.Claim is not null
        from each in engine.Filters.Of(session)
        where each.Filter.IsShared && each.Filter.SharedQueue(session.Name.VirtualHost) == shared.Name
        orderby each.Binding.Id
        select (session, each.Filter.Qos);
}
