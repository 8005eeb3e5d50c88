using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using RabbitMQ.Client;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

public sealed class StartTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-embedded-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task All_protocols_reach_the_same_queues(int nodes)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = nodes });
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("orders");
        await channel.PublishAsync("orders", "over AMQP");
        await broker.Client.PublishAsync("orders", "over HTTP");

        using var http = new HttpClient { BaseAddress = broker.HttpUri };
        (await http.GetStringAsync("/v1/queues/orders")).ShouldContain("\"ready\":2");
        (await http.GetAsync("/console/")).Content.Headers.ContentType!.MediaType.ShouldBe("text/html");
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        (await http.GetStringAsync("/api/queues/%2F/orders")).ShouldContain("\"messages_ready\":2");

        Encoding.UTF8.GetString((await channel.BasicGetAsync("orders", autoAck: true))!.Body.Span).ShouldBe("over AMQP");
        (await broker.DrainAsync("orders")).ShouldBe(["over HTTP"]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_later_broker_continues_with_the_data_folder(int nodes)
    {
        var options = new EmbeddedBrokerOptions { Nodes = nodes, DataFolder = _folder.FullName };
        await using (EmbeddedBroker first = await EmbeddedBroker.StartAsync(options))
        {
            await first.Client.CreateQueueAsync("orders");
            await first.Client.PublishAsync("orders", "kept");
            await first.AdvanceTimeAsync(TimeSpan.FromDays(1));
            await first.PublishAsync("orders", "delayed", TimeSpan.FromHours(1));
        }

        (await Should.ThrowAsync<ArgumentException>(EmbeddedBroker.StartAsync(options with { Nodes = 2 })))
            .Message.ShouldContain($"has the data of {nodes} nodes");
        await using EmbeddedBroker second = await EmbeddedBroker.StartAsync(options);
        (await second.DrainAsync("orders")).ShouldBe(["kept"]);
        await second.AdvanceTimeAsync(TimeSpan.FromHours(1));
        (await second.DrainAsync("orders")).ShouldBe(["delayed"]);
    }

    [Fact]
    public async Task A_data_folder_in_use_is_refused()
    {
        var options = new EmbeddedBrokerOptions { DataFolder = _folder.FullName };
        await using EmbeddedBroker first = await EmbeddedBroker.StartAsync(options);

        (await Should.ThrowAsync<InvalidOperationException>(EmbeddedBroker.StartAsync(options)))
            .Message.ShouldContain(_folder.FullName);
        await first.Client.CreateQueueAsync("orders");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task The_definitions_exist_when_the_start_returns(int nodes)
    {
        string file = Write("""
            {"queues": [{"name": "orders", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {}}],
             "bindings": [{"source": "amq.topic", "vhost": "/", "destination": "orders", "destination_type": "queue",
                           "routing_key": "order.*", "arguments": {}}]}
            """);
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = nodes, DefinitionsFile = file });

        await broker.Client.PublishToExchangeAsync("amq.topic", "order.placed", "routed");
        (await broker.DrainAsync("orders")).ShouldBe(["routed"]);
    }

    [Theory]
    [InlineData("{ not json", "definitions.json")]
    [InlineData("""{"exchanges": [{"name": "x", "vhost": "/", "type": "wheel"}]}""", "wheel")]
    [InlineData(
        """{"bindings": [{"source": "amq.topic", "vhost": "/", "destination": "typo", "destination_type": "queue"}]}""",
        "'typo' does not exist")]
    public async Task Bad_definitions_fail_the_start_with_the_reason(string text, string reason) =>
        (await Should.ThrowAsync<InvalidOperationException>(EmbeddedBroker.StartAsync(new() { DefinitionsFile = Write(text) })))
            .Message.ShouldContain(reason);

    [Fact]
    public async Task Missing_definitions_are_refused() =>
        (await Should.ThrowAsync<ArgumentException>(EmbeddedBroker.StartAsync(new() { DefinitionsFile = "nowhere.json" })))
            .Message.ShouldContain("nowhere.json, which does not exist");

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    public async Task A_bad_number_of_nodes_is_refused(int nodes) =>
        (await Should.ThrowAsync<ArgumentException>(EmbeddedBroker.StartAsync(new() { Nodes = nodes })))
            .Message.ShouldContain("use 1 to 7");

    [Theory]
    [InlineData(0)]
    [InlineData(86_401)]
    public async Task A_bad_idle_timeout_is_refused(int seconds)
    {
        var options = new EmbeddedBrokerOptions { IdleTimeout = TimeSpan.FromSeconds(seconds) };

        (await Should.ThrowAsync<ArgumentException>(EmbeddedBroker.StartAsync(options))).Message.ShouldContain("up to one day");
    }

    [Fact]
    public async Task The_log_names_each_node_and_has_no_warning()
    {
        var log = new Log();
        await using (EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3, LoggerFactory = log }))
        {
            using var http = new HttpClient();
            (await http.GetAsync(new Uri(broker.HttpUri, "/v1/queues"))).StatusCode.ShouldBe(HttpStatusCode.OK);
            log.Lines.Where(line => line.Level > LogLevel.Information).ShouldBeEmpty();
        }

        log.Lines.Select(line => line.Category.Split('.')[1]).Distinct().Order().ShouldBe(["Node1", "Node2", "Node3"]);
        log.Lines.Where(line => line.Level > LogLevel.Warning).ShouldBeEmpty();
    }

    private string Write(string definitions)
    {
        string file = Path.Combine(_folder.FullName, "definitions.json");
        File.WriteAllText(file, definitions);
        return file;
    }

    private sealed class Log(string category = "") : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<(string Category, LogLevel Level, string Text)> Lines { get; private init; } = [];

        public ILogger CreateLogger(string categoryName) => new Log(categoryName) { Lines = Lines };

        public bool IsEnabled(LogLevel logLevel) => true;

        void ILogger.Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue((category, logLevel, formatter(state, exception)));

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() => throw new InvalidOperationException("the factory belongs to the test");
    }
}
