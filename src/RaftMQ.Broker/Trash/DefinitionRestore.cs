namespace RaftMQ.Broker.Trash;

/// <summary>
/// Executes <see cref="TrashedDefinitions"/>. An object that exists again stays as it is, so each step can be repeated. A limit
/// or a failure of the cluster ends the restore, and the trash keeps the entry. Any other refusal becomes a note.
/// </summary>
internal sealed class DefinitionRestore(BrokerSession session, IEnumerable<IOperation> definitions)
{
    /// <summary>How many requests are submitted together, so that they can share one commit.</summary>
    public const int RequestsInFlight = 100;

    private readonly IOperation[] _definitions = [.. definitions];

    public ConcurrentQueue<string> Notes { get; } = [];

    /// <summary>Whether a binding is not back because its queue or its other exchange is missing.</summary>
    public bool LacksObjects { get; private set; }

    /// <summary>Comes first, so that a missing permission leaves nothing half done.</summary>
    public async Task RequirePermissionsAsync()
    {
        foreach (IOperation definition in _definitions)
        {
            await session.Caller.RequireAsync(definition, session.Aborted);
        }
    }

    /// <summary>Executes the definitions of one kind, in their order.</summary>
    /// <param name="isWanted">Chooses the definitions; null for all.</param>
    /// <returns>How many objects are new.</returns>
    public async Task<int> RunAsync<T>(Func<T, bool>? isWanted = null)
        where T : IOperation
    {
        int created = 0;
        foreach (T[] together in _definitions.OfType<T>().Where(isWanted ?? (_ => true)).Chunk(RequestsInFlight))
        {
            created += (await Task.WhenAll(together.Select(each => TryAsync(each)))).Count(isNew => isNew);
        }

        return created;
    }

    private static string TextOf(IOperation definition) => definition switch
    {
        Bind bind => $"the binding \"{bind.RoutingKey}\" from {bind.Exchange} to {bind.Target}",
        DeclareExchange declare => $"the exchange {declare.Exchange}",
        DeclareQueue declare => $"the queue {declare.Queue}",
        SetPolicy set => $"the policy {set.Policy.Name}",
        SetPermission set => $"the permission of {set.Permission.User}",
        SetTopicPermission set => $"the topic permission of {set.Permission.User}",
        _ => "a setting of the virtual host",
    };

    private async Task<bool> TryAsync(IOperation definition)
    {
        definition = definition is DeclareQueue declare ? declare with { MustBeNew = true } : definition;
        RequestResult reply = (await session.ExecuteAsync(definition, Explain)).Reply;
        return !reply.IsRefused && definition switch
        {
            Bind => reply.Changed.HasEffect,
            DeclareQueue or DeclareExchange or CreateVirtualHost => reply.Declared.IsNew,
            _ => true,
        };

        Problem? Explain(in OperationResult result)
        {
            string? note = result.Reply.Refusal switch
            {
                Refusal.SettingsDiffer => "existed again, and keeps its new settings",
                Refusal.NoSuchQueue or Refusal.NoSuchExchange => "is not back, because its other end is deleted",
                Refusal.NoSuchUser => "is not back, because the user is deleted",
                Refusal.Locked or Refusal.InvalidWeight => "is not back, because one of its ends has changed",
                _ => null,
            };
            if (result.Reply.Refusal is Refusal.NoSuchQueue or Refusal.NoSuchExchange)
            {
                LacksObjects = true;
            }

            if (note is not null)
            {
                Notes.Enqueue($"{TextOf(definition)} {note}");
            }

            bool goesOn = note is not null || result.Reply.Refusal == Refusal.QueueExists;
            return goesOn || session.Usual("")(result) is not { } problem ? null
                : new Problem(Reason.PartlyDone, $"the restore has stopped at {TextOf(definition)}: {problem.Text}")
                {
                    Cause = problem,
                    Advice = null,
                };
        }
    }
}
