using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Broker.Session;
using RaftMQ.Monitoring.Status;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

/// <summary>No read of all queues holds the replica's thread for a time that grows with their number.</summary>
public sealed class ManyQueuesTests
{
    private const int FullSteps = 6;
    private const int Count = (FullSteps * Steps.Items) + 1;

    private static readonly string Last = $"q{Count - 1}";

    [Fact]
    public async Task Each_list_reads_the_queues_in_steps_and_misses_none()
    {
        await using Service service = await StartAsync();
        service.Login = "guest:guest";
        (string Path, string Part)[] lists =
        [
            ("/v1/queues?sort=state&order=desc&limit=1", $"\"{Last}\""),
            ("/v1/queues?limit=1", $"\"total\":{Count}"),
            ("/topic", $"\"{Last}\""),
            ("/api/queues?columns=name", $"\"{Last}\""),
            ("/api/bindings", $"\"{Last}\""),
            ("/api/definitions", $"\"{Last}\""),
            ("/api/overview", $"\"queues\":{Count}"),
        ];
        await service.Post($"/v1/queues/{Last}/pause");

        foreach ((string path, string part) in lists)
        {
            int reads = service.Node.LocalReads;
            JsonElement body = (await service.Get(path)).Json;

            (service.Node.LocalReads - reads).ShouldBeGreaterThan(FullSteps, path);
            body.GetRawText().ShouldContain(part, customMessage: path);
        }
    }

    [Fact]
    public async Task A_queue_that_is_deleted_during_a_survey_is_left_out_but_its_counters_stay()
    {
        await using Service service = await StartAsync();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var goesOn = new TaskCompletionSource<bool>();
        Task<(QueueSurvey? Survey, bool IsLate)> reading = QueueSurvey.ReadAsync(
            new LocalReads(service.Node, TestCluster.Patience),
            engine =>
            {
                service.Node.ServesLocalReads = goesOn.Task;
                begun.SetResult();
                return service.Monitor.Observe(engine);
            },
            withTexts: true);

        await begun.Task;
        await SubmitAsync(service, new DeleteQueue(QueueName.Of(Last), 0));
        goesOn.SetResult(true);

        MessageCounts sum = (await reading).Survey!.Sum(maySee: null).Counts;
        (sum.Queues, sum.Ready, sum.Counters.Published).ShouldBe((Count - 1, 0, 1));
    }

    [Fact]
    public async Task A_consumer_at_a_similar_name_is_found_until_its_queue_gets_a_message()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using Service service = await StartAsync();
        await service.Put("/v1/queues/invoices");
        await service.Put("/v1/queues/invocies");
        await using IConnection connection = await service.Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(cancellationToken: token);
        (await NamesakeAsync()).ShouldBeNull();

        await channel.BasicConsumeAsync("invocies", autoAck: true, new AsyncEventingBasicConsumer(channel), token);
        (await NamesakeAsync()).ShouldBe(QueueName.Of("invocies"));

        await SubmitAsync(service, new Publish(MessageContent.For(QueueName.Of("invocies"), default)));
        (await NamesakeAsync()).ShouldBeNull();

        async Task<QueueName?> NamesakeAsync() => (await service.Node.ReadAsync(
            engine => service.Monitor.Observe(engine).WaitingNamesakeOf(QueueName.Of("invoices")), token)).Value;
    }

    [Fact]
    public void The_steps_end_if_the_state_was_replaced()
    {
        Func<QueueEngine, int[]?> step = Steps.Over(_ => Enumerable.Range(0, Count));

        step(new QueueEngine()).ShouldNotBeNull();
        step(new QueueEngine()).ShouldBeNull();
    }

    /// <summary>Only the last queue has a message.</summary>
    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync(new EngineLimits());
        await Task.WhenAll(Enumerable.Range(0, Count - 1).Select(
            i => SubmitAsync(service, new DeclareQueue(QueueName.Of($"q{i}"), QueueSettings.Default))));
        await SubmitAsync(service, new DeclareQueue(QueueName.Of(Last), QueueSettings.Default));
        await SubmitAsync(service, new Publish(MessageContent.For(QueueName.Of(Last), default)));
        return service;
    }

    private static async Task SubmitAsync<T>(Service service, T operation)
        where T : IOperation =>
        (await service.Node.SubmitAsync(QueueRequest.Of(operation), CancellationToken.None)).Reply.Refusal.ShouldBe(Refusal.None);
}
