namespace RaftMQ.Mqtt.Connections;

/// <summary>Translates the broker's problems into reason codes.</summary>
internal static class Refusals
{
    /// <summary>The refusals that concern one request, with their codes. Any other is 0x83 with the problem's text.</summary>
    private static readonly Dictionary<Reason, ReasonCode> Codes = new()
    {
        [Reason.MessageTooLarge] = ReasonCode.PacketTooLarge,
        [Reason.BadQueueName] = ReasonCode.TopicFilterInvalid,
        [Reason.QueueFull] = ReasonCode.QuotaExceeded,
        [Reason.LimitReached] = ReasonCode.QuotaExceeded,
        [Reason.ClusterFull] = ReasonCode.QuotaExceeded,
        [Reason.MemoryFull] = ReasonCode.QuotaExceeded,
        [Reason.IdempotencyKeysFull] = ReasonCode.QuotaExceeded,
        [Reason.TooMuchWork] = ReasonCode.QuotaExceeded,
    };

    /// <summary>The code and the text for a problem. <see cref="EndsConnection"/> says whether the client may go on.</summary>
    public static MqttException Of(Problem problem)
    {
        MqttException refusal = Translate(problem);
        refusal.Cause = problem;
        return refusal;
    }

    /// <inheritdoc cref="MessageMapping.IsStateOfBridge"/>
    public static MqttException OfBridgeState(Problem problem) =>
        new(ReasonCode.NotAuthorized, $"the state of a bridge was dropped: {problem.Text}") { IsRoutine = true, Cause = problem };

    /// <returns>Null if the exception is no refusal.</returns>
    public static MqttException? Of(Exception error) =>
        error is ProblemException refused ? Of(refused.Problem) : error as MqttException;

    /// <summary>
    /// Whether a refusal closes the connection: its code is not allowed in an acknowledgement, or the outcome of its request is
    /// unknown.
    /// </summary>
    public static bool EndsConnection(MqttException refusal) => refusal.Code is not (ReasonCode.NotAuthorized
        or ReasonCode.QuotaExceeded or ReasonCode.ImplementationSpecificError or ReasonCode.TopicNameInvalid
        or ReasonCode.TopicFilterInvalid);

    public static ReasonCode CodeOf(SessionEnd reason) => reason switch
    {
        SessionEnd.Lost or SessionEnd.CutOff => ReasonCode.ServerBusy,
        SessionEnd.LoginEnded => ReasonCode.NotAuthorized,
        SessionEnd.VirtualHostDeleted => ReasonCode.AdministrativeAction,
        SessionEnd.TakenOver => ReasonCode.SessionTakenOver,
        _ => throw new ArgumentOutOfRangeException(nameof(reason)),
    };

    /// <summary>The code of a CONNACK for a code of a DISCONNECT (§3.2.2.2).</summary>
    public static ReasonCode ForConnAck(ReasonCode code) => code switch
    {
        ReasonCode.ServerBusy or ReasonCode.ServerShuttingDown or ReasonCode.SessionTakenOver
            or ReasonCode.AdministrativeAction => ReasonCode.ServerUnavailable,
        _ => code,
    };

    private static MqttException Translate(Problem problem) => problem switch
    {
        { Cause: { } cause } => Translate(cause),
        { IsAccessDenied: true } => new(ReasonCode.NotAuthorized, problem.Text),
        _ when CloseReasons.OfNode(problem) is { } text => new(ReasonCode.ServerBusy, text),
        _ when problem.Reason == Reason.Internal => new(ReasonCode.UnspecifiedError, CloseReasons.InternalError),
        _ when problem.Reason == Reason.NoSuchVirtualHost => new(ReasonCode.AdministrativeAction, problem.Text),

        _ when problem.Reason == Reason.QueueExists => new(
            ReasonCode.ImplementationSpecificError,
            $"the ordinary queue \"{problem.Queue}\" has a name that MQTT needs; delete it"),

        // The queue is locked only if another connection has taken the session over.
        _ when problem.Reason == Reason.QueueLocked => new(ReasonCode.SessionTakenOver, CloseReasons.TakenOver),
        _ => new(Codes.GetValueOrDefault(problem.Reason, ReasonCode.ImplementationSpecificError), problem.Text),
    };
}
