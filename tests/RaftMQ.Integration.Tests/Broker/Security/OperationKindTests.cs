using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>The compiler finds a trait that an operation has not stated. These examples check the stated values.</summary>
public sealed class OperationKindTests
{
    private static readonly QueueName Queue = QueueName.Of("orders");
    private static readonly Utf8Text Name = Utf8Text.Of("name");

    private static readonly IOperation[] OfAdministrators =
    [
        new CreateVirtualHost(Name), new DeleteVirtualHost(Name), new SetUser("ann"), new DeleteUser("ann"),
        new SetPermission(new Permission("ann", 0, "", "", "")), new DeletePermission("ann", 0),
        new SetTopicPermission(new TopicPermission("ann", 0, "x", "", "")), new DeleteTopicPermission("ann", 0, null),
        new AddToken(new Token("id", "ann", "hash", 0, "")), new DeleteToken("id"), new RecordImport(1, default),
        new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Queues, 1)),
    ];

    private static readonly IOperation[] Examples =
    [
        new Publish(MessageContent.For(Queue, new byte[1])), new Receive(Queue, 1, 1),
        new Settle(1, SettleOutcome.Accept, ReceiptList.Of(new Receipt(1, 1))), new Transaction([], []),
        new Subscribe(Queue, 1, 1, 1), new SetPrefetch(1, 1), new SharePrefetch(1, 1),
        new Cancel(1, true), new EndSession(1),
        new DeclareQueue(Queue, QueueSettings.Default), new ChangeQueue(Queue, new SettingChanges()),
        new DeleteQueue(Queue), new PurgeQueue(Queue), new RedriveQueue(Queue),
        new ChangeMessage(Queue, default, MessageAction.Move, Name), new PauseQueue(Queue, IsPaused: true),
        new MuteWarnings(Queue, 1, IsMuted: true),
        new DeclareExchange(0, Name, default), new DeleteExchange(0, Name), new Bind(0, Name, Name, Name),
        new SetPolicy(new Policy(0, Name, Name, 0, default).Define(new SettingChanges().Set(QueueSetting.MaxBytes, 1), out _)!),
        new DeletePolicy(0, Name),
        new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxQueues, 1)),
        .. OfAdministrators,
    ];

    public static TheoryData<OperationKind> OfClients => [.. Examples.Select(example => example.Kind)];

    [Theory]
    [MemberData(nameof(OfClients))]
    public void An_operation_has_a_permission_an_audit_target_and_a_text_in_inspect(OperationKind kind)
    {
        IOperation operation = Examples.Single(example => example.Kind == kind);

        operation.ShouldSatisfyAllConditions(
            () => NeedsAdministrator(operation).ShouldBe(OfAdministrators.Contains(operation)),
            () => LacksAuditTarget(operation).ShouldBeFalse(),
            () => InspectOmitsQueue(operation).ShouldBeFalse());
    }

    private static bool NeedsAdministrator(IOperation operation)
    {
        var rights = new Rights("ann", UserRole.Operator, Accounts.Empty, new User("ann", UserRole.Operator, ""));
        return operation.MissingPermission(rights) == rights.MissingRole(UserRole.Admin);
    }

    private static bool LacksAuditTarget(IOperation operation) =>
        OperationTraits.Of(operation.Kind).IsAudited && operation.ChangeOf(default).Target.Length == 0;

    private static bool InspectOmitsQueue(IOperation operation)
    {
        if (!operation.GetType().GetProperties().Any(property => property.PropertyType == typeof(QueueName)))
        {
            return false;
        }

        var batch = new BatchWriter();
        batch.TryAdd(Request.Encode(operation)).ShouldBeTrue();
        Batch.TryRead(batch.Complete(run: 1, number: 1), out Batch read).ShouldBeTrue();
        foreach (Request request in read)
        {
            return request.ReadOperation().QueueText != Queue.ToString();
        }

        return true;
    }
}
