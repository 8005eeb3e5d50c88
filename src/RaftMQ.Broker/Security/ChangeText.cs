using System.Text.Json;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Broker.Security;

/// <summary>Operations as the audit log names them. No text has a secret or a hash.</summary>
internal static class ChangeText
{
    /// <summary>Whether it changes more than single messages and consumers.</summary>
    public static bool IsChange(OperationKind kind) => kind is not (OperationKind.Publish or OperationKind.Take
        or OperationKind.Settle or OperationKind.Transaction or OperationKind.Subscribe or OperationKind.Credit
        or OperationKind.Cancel or OperationKind.EndSession);

    /// <summary>Whether it has left everything as it was. Clients declare at each start.</summary>
    public static bool ChangedNothing(IOperation operation, in RequestResult reply) =>
        reply.Refusal != Refusal.None || reply.IsDuplicate || operation is ChangeQueue { Changes.IsEmpty: true }
        || (operation is DeclareQueue or DeclareExchange or CreateVirtualHost && !reply.Declared.IsNew)
        || (operation is Bind && !reply.Changed.HasEffect)
        || (operation is PurgeQueue or RedriveQueue && reply.Purged.Messages == 0);

    /// <summary>What it is about, and the number of its virtual host if it has one.</summary>
    public static (string Target, uint? VirtualHost) TargetOf(IOperation operation) => operation switch
    {
        DeclareQueue declare => (declare.Queue.ToString(), declare.Queue.VirtualHost),
        ChangeQueue change => ($"{change.Queue}: {change.Changes}", change.Queue.VirtualHost),
        DeleteQueue delete => (delete.Queue.ToString(), delete.Queue.VirtualHost),
        PurgeQueue purge => (purge.Queue.ToString(), purge.Queue.VirtualHost),
        RedriveQueue redrive => (redrive.Queue.ToString(), redrive.Queue.VirtualHost),
        DeclareExchange declare => (declare.Exchange.ToString(), declare.VirtualHost),
        DeleteExchange delete => (delete.Exchange.ToString(), delete.VirtualHost),
        Bind bind => ($"{bind.Exchange} to {bind.Target} with \"{bind.RoutingKey}\"", bind.VirtualHost),
        CreateVirtualHost create => (create.Name.ToString(), null),
        DeleteVirtualHost delete => (delete.Name.ToString(), null),
        SetPolicy { Policy: var policy } => ($"{policy.Name} for {policy.Pattern}: {policy.Settings}", policy.VirtualHost),
        DeletePolicy delete => (delete.Policy.ToString(), delete.VirtualHost),
        ChangeLimits change => (change.Changes.ToString(), null),
        ChangeVirtualHostLimits change => (change.Changes.ToString(), change.VirtualHost),
        SetUser set => (
            set.Name + (set.Role is { } role ? $", role {UserRules.NameOf(role)}" : "")
                + (set.PasswordHash is null ? "" : set.PasswordHash.Length == 0 ? ", no password" : ", new password")
                + (set.Limits.Resources.Any() ? $", {set.Limits}" : ""),
            null),
        DeleteUser delete => (delete.Name, null),
        SetPermission { Permission: var set } => (
            $"{set.User}: configure \"{set.Configure}\", write \"{set.Write}\", read \"{set.Read}\"", set.VirtualHost),
        DeletePermission delete => (delete.User, delete.VirtualHost),
        AddToken { Token: var token } => ($"{token.Id} for {token.User}", null),
        DeleteToken delete => (delete.Id, null),
        _ => ("", null),
    };

    public static string ActionOf(IOperation operation) =>
        operation is Bind { Removes: true } ? "unbind" : NameOf(operation.Kind);

    /// <summary>For example <c>declare-queue</c>.</summary>
    public static string NameOf(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());
}
