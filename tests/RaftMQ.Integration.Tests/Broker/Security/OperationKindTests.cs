using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Tests.Security;

/// <summary>The compiler finds a trait that an operation has not stated. These examples check the stated values.</summary>
public sealed class OperationKindTests
{
    private static readonly QueueName _queue = QueueName.Of("orders");
    private static readonly Utf8Text _name = Utf8Text.Of("name");

    private static readonly IOperation[] _ofAdministrators =
    [
        new CreateVirtualHost(_name), new DeleteVirtualHost(_name), new SetUser("ann"), new DeleteUser("ann"),
        new SetPermission(new Permission("ann", 0, "", "", "")), new DeletePermission("ann", 0),
        new SetTopicPermission(new TopicPermission("ann", 0, "x", "", "")), new DeleteTopicPermission("ann", 0, null),
        new AddToken(new Token("id", "ann", "hash", 0, "")), new DeleteToken("id"),
        new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Queues, 1)),
    ];

    private static readonly IOperation[] _examples =
    [
        new Publish(MessageContent.For(_queue, new byte[1])), new Receive(_queue, 1, 1),
        new Settle(1, SettleOutcome.Accept, ReceiptList.Of(new Receipt(1, 1))), new Transaction([], []),
        new Subscribe(_queue, 1, 1, 1), new SetPrefetch(1, 1), new Cancel(1, true), new EndSession(1),
        new DeclareQueue(_queue, QueueSettings.Default), new ChangeQueue(_queue, new SettingChanges()),
        new DeleteQueue(_queue), new PurgeQueue(_queue), new RedriveQueue(_queue),
        new ChangeMessage(_queue, default, MessageAction.Move, _name), new PauseQueue(_queue, IsPaused: true),
        new MuteWarnings(_queue, 1, IsMuted: true),
        new DeclareExchange(0, _name, default), new DeleteExchange(0, _name), new Bind(0, _name, _name, _name),
        new SetPolicy(new Policy(0, _name, _name, 0, default).Define(new SettingChanges().Set(QueueSetting.MaxBytes, 1), out _)!),
        new DeletePolicy(0, _name),
        new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxQueues, 1)),
        .. _ofAdministrators,
    ];

    public static TheoryData<OperationKind> OfClients => [.. _examples.Select(example => example.Kind)];

    [Theory]
    [MemberData(nameof(OfClients))]
    public void An_operation_has_a_permission_an_audit_target_and_a_text_in_inspect(OperationKind kind)
    {
        IOperation operation = _examples.Single(example => example.Kind == kind);

        operation.ShouldSatisfyAllConditions(
            () => NeedsAdministrator(operation).ShouldBe(_ofAdministrators.Contains(operation)),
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
            return request.ReadOperation().QueueText != _queue.ToString();
        }

        return true;
    }
}
