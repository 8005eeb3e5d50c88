namespace RaftMQ.Amqp.Connections;

/// <summary>Translates the broker's problems into the reply codes and texts that AMQP clients know.</summary>
internal static class Refusals
{
    public const string Stopping = "this node is stopping; connect to another one";
    public const string InternalError = "an internal error; see the log of the node";

    private const string NoLeader = "the cluster has no leader at the moment; connect again";

    /// <param name="what">The subject of the request, for example "queue 'a' in vhost '/'".</param>
    public static AmqpException Of(Problem problem, string what) =>
        problem.Reason == Reason.Internal && problem.Refusal == Refusal.None ? new(ReplyCode.InternalError, InternalError)
        : problem.IsAccessDenied ? new(ReplyCode.AccessRefused, problem.Text)
        : problem.IsOfAccessCheck ? new(ReplyCode.ConnectionForced, problem.Text)
        : problem.IsComplete ? new(ReplyCode.PreconditionFailed, problem.Text)
        : problem.Refusal != Refusal.None || problem.Reason == Reason.TransactionTooLarge ? OfRefusal(problem, what)
        : OfOutcome(problem);

    public static AmqpException Of(SessionEnd end, BrokerSession session) => end switch
    {
        SessionEnd.Lost => new(ReplyCode.ConnectionForced, NoLeader),
        SessionEnd.CutOff => new(ReplyCode.ConnectionForced, "this node is cut off from the cluster; connect to another one"),
        SessionEnd.LoginEnded =>
            new(ReplyCode.ConnectionForced, $"the login of user '{session.Caller.Login.User}' has ended; log in again"),
        SessionEnd.VirtualHostDeleted => new(ReplyCode.ConnectionForced, $"vhost '{session.VirtualHost.Name}' is deleted"),
        _ => throw new ArgumentOutOfRangeException(nameof(end)),
    };

    /// <summary>The error for a client that gets no memory, or is evicted.</summary>
    public static AmqpException Of(ByteBudget.Holder memory) =>
        new(ReplyCode.ResourceError, $"{memory.Shortage}; read, acknowledge and commit earlier, or try again later");

    /// <summary>
    /// The error that closes the connection when a message is not stored, or may not be stored, and a nack cannot report that.
    /// </summary>
    public static AmqpException OfLostMessage(Problem problem) => problem.Refusal switch
    {
        Refusal.None => OfOutcome(problem),
        Refusal.NoSuchVirtualHost => new(ReplyCode.ConnectionForced, "the vhost was deleted"),
        _ => new(ReplyCode.ResourceError, $"a message was refused: {problem.Text}"),
    };

    /// <summary>Whether this node reaches no leader, so that the client should try another node.</summary>
    public static bool IsNoLeader(Problem problem) =>
        problem.Reason == Reason.NoLeader || problem.Reason == Reason.NotReady || problem.Reason == Reason.NotAMember;

    /// <summary>The error for a request that did not reach the queues, or whose outcome is unknown.</summary>
    private static AmqpException OfOutcome(Problem problem) => new(
        ReplyCode.ConnectionForced,
        problem.Reason switch
        {
            _ when IsNoLeader(problem) => NoLeader,
            var reason when reason == Reason.Stopping => Stopping,
            var reason when reason == Reason.OutcomeUnknown => "no result in time; the last method may have been executed",
            var reason when reason == Reason.Overloaded => "the node is overloaded; try again",
            var reason when reason == Reason.DiskFull || reason == Reason.NodesFull =>
                $"a disk is full; {Reason.FreeSpace}, or free space on it",
            _ => "the node cannot do this now; try again",
        });

    private static AmqpException OfRefusal(Problem problem, string what) => problem.Refusal switch
    {
        Refusal.NoSuchQueue or Refusal.NoSuchExchange or Refusal.NoSuchConsumer => new(ReplyCode.NotFound, $"no {what}"),
        Refusal.NoSuchVirtualHost => new(ReplyCode.NotAllowed, $"no vhost for {what}"),
        Refusal.Locked => new(ReplyCode.ResourceLocked, $"cannot obtain exclusive access to locked {what}"),
        Refusal.SettingsDiffer => new(ReplyCode.PreconditionFailed, $"inequivalent arg for {what}"),
        Refusal.SingleActiveConsumer => new(
            ReplyCode.ResourceLocked, $"basic.get is not supported on {what}, which has a single active consumer"),
        Refusal.IsStream => new(ReplyCode.ResourceLocked, $"basic.get is not supported on {what}, a stream; use basic.consume"),
        Refusal.StaleReceipt => new(
            ReplyCode.PreconditionFailed, "the transaction settles a message that has left its queue; nothing was committed"),
        Refusal.TooManyRoutedMessages => new(
            ReplyCode.PreconditionFailed,
            $"a transaction may add {problem.Limit} messages to queues, counted once for each queue; commit earlier"),
        Refusal.ExclusiveConsumer => new(ReplyCode.AccessRefused, $"{what} in exclusive use"),
        Refusal.Reserved => new(ReplyCode.AccessRefused, $"the predefined {what} cannot be changed like this"),
        Refusal.InternalExchange => new(ReplyCode.AccessRefused, $"cannot publish to internal {what}"),
        Refusal.MessageTooLarge => new(
            ReplyCode.PreconditionFailed, $"the message is larger than the maximum of {problem.Limit} bytes ({what})"),
        Refusal.InUse => new(ReplyCode.PreconditionFailed, $"{what} in use"),
        Refusal.NotEmpty => new(ReplyCode.PreconditionFailed, $"{what} not empty"),
        Refusal.InvalidName => new(
            ReplyCode.PreconditionFailed,
            $"the name of {what} is not allowed; use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters"),
        _ => new(ReplyCode.PreconditionFailed, $"{what}: {problem.Text}"),
    };
}
