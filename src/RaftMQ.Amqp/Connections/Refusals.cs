using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>Refusals of the queues as clients of AMQP know them.</summary>
internal static class Refusals
{
    /// <summary>Why a request was not carried out, or may not have been.</summary>
    public static AmqpException Of(RequestOutcome outcome) => new(
        ReplyCode.ConnectionForced,
        outcome switch
        {
            RequestOutcome.Stopping => "this node is stopping; connect to another one",
            RequestOutcome.NoLeader or RequestOutcome.NotReady => "the cluster has no leader at the moment; connect again",
            RequestOutcome.OutcomeUnknown => "no result in time; the last method may have been carried out",
            RequestOutcome.Overloaded => "the node is overloaded; try again",
            RequestOutcome.DiskFull => "a disk is full; consume messages, or free space on it",
            _ => "the node cannot do this now; try again",
        });

    /// <summary>Why a node closes all its connections (docs/decisions/0031).</summary>
    public static AmqpException CutOff() =>
        new(ReplyCode.ConnectionForced, "this node is cut off from the cluster; connect to another one");

    /// <summary>Why a client may not do something, or why that cannot be checked now.</summary>
    public static AmqpException Of(Problem problem) =>
        new(problem.IsAccessDenied ? ReplyCode.AccessRefused : ReplyCode.ConnectionForced, problem.Text);

    /// <summary>Why a message of a client without confirms was not stored.</summary>
    public static AmqpException OfLostMessage(in RequestResult result) => result.Refusal == Refusal.NoSuchVirtualHost
        ? new(ReplyCode.ConnectionForced, "the vhost was deleted")
        : new(ReplyCode.ResourceError, $"a message was refused: {TextOf(result)}");

    /// <summary>Why a request was refused.</summary>
    /// <param name="result">Its result.</param>
    /// <param name="what">What it was about, for example "queue 'a' in vhost '/'".</param>
    public static AmqpException Of(in RequestResult result, string what) => result.Refusal switch
    {
        Refusal.NoSuchQueue or Refusal.NoSuchExchange or Refusal.NoSuchConsumer => new(ReplyCode.NotFound, $"no {what}"),
        Refusal.NoSuchVirtualHost => new(ReplyCode.NotAllowed, $"no vhost for {what}"),
        Refusal.Locked => new(ReplyCode.ResourceLocked, $"cannot obtain exclusive access to locked {what}"),
        Refusal.SettingsDiffer => new(
            ReplyCode.PreconditionFailed,
            $"inequivalent arg {ArgumentOf(result)}for {what}; raftmq queue set changes settings"),
        Refusal.SingleActiveConsumer => new(
            ReplyCode.ResourceLocked, $"basic.get is not supported on {what}, which has a single active consumer"),
        Refusal.StaleReceipt => new(
            ReplyCode.PreconditionFailed, "the transaction settles a message that has left its queue; nothing was committed"),
        Refusal.TooManyRoutedMessages => new(
            ReplyCode.PreconditionFailed,
            $"a transaction may add {result.Limit} messages to queues, counted once for each queue; commit earlier"),
        Refusal.ConsumerExists => new(ReplyCode.InternalError, $"the id of a consumer of {what} is in use") { IsIdInUse = true },
        Refusal.ExclusiveConsumer => new(ReplyCode.AccessRefused, $"{what} in exclusive use"),
        Refusal.Reserved => new(ReplyCode.AccessRefused, $"the predefined {what} cannot be changed like this"),
        Refusal.InternalExchange => new(ReplyCode.AccessRefused, $"cannot publish to internal {what}"),
        Refusal.MessageTooLarge => new(
            ReplyCode.PreconditionFailed, $"the message is larger than the maximum of {result.Limit} bytes ({what})"),
        Refusal.InUse => new(ReplyCode.PreconditionFailed, $"{what} in use"),
        Refusal.NotEmpty => new(ReplyCode.PreconditionFailed, $"{what} not empty"),
        Refusal.InvalidName => new(
            ReplyCode.PreconditionFailed,
            $"the name of {what} is not allowed; use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters"),
        _ => new(ReplyCode.PreconditionFailed, $"{what}: {TextOf(result)}"),
    };

    /// <summary>The same words as in HTTP.</summary>
    private static string TextOf(in RequestResult result) => Outcomes.ProblemOf(result, result.FullQueue ?? "")!.Text;

    private static string ArgumentOf(in RequestResult result) => result.Setting == QueueSetting.None ? ""
        : result.Setting == QueueSetting.DeadLetters ? "for dead letters "
        : $"'{SettingText.NameOf(result.Setting)}' (it is {SettingText.ValueOf(result.Setting, result.Limit)}) ";
}
