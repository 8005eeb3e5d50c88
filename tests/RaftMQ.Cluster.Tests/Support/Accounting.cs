using System.Collections.Concurrent;
using System.Globalization;

namespace RaftMQ.Cluster.Tests.Support;

/// <summary>
/// Runs clients that publish and pop, and verifies the result. Every acknowledged message must be popped exactly once, complete
/// and in the order of its producer. Refused messages must never appear. Messages with an unknown outcome may appear once. Half
/// of the producers send an idempotency key and retry until they get a response.
/// </summary>
/// <param name="keyedPops">
/// Whether pops have keys, so that a pop without a response can be retried. Without keys no node may be killed.
/// </param>
/// <param name="nodes">The nodes that the clients use, or null for all.</param>
/// <param name="requestRate">
/// The request rate, or null for as fast as possible. With a rate, each client stays with one node while that node serves it.
/// </param>
internal sealed class Accounting(
    ServeCluster cluster, string topic, int messageBytes = 0, bool keyedPops = true, IReadOnlyList<NodeClient>? nodes = null,
    RequestRate? requestRate = null)
{
    private const string Acked = "acknowledged";
    private const string Unknown = "unknown";
    private const string NotDone = "refused";

    private readonly IReadOnlyList<NodeClient> _nodes = nodes ?? cluster.Nodes;
    private readonly ConcurrentDictionary<string, string> _outcomes = [];
    private readonly ConcurrentBag<List<string>> _consumed = [];
    private readonly List<string> _delivered = [];
    private readonly ConcurrentDictionary<string, bool> _inFlight = [];
    private readonly ConcurrentDictionary<NodeClient, bool> _excluded = [];
    private int _producers;
    private int _consumers;
    private int _acknowledged;
    private int _popped;
    private int _settled;

    public int Popped => _popped;

    public int Acknowledged => _acknowledged;

    /// <summary>The number of publishes that were definitely refused.</summary>
    public int Refused => _outcomes.Values.Count(outcome => outcome == NotDone);

    /// <summary>The number of publishes whose outcome the clients do not know.</summary>
    public int Unknowns => _outcomes.Values.Count(outcome => outcome == Unknown);

    /// <summary>The approximate number of waiting messages.</summary>
    public int Backlog => _acknowledged - _popped;

    public Failures Failures { get; } = new();

    /// <summary>Stops clients from using a node that is not a member yet or will be removed.</summary>
    public async Task ExcludeAsync(NodeClient node)
    {
        _excluded[node] = true;
        await Failures.UntilRespondedAsync(node);
    }

    /// <summary>Lets clients use the node again.</summary>
    public void Include(NodeClient node) => _excluded.TryRemove(node, out _);

    /// <summary>Publishes until cancelled.</summary>
    public Task RunAsync(int clients, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(
            async () =>
            {
                int producer = Interlocked.Increment(ref _producers);
                NodeChoice nodeChoice = ChoiceFor(client);
                for (int i = 0; !stop.IsCancellationRequested; i++)
                {
                    string message = $"{producer}-{i}";
                    bool keyed = client % 2 == 0;
                    string outcome = keyed ? await PublishWithKeyAsync(message, nodeChoice)
                        : await PublishOnceAsync(message, nodeChoice);
                    _outcomes[message] = outcome;
                    if (outcome == Acked)
                    {
                        Interlocked.Increment(ref _acknowledged);
                        requestRate?.Acknowledged();
                    }
                }
            },
            CancellationToken.None)));

    /// <summary>Pops until cancelled. Each pop has a key and is retried on any node until it returns a message.</summary>
    /// <param name="backlog">The number of messages that the consumers leave in the topic.</param>
    public Task ConsumeAsync(int consumers, CancellationToken stop, int backlog = 0) =>
        Task.WhenAll(Enumerable.Range(0, consumers).Select(client => Task.Run(
            async () =>
            {
                int consumer = Interlocked.Increment(ref _consumers);
                var popped = new List<string>();
                _consumed.Add(popped);
                NodeChoice nodeChoice = ChoiceFor(client);
                for (int i = 0; await HasMoreThanAsync(backlog, stop); i++)
                {
                    string? message = keyedPops ? await PopWithKeyAsync($"pop-{consumer}-{i}", nodeChoice, stop)
                        : await PopOnceAsync(nodeChoice);
                    if (message is not null)
                    {
                        popped.Add(message);
                    }
                }
            },
            CancellationToken.None)));

    /// <summary>Pops a message at this node, or at another node if this node cannot return the message.</summary>
    public async Task PopAtAsync(NodeClient node) =>
        _delivered.Add(
            await PopWithRetryAsync($"at-{_delivered.Count}", node) ?? throw new InvalidOperationException("the topic is empty"));

    /// <summary>Pops all remaining messages and compares them with the published ones.</summary>
    public async Task VerifyAsync()
    {
        _consumed.Add(_delivered);
        var popped = _consumed.SelectMany(messages => messages).ToList();

        // If the response to a pop was lost, the message is still stored under the key of the pop.
        foreach (string key in _inFlight.Keys)
        {
            if (await PopWithRetryAsync(key) is { } message)
            {
                popped.Add(message);
            }
        }

        var left = new List<string>();
        while (await PopWithRetryAsync(keyedPops ? $"settle-{_settled++}" : null) is { } message)
        {
            left.Add(message);
        }

        popped.AddRange(left);
        popped.GroupBy(message => message).Where(group => group.Count() > 1).Select(group => group.Key)
            .ShouldBeEmpty("popped twice");
        popped.Where(message => _outcomes.GetValueOrDefault(message, "never published") is not (Acked or Unknown))
            .ShouldBeEmpty("refused or never published");
        _outcomes.Where(outcome => outcome.Value == Acked).Select(outcome => outcome.Key).Except(popped)
            .ShouldBeEmpty("acknowledged but lost");
        RequireOrder(left);
    }

    /// <summary>
    /// Verifies the order. A producer sends its next message after the previous one is acknowledged. So each consumer receives
    /// the messages of a producer in this order, and the remaining messages come last.
    /// </summary>
    private void RequireOrder(List<string> left)
    {
        var outOfOrder = new List<string>();
        var consumed = new Dictionary<string, int>();
        foreach (List<string> popped in _consumed)
        {
            var last = new Dictionary<string, int>();
            outOfOrder.AddRange(popped.Where(message => !IsInOrder(message, last)));
            foreach ((string producer, int number) in last)
            {
                consumed[producer] = Math.Max(number, consumed.GetValueOrDefault(producer, -1));
            }
        }

        outOfOrder.AddRange(left.Where(message => !IsInOrder(message, consumed)));
        outOfOrder.ShouldBeEmpty("delivered in a different order than acknowledged");
    }

    private bool IsInOrder(string message, Dictionary<string, int> last)
    {
        if (_outcomes[message] != Acked)
        {
            return true;
        }

        string[] parts = message.Split('-');
        int number = int.Parse(parts[1], CultureInfo.InvariantCulture);
        bool isInOrder = number > last.GetValueOrDefault(parts[0], -1);
        last[parts[0]] = number;
        return isInOrder;
    }

    private async Task<string> PublishOnceAsync(string message, NodeChoice nodeChoice)
    {
        try
        {
            return OutcomeOf(await nodeChoice.AskAsync(node => node.PublishAsync(topic, Padded(message))));
        }
        catch (HttpRequestException gone) when (gone.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return NotDone;
        }
        catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
        {
            return Unknown;
        }
    }

    private static string OutcomeOf(NodeResponse response) =>
        response.IsDone ? Acked : response.MayHaveHappened ? Unknown : NotDone;

    /// <summary>Publishes with a key, and retries on any node until the outcome is known.</summary>
    private async Task<string> PublishWithKeyAsync(string message, NodeChoice nodeChoice)
    {
        string outcome = NotDone;
        for (int attempt = 0; attempt < 200; attempt++)
        {
            try
            {
                string said = OutcomeOf(
                    await nodeChoice.AskAsync(node => node.PublishAsync(topic, Padded(message), key: message)));
                if (said == Acked)
                {
                    return Acked;
                }

                outcome = said == Unknown ? Unknown : outcome;
            }
            catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
            {
                // The publish is retried below.
                outcome = gone is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError } ? outcome : Unknown;
            }
        }

        return outcome;
    }

    private async Task<string?> PopWithKeyAsync(string key, NodeChoice nodeChoice, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            _inFlight[key] = true;
            try
            {
                if ((await nodeChoice.AskAsync(node => node.PopAsync(topic, key))).Message is { } message)
                {
                    _inFlight.TryRemove(key, out _);
                    return Counted(message);
                }
            }
            catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
            {
                // The pop is retried. The key counts as in flight until its message arrives.
            }
        }

        return null;
    }

    private async Task<string?> PopOnceAsync(NodeChoice nodeChoice)
    {
        NodeResponse response = await nodeChoice.AskAsync(node => node.PopAsync(topic));
        response.MayHaveHappened.ShouldBeFalse("a pop without a key always gets an answer");
        return response.Message is { } message ? Counted(message) : null;
    }

    /// <summary>Pops at any running node and retries while nodes fail.</summary>
    /// <returns>The message, or null if the topic is empty.</returns>
    private async Task<string?> PopWithRetryAsync(string? key, NodeClient? first = null)
    {
        NodeResponse? response = null;
        int attempt = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    NodeClient[] running = [.. cluster.Running];
                    response = await (first ?? running[attempt++ % running.Length]).PopAsync(topic, key);
                    return response.IsServed;
                }
                catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
                {
                    return false;
                }
                finally
                {
                    first = null;
                }
            },
            () => $"no further message is delivered: {response}\n" + cluster.Outputs());
        return response!.Message is { } message ? Counted(message) : null;
    }

    private async Task<bool> HasMoreThanAsync(int backlog, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && backlog > 0 && Backlog <= backlog)
        {
            await Eventually.PauseAsync();
        }

        return !stop.IsCancellationRequested;
    }

    private string Counted(string popped)
    {
        Interlocked.Increment(ref _popped);
        string message = popped.Split(' ')[0];
        popped.ShouldBe(Padded(message), "the message is unchanged");
        return message;
    }

    private string Padded(string message) =>
        messageBytes > message.Length ? (message + " ").PadRight(messageBytes, 'x') : message;

    private NodeChoice ChoiceFor(int client) => new(_nodes, client, requestRate, Failures, node => !_excluded.ContainsKey(node));
}
