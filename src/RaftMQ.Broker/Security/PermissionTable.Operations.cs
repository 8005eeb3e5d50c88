using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using static RaftMQ.Broker.Security.Access;

namespace RaftMQ.Broker.Security;

/// <summary>The rows of the operations. They follow RabbitMQ's "Access Control".</summary>
public static partial class PermissionTable
{
    /// <summary>The name of the default exchange in patterns.</summary>
    private static readonly Utf8Text _defaultExchange = Utf8Text.Of("amq.default");

    /// <summary>What a user lacks for an operation, or null.</summary>
    /// <param name="rights">What the user may do.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="queueNames">The names of the queues that it settles; a deleted queue has
    /// none.</param>
    internal static string? Missing(Rights rights, IOperation operation, Func<uint, QueueName?> queueNames) => operation switch
    {
        // Further routing keys may name any queue.
        Publish { Content: var content } publish => MissingToSend(
            rights, publish.VirtualHost, new(content.Exchange), publish.HasMoreKeys ? default : new(content.RoutingKey)),
        Take take => OnQueue(rights, Read, take.Queue),
        Subscribe subscribe => OnQueue(rights, Read, subscribe.Queue),
        Settle settle => queueNames(settle.Queue) is { } queue ? OnQueue(rights, Read, queue) : null,
        Transaction transaction => transaction.Settles.Cast<IOperation>().Concat(transaction.Publishes.Cast<IOperation>())
            .Select(part => Missing(rights, part, queueNames)).FirstOrDefault(missing => missing is not null),
        PurgeQueue purge => OnQueue(rights, Read, purge.Queue),

        // The sources of dead letters may be any queues.
        RedriveQueue redrive => OnQueue(rights, Read, redrive.Queue)
            ?? (redrive.ToSource ? MissingToSend(rights, redrive.Queue.VirtualHost, default, default) : null),
        DeclareQueue { MustExist: true } declare => OnQueue(rights, Configure, declare.Queue),
        DeclareQueue declare => MissingToSet(rights, declare.Queue, declare.Settings),

        // An empty change is a passive declaration.
        ChangeQueue { Changes.IsEmpty: true } change => rights.MissingVirtualHost(change.Queue.VirtualHost),
        ChangeQueue change => MissingToSet(rights, change.Queue, change.Changes.ApplyTo(QueueSettings.Default)),
        DeleteQueue delete => OnQueue(rights, Configure, delete.Queue),
        DeclareExchange { Settings.Alternate: var alternate } declare =>
            OnExchange(rights, Configure, declare.VirtualHost, declare.Exchange) ?? (alternate.IsEmpty ? null
                : OnExchange(rights, Read, declare.VirtualHost, declare.Exchange)
                    ?? OnExchange(rights, Write, declare.VirtualHost, alternate)),
        DeleteExchange delete => OnExchange(rights, Configure, delete.VirtualHost, delete.Exchange),
        Bind bind => rights.Missing(Write, bind.ToExchange ? "exchange" : "queue", bind.VirtualHost, bind.Target.Bytes)
            ?? OnExchange(rights, Read, bind.VirtualHost, bind.Exchange),

        // A connection can only name its own consumers.
        Credit or Cancel or EndSession => null,
        SetPolicy { Policy.IsOperator: true } or DeletePolicy { IsOperator: true } => rights.MissingRole(UserRole.Admin),
        SetPolicy or DeletePolicy or ChangeLimits => rights.MissingRole(UserRole.Operator),
        _ => rights.MissingRole(UserRole.Admin),
    };

    /// <summary>
    /// For a user of <c>/v1</c>, the write permission for a queue is enough to send to it by its name. The one for the default
    /// exchange would open all queues. A user of the management API needs that one, as in RabbitMQ.
    /// </summary>
    private static string? MissingToSend(Rights rights, uint virtualHost, Utf8Text exchange, Utf8Text routingKey) =>
        OnExchange(rights, Write, virtualHost, exchange) is { } missing
            ? exchange.IsEmpty && !routingKey.IsEmpty && rights.Accounts.FindUser(rights.User)?.Tags is null
                ? rights.Missing(Write, "queue", virtualHost, routingKey.Bytes)
                : missing
            : null;

    /// <summary>A dead-letter target reads from one queue, and writes to others.</summary>
    private static string? MissingToSet(Rights rights, QueueName queue, QueueSettings settings) =>
        OnQueue(rights, Configure, queue) ?? (settings.DeadLetters is not { } target ? null
            : OnQueue(rights, Read, queue)
                ?? MissingToSend(rights, queue.VirtualHost, target.Exchange, target.RoutingKey ?? default));

    private static string? OnQueue(Rights rights, Access access, QueueName queue) =>
        rights.Missing(access, "queue", queue.VirtualHost, queue.Utf8);

    private static string? OnExchange(Rights rights, Access access, uint virtualHost, Utf8Text name) =>
        rights.Missing(access, "exchange", virtualHost, (name.IsEmpty ? _defaultExchange : name).Bytes);
}
