using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Amqp.Wire;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Corners;

internal enum Corner
{
    /// <summary>One policy changes all queues.</summary>
    Policy,

    /// <summary>The management API adds, lists and removes one binding, beside many others.</summary>
    Binding,

    /// <summary>The management API describes a queue with one consumer, beside many connections.</summary>
    Queue,

    /// <summary>A channel with many consumers is closed.</summary>
    Channel,

    /// <summary>A search finds nothing in many queues with one message each.</summary>
    Search,
}

/// <param name="count">The number of queues, bindings, connections or consumers.</param>
internal sealed class CornerRun(RaftMqCluster cluster, int count) : IDisposable
{
    private const int Repeats = 50;

    private readonly List<AmqpConnection> _connections = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = cluster.HttpAddressOf(0),
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8)) },
    };

    public static int CountOf(Corner corner) => corner switch
    {
        Corner.Policy => 25_000,
        Corner.Binding => 50_000,
        Corner.Queue => 4_000,
        Corner.Channel => 1_000,
        _ => 20_000,
    };

    /// <returns>The mean time of one operation, and how many terms have begun during the operations.</returns>
    public (double Ms, long Elections) Measure(Corner corner)
    {
        Action operation = corner switch
        {
            Corner.Policy => PreparePolicy(),
            Corner.Binding => PrepareBinding(),
            Corner.Queue => PrepareQueue(),
            Corner.Channel => PrepareChannel(),
            _ => PrepareSearch(),
        };
        int repeats = corner is Corner.Binding or Corner.Queue ? Repeats : 1;
        long term = cluster.Term!.Value;
        long began = Stopwatch.GetTimestamp();
        for (int i = 0; i < repeats; i++)
        {
            operation();
        }

        double ms = Stopwatch.GetElapsedTime(began).TotalMilliseconds / repeats;

        // The followers apply a change after its response.
        Thread.Sleep(TimeSpan.FromSeconds(1));
        return (ms, cluster.Term!.Value - term);
    }

    public void Dispose()
    {
        _connections.ForEach(connection => connection.Dispose());
        _http.Dispose();
    }

    private Action PreparePolicy()
    {
        Import(queues: count, bindings: 0);
        return () => Send(HttpMethod.Put, "/api/policies/%2F/all", """{"pattern": "^q", "definition": {"max-length": 1000}}""");
    }

    private Action PrepareBinding()
    {
        const string Between = "/api/bindings/%2F/e/amq.fanout/q/other";
        Import(queues: 100, bindings: count);
        Connect().Declare("other");
        return () =>
        {
            Send(HttpMethod.Post, Between, """{"routing_key": "k"}""");
            Send(HttpMethod.Get, "/api/queues/%2F/other/bindings");
            Send(HttpMethod.Delete, $"{Between}/k");
        };
    }

    private Action PrepareQueue()
    {
        Import(queues: 2, bindings: 0);
        for (int i = 0; i <= count; i++)
        {
            Connect().Consume(i == 0 ? "q0" : "q1");
        }

        return () => Send(HttpMethod.Get, "/api/queues/%2F/q0");
    }

    private Action PrepareChannel()
    {
        Import(queues: count, bindings: 0);
        AmqpConnection connection = Connect();
        for (int i = 0; i < count; i++)
        {
            connection.Consume($"q{i}");
        }

        return () => connection.Call(AmqpConnection.Channel, AmqpMethod.ChannelClose, AmqpMethod.ChannelCloseOk, frame =>
        {
            frame.Short(200);
            frame.ShortText("");
            frame.Long(0);
        });
    }

    private Action PrepareSearch()
    {
        Import(queues: count, bindings: count);
        Send(HttpMethod.Post, "/v1/exchanges/amq.fanout/messages", """{"body": "hay"}""");
        return () =>
        {
            string after = "";
            while (JsonNode.Parse(Send(HttpMethod.Get, $"/v1/search?text=needle{after}"))!["next"] is { } next)
            {
                after = $"&after={next}";
            }
        };
    }

    private void Import(int queues, int bindings)
    {
        IEnumerable<string> declared = Enumerable.Range(0, queues).Select(i => $$"""{"name": "q{{i}}", "durable": true}""");
        IEnumerable<string> bound = Enumerable.Range(0, bindings).Select(i =>
            $$"""{"source": "amq.fanout", "destination": "q{{i % queues}}", "destination_type": "queue", """
            + $$""" "routing_key": "{{i}}"}""");
        string json = $$"""{"queues": [{{string.Join(',', declared)}}], "bindings": [{{string.Join(',', bound)}}]}""";
        Send(HttpMethod.Post, "/api/definitions/%2F", json);
    }

    private AmqpConnection Connect()
    {
        _connections.Add(new AmqpConnection(cluster.AddressOf(0), inputBytes: 16 * 1024));
        return _connections[^1];
    }

    private string Send(HttpMethod method, string path, string? json = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = _http.Send(request);
        using var reader = new StreamReader(response.Content.ReadAsStream());
        string body = reader.ReadToEnd();
        return response.IsSuccessStatusCode ? body : throw new BenchFailedException($"{method} {path} has failed: {body}");
    }
}
