namespace RaftMQ.Queues.Trash;

/// <summary>
/// Puts deleted virtual hosts and exchanges into the trash, as <see cref="TrashedDefinitions"/>. The entry of a virtual host
/// stays open while <see cref="Cleanup"/> removes its contents. <see cref="Trashing.OpenDeletion"/> adds the queues.
/// </summary>
internal sealed class DefinitionTrashing(EngineState state, Trashing trashing)
{
    /// <summary>Call this before the virtual host loses its permissions.</summary>
    public void OnDeleting(VirtualHostInfo host)
    {
        TrashEntry? entry = trashing.OpenForDefinitions(TrashCause.VirtualHostDeleted, new QueueName(host.Name.Bytes), host.Id);
        if (entry is not { Queue: not null })
        {
            trashing.Close(entry);
            trashing.EraseAll(host.Id);
            return;
        }

        var create = new CreateVirtualHost(host.Name)
        {
            DefaultQueueType = host.DefaultQueueType,
            Description = host.Description,
            Tags = host.Tags,
        };
        trashing.AddDefinition(entry, create);
        trashing.AddDefinition(entry, new ChangeVirtualHostLimits(host.Id, host.Limits));
        foreach (Permission permission in state.Accounts.Permissions.Where(each => each.VirtualHost == host.Id))
        {
            trashing.AddDefinition(entry, new SetPermission(permission));
        }

        foreach (TopicPermission topic in state.Accounts.TopicPermissions.Where(each => each.VirtualHost == host.Id))
        {
            trashing.AddDefinition(entry, new SetTopicPermission(topic));
        }
    }

    public void OnCleanup(Binding binding)
    {
        if (!binding.IsDead && (binding.Queue is null || trashing.GoesToTrash(binding.Queue)))
        {
            trashing.AddDefinition(state.Trash.OfDeletedHost(binding.Source.VirtualHost), DefinitionOf(binding));
        }
    }

    public void OnCleanup(Exchange exchange)
    {
        if (!exchange.IsDeleted && !Topology.IsPredefined(exchange.Name))
        {
            trashing.AddDefinition(state.Trash.OfDeletedHost(exchange.VirtualHost), DefinitionOf(exchange));
        }
    }

    public void OnCleanup(Policy policy) =>
        trashing.AddDefinition(state.Trash.OfDeletedHost(policy.VirtualHost), new SetPolicy(policy));

    public void OnCleanupEnded(uint virtualHost) => trashing.Close(state.Trash.FindOpen(queue: 0, below: virtualHost));

    /// <summary>The exchange and its bindings. Empty if the trash does not take it. Call this before the deletion.</summary>
    public IOperation[] DefinitionsOf(Exchange exchange)
    {
        if (!state.Features.TrashesDefinitions || exchange.IsShortLived || exchange.Host.Info.IsDeleted)
        {
            return [];
        }

        IEnumerable<Binding> bindings = exchange.Bindings
            .Where(each => each is { IsDead: false, Queue: null or { Owner: 0, Traits.IsAddressable: true } });
        return [DefinitionOf(exchange), .. bindings.OrderBy(each => each.Id).Select(each => (IOperation)DefinitionOf(each))];
    }

    /// <param name="ofMessages">The entry that has got the delayed messages of the exchange; null for none.</param>
    public void OnDeleted(Exchange exchange, IOperation[] definitions, TrashEntry? ofMessages)
    {
        if (definitions.Length == 0)
        {
            return;
        }

        TrashEntry? entry = ofMessages ?? trashing.OpenForDefinitions(TrashCause.QueueDeleted, exchange.DelayQueue);
        foreach (IOperation definition in definitions)
        {
            trashing.AddDefinition(entry, definition);
        }

        trashing.Close(ofMessages is null ? entry : null);
    }

    private static DeclareExchange DefinitionOf(Exchange exchange) => new(exchange.VirtualHost, exchange.Name, exchange.Settings);

    private static Bind DefinitionOf(Binding binding) =>
        new(binding.Source.VirtualHost, binding.Source.Name, binding.TargetName, binding.RoutingKey)
        {
            ToExchange = binding.Queue is null,
            Arguments = binding.Arguments,
        };
}
