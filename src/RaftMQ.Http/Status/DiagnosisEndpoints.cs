using RaftMQ.Monitoring.Diagnosis;

namespace RaftMQ.Http.Status;

/// <summary>The recent drops, and muted warnings (<c>docs/operations/lost-messages.md</c>).</summary>
internal static class DiagnosisEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Diagnosis").InVirtualHost();
        api.MapGet("/v1/drops", ListDropsAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapPut("/v1/queues/{queue}/muted/{state}", MuteQueueAsync).Requires(Requirement.UsesVirtualHost);
        api.MapDelete("/v1/queues/{queue}/muted/{state}", UnmuteQueueAsync).Requires(Requirement.UsesVirtualHost);
        api.MapPut("/v1/exchanges/{exchange}/muted/{state}", MuteExchangeAsync).Requires(Requirement.UsesVirtualHost);
        api.MapDelete("/v1/exchanges/{exchange}/muted/{state}", UnmuteExchangeAsync).Requires(Requirement.UsesVirtualHost);
    }

    /// <summary>List a sample of the messages that were dropped lately, without their bodies.</summary>
    /// <remarks>An entry needs the read permission for its queue or exchange.</remarks>
    /// <param name="queue">List only the drops of this queue, even if it was deleted.</param>
    /// <param name="exchange">List only the drops of this exchange. The default exchange is named amq.default.</param>
    internal static async Task<Ok<DropListResponse>> ListDropsAsync(
        BrokerSession session, MonitorSession monitor, string? queue = null, string? exchange = null)
    {
        QueueName? source = (queue, exchange) switch
        {
            (null, null) => null,
            (_, null) => session.QueueNamed(queue),
            (null, _) => ExchangeNamed(session, exchange),
            _ => throw FieldRule.Refused("exchange", Reason.BadValue, "there are both queue and exchange", "send one of them"),
        };
        return TypedResults.Ok(await monitor.Diagnosis.ListDropsAsync(session.VirtualHost.Id, source));
    }

    /// <summary>Mute one warning about a queue, until the queue is deleted.</summary>
    /// <param name="state">The state of the finding, for example losing.</param>
    internal static Task<Ok<EmptyResponse>> MuteQueueAsync(
        BrokerSession session, string queue, string state, IdempotencyKey key) =>
        MuteAsync(session, session.QueueNamed(queue), state, isMuted: true, key);

    /// <summary>Show a warning about a queue again.</summary>
    /// <param name="state">The state of the finding, for example losing.</param>
    internal static Task<Ok<EmptyResponse>> UnmuteQueueAsync(
        BrokerSession session, string queue, string state, IdempotencyKey key) =>
        MuteAsync(session, session.QueueNamed(queue), state, isMuted: false, key);

    /// <summary>Mute one warning about an exchange, until it is deleted. The default exchange is named amq.default.</summary>
    /// <param name="state">The state of the finding, for example unroutable.</param>
    internal static Task<Ok<EmptyResponse>> MuteExchangeAsync(
        BrokerSession session, string exchange, string state, IdempotencyKey key) =>
        MuteAsync(session, ExchangeNamed(session, exchange), state, isMuted: true, key);

    /// <summary>Show a warning about an exchange again.</summary>
    /// <param name="state">The state of the finding, for example unroutable.</param>
    internal static Task<Ok<EmptyResponse>> UnmuteExchangeAsync(
        BrokerSession session, string exchange, string state, IdempotencyKey key) =>
        MuteAsync(session, ExchangeNamed(session, exchange), state, isMuted: false, key);

    private static QueueName ExchangeNamed(BrokerSession session, string exchange) => QueueName.OfExchange(
        session.VirtualHost.Id, exchange == ExchangeResponse.DefaultName ? default : RoutePaths.ExistingName(exchange));

    private static async Task<Ok<EmptyResponse>> MuteAsync(
        BrokerSession session, QueueName subject, string state, bool isMuted, IdempotencyKey key)
    {
        await session.Queues.MuteAsync(subject, DiagnosisSession.WarningOf(state, subject.IsOfExchange), isMuted, key.Text);
        return TypedResults.Ok(new EmptyResponse());
    }
}
