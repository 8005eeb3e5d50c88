using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>
/// What a protocol tells the contract: all ways in which its clients make the broker hold, store or read something. The rules
/// are in the tests beside this file, and know no protocol. All clients are those of <see cref="Stage.User"/>.
/// </summary>
internal abstract class Driver
{
    public static IReadOnlyList<Driver> All { get; } =
        [new HttpDriver(), new AmqpDriver(), new Amqp10Driver(), new MqttDriver(isV5: false), new MqttDriver(isV5: true)];

    public abstract string Name { get; }

    /// <summary>The rows of the server that this driver stands for.</summary>
    public abstract Protocol[] Protocols { get; }

    public abstract UnfinishedHandshake[] Handshakes { get; }

    public abstract Hold[] Holds { get; }

    public abstract Pile[] Piles { get; }

    public abstract Store[] Stores { get; }

    public abstract Read[] Reads { get; }

    public abstract Burst[] Bursts { get; }

    /// <summary>Empty only if the protocol has no headers.</summary>
    public abstract HeaderPublish[] HeaderPublishes { get; }

    /// <summary>The name of each way of all drivers, for the cases of a theory.</summary>
    public static IEnumerable<string> Names<T>(Func<Driver, T[]> ways, Func<T, bool>? filter = null)
        where T : Way => All.SelectMany(driver => ways(driver).Where(filter ?? (_ => true)).Select(driver.NameOf));

    public static T Find<T>(string name, Func<Driver, T[]> ways)
        where T : Way => All.SelectMany(driver => ways(driver).Where(way => driver.NameOf(way) == name)).Single();

    public static Driver Named(string name) => All.Single(driver => driver.Name == name);

    /// <summary>Logs in on a new connection, which stays open. Returns false if the broker refuses it.</summary>
    /// <param name="isLarge">Whether the handshake has as many bytes as an honest client may need.</param>
    public abstract Task<bool> LogInAsync(Scene scene, bool isLarge = false);

    private string NameOf(Way way) => $"{Name}: {way.Name}";
}

internal abstract record Way(string Name);

/// <param name="BeginAsync">Opens a connection, and sends as much as the protocol allows without logging in.</param>
internal sealed record UnfinishedHandshake(string Name, Func<Scene, Task<(Stream Connection, int SentBytes)>> BeginAsync)
    : Way(Name);

/// <param name="Use">The use under which the broker must count the memory.</param>
/// <param name="FloodAsync">Sends about <see cref="Stage.FloodBytes"/>, and reads nothing. It may never end.</param>
internal sealed record Hold(string Name, MemoryUse Use, Func<Stage, Task> FloodAsync) : Way(Name)
{
    /// <summary>Runs before the flood.</summary>
    public Func<Stage, Task> PrepareAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Whether the node must stop reading. Otherwise it must only bound the memory.</summary>
    public bool StopsTheReader { get; init; }
}

/// <param name="AddAsync">
/// Makes the node hold <see cref="Stage.Many"/> more small things. It gets a number for new names. The test measures the heap of
/// the whole process, so the client must keep next to nothing.
/// </param>
internal sealed record Pile(string Name, Func<Stage, int, Task> AddAsync) : Way(Name)
{
    /// <summary>Runs once, before the first things.</summary>
    public Func<Stage, Task> PrepareAsync { get; init; } = _ => Task.CompletedTask;
}

/// <param name="TryAsync">Stores one more thing, with a new name from the number. Returns false if the broker refuses it.</param>
internal sealed record Store(string Name, Stored What, Func<Scene, int, Task<bool>> TryAsync) : Way(Name);

/// <param name="TryAsync">
/// Publishes a message with one header, a name and a value, for <see cref="Stage.Sink"/>. The value is a number or a string.
/// Returns false if the broker refuses the message.
/// </param>
internal sealed record HeaderPublish(string Name, Func<Scene, string, object, Task<bool>> TryAsync) : Way(Name);

internal enum Stored
{
    /// <summary><see cref="Scene.Payload"/> for <see cref="Stage.Sink"/>, through the topic <c>t/NUMBER</c>.</summary>
    TopicMessage,

    /// <summary>The same, but the broker may accept it while it refuses publishes.</summary>
    ExemptMessage,

    /// <summary>The same, by the name of the queue.</summary>
    QueueMessage,

    /// <summary>An idempotency key. Consumers need keys, so a few may exceed the limit of memory.</summary>
    Key,

    /// <summary>Anything else: a definition, a session, an offset.</summary>
    Record,
}

/// <param name="TryAsync">
/// Calls <c>publish</c> once, and returns the payload that the client then gets; null for none. That message has the topic
/// <c>t/1</c>, is retained, and also goes to <see cref="Stage.Sink"/> and <see cref="Stage.Stream"/>.
/// </param>
internal sealed record Read(string Name, Func<Scene, Func<Task>, Task<string?>> TryAsync) : Way(Name)
{
    /// <summary>Whether the client names a topic, so that its topic permission applies.</summary>
    public bool IsByTopic { get; init; }

    /// <summary>The queue whose message the client consumes and acknowledges; null if it only looks.</summary>
    public string? Consumes { get; init; }

    /// <summary>Whether the broker need not send the message. The counters must still agree with the client.</summary>
    public bool MayGetNothing { get; init; }
}

/// <param name="RunAsync">Does <see cref="Stage.Many"/> things at once, and waits for their results.</param>
internal sealed record Burst(string Name, Func<Scene, Task> RunAsync) : Way(Name)
{
    /// <summary>Runs before the syncs are counted.</summary>
    public Func<Scene, Task> PrepareAsync { get; init; } = _ => Task.CompletedTask;

    public int MaxSyncs { get; init; } = Scene.Many / 5;
}
