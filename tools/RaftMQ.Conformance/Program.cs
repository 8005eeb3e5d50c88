using System.Collections.Concurrent;
using System.CommandLine;
using System.Net.Sockets;
using RaftMQ.Conformance.Access;
using RaftMQ.Conformance.Brokers;
using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance;

/// <summary>
/// The command line. Exit code 0 if no program differs, 1 if a program differs, 2 if the comparison could not be made.
/// </summary>
internal static class Program
{
    private static readonly Option<string?> Rabbit = new("--rabbitmq") { Description = "HOST:AMQP_PORT:MANAGEMENT_PORT" };
    private static readonly Option<int> Count = Number("--programs", 500, "how many programs, without the discarded ones");
    private static readonly Option<int?> Seed = new("--seed") { Description = "of the first program; default: a new one" };
    private static readonly Option<int> Jobs = Number("--jobs", 48, "how many programs run at once");
    private static readonly Option<int> Examples = Number("--examples", 1, "programs to print for each kind of difference");
    private static readonly Option<int> Allowed = Number("--allowed", 0, "programs to print for each allowed difference");
    private static readonly Option<int> Repeats = Number("--repeats", 4, "how often RabbitMQ must do the same again");
    private static readonly Option<bool> NoShrink = new("--no-shrink") { Description = "print differing programs as they are" };
    private static readonly Option<bool> Events = new("--events") { Description = "also print the events before a difference" };
    private static readonly Option<bool> Streams = new("--streams") { Description = "generate programs that use streams" };
    private static readonly Option<bool> Delays = new("--delays") { Description = "generate programs with delayed exchanges" };
    private static readonly Option<bool> Amqp10 = new("--amqp10") { Description = "generate programs that use AMQP 1.0" };
    private static readonly Option<bool> Retries = new("--retries")
    {
        Description = "generate programs with the delayed retries and priorities of quorum queues; only for RabbitMQ 4.3",
    };

    private static readonly Option<bool> Concurrent = new("--concurrent")
    {
        Description = "generate programs with pipelined methods, errors among them, and competing workers",
    };

    private static readonly Option<string?> From = new("--from") { Description = "read the programs from this file" };
    private static readonly Option<string?> Save = new("--save") { Description = "write the differing programs to this file" };
    private static readonly Argument<string> Output = new("file") { Description = "compressed if the name ends in .br" };
    private static readonly Option<int[]> Nodes = new("--nodes")
    {
        Description = "the sizes of the RaftMQ clusters; each runs every program",
        DefaultValueFactory = _ => [1, 3],
        AllowMultipleArgumentsPerToken = true,
    };

    private static async Task<int> Main(string[] arguments)
    {
        Command run = new("run", "Compares RaftMQ with RabbitMQ. Recorded programs need no RabbitMQ.")
        {
            Rabbit, Count, Seed, Streams, Retries, Delays, Concurrent, Amqp10, From,
            Jobs, Nodes, Examples, Allowed, NoShrink, Events, Save,
        };
        Command record = new("record", "Writes programs to a file, with what RabbitMQ does.")
        {
            Output, Rabbit, Count, Seed, Streams, Retries, Delays, Concurrent, Amqp10, From, Jobs, Repeats,
        };
        run.SetAction(RunAsync);
        record.SetAction(RecordAsync);
        RootCommand root = new("A differential test of RaftMQ and RabbitMQ.") { run, record, AccessCommand.Create() };
        ParseResult line = root.Parse(arguments);
        try
        {
            int code = await line.InvokeAsync(new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
            return line.Errors.Count > 0 ? 2 : code;
        }
        catch (Exception failure) when (failure is IOException or FormatException or HttpRequestException or SocketException)
        {
            await Console.Error.WriteLineAsync($"conformance: {failure.Message}");
            return 2;
        }
    }

    private static Option<int> Number(string name, int usual, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => usual };

    private static async Task<int> RunAsync(ParseResult line)
    {
        (IEnumerable<Recording> programs, int count) = ProgramsOf(line);
        bool needsRabbit = line.GetValue(Rabbit) is not null || programs.Take(count).Any(each => each.Observations.Count == 0);
        BrokerAddress? rabbit = needsRabbit ? RabbitOf(line) : null;
        List<LocalCluster> clusters = [];
        try
        {
            foreach (int nodes in line.GetRequiredValue(Nodes))
            {
                clusters.Add(await LocalCluster.StartAsync(nodes));
            }

            var referee = new Referee(rabbit, clusters, TimeSpan.FromSeconds(2));
            referee.Differed += found =>
            {
                Console.Error.WriteLine($"program {found.Recording.Name} differs: {found.Signature}");
                if (line.GetValue(Save) is { } file)
                {
                    Recording.Save(file, referee.Differences.Select(difference => difference.Recording));
                }
            };
            await ForEachAsync(programs, count, line.GetValue(Jobs), referee.CompareAsync);
            bool shrinks = rabbit is not null && !line.GetValue(NoShrink);
            await referee.PrintDifferencesAsync(Console.Out, line.GetValue(Examples), shrinks, line.GetValue(Events));
            referee.PrintAllowed(Console.Out, line.GetValue(Allowed), line.GetValue(Events));
            referee.Coverage.Print(Console.Out);
            referee.PrintSummary(Console.Out);
            return referee.Differences.Count == 0 ? 0 : 1;
        }
        finally
        {
            await Task.WhenAll(clusters.Select(cluster => cluster.DisposeAsync().AsTask()));
        }
    }

    private static async Task RecordAsync(ParseResult line)
    {
        BrokerAddress rabbit = RabbitOf(line);
        (IEnumerable<Recording> programs, int count) = ProgramsOf(line);
        ConcurrentBag<Recording?> results = [];
        await ForEachAsync(programs, count, line.GetValue(Jobs), async program =>
        {
            Recording? recording = await Referee.RecordRepeatablyAsync(rabbit, program, line.GetValue(Repeats));
            results.Add(recording);
            return recording is not null;
        });
        Recording[] kept = [.. results.OfType<Recording>().OrderBy(each => each.Name.Length).ThenBy(each => each.Name)];
        Recording.Save(line.GetRequiredValue(Output), kept);
        Console.WriteLine($"{kept.Length} programs were recorded, and {results.Count - kept.Length} were discarded.");
    }

    private static BrokerAddress RabbitOf(ParseResult line) =>
        line.GetValue(Rabbit)?.Split(':') is [var host, var amqp, var http]
        && ushort.TryParse(amqp, out ushort amqpPort) && ushort.TryParse(http, out ushort httpPort)
            ? new BrokerAddress(host, amqpPort, httpPort)
            : throw new FormatException("these programs need RabbitMQ; name it like --rabbitmq 127.0.0.1:5672:15672");

    private static (IEnumerable<Recording> Programs, int Count) ProgramsOf(ParseResult line)
    {
        if (line.GetValue(From) is { } file)
        {
            List<Recording> programs = Recording.Load(file);
            return (programs, programs.Count);
        }

        int seed = line.GetValue(Seed) ?? Random.Shared.Next(1_000_000, 1_000_000_000);
        Console.WriteLine($"The first seed is {seed}.");
        Func<int, Recording> generate = line.GetValue(Streams) ? Generator.GenerateWithStreams : Generator.Generate;
        generate = line.GetValue(Retries) ? Generator.GenerateWithRetries : generate;
        generate = line.GetValue(Delays) ? Generator.GenerateWithDelays : generate;
        generate = line.GetValue(Concurrent) ? Generator.GenerateConcurrent : generate;
        generate = line.GetValue(Amqp10) ? Generator.GenerateWithAmqp10 : generate;
        return (Enumerable.InfiniteSequence(seed, 1).Select(generate), line.GetValue(Count));
    }

    /// <summary>
    /// Executes programs in parallel until <paramref name="execute"/> has returned true <paramref name="count"/> times, or no
    /// program is left.
    /// </summary>
    private static async Task ForEachAsync(
        IEnumerable<Recording> programs, int count, int jobs, Func<Recording, Task<bool>> execute)
    {
        using IEnumerator<Recording> source = programs.GetEnumerator();
        Recording? Next()
        {
            lock (source)
            {
                return source.MoveNext() ? source.Current : null;
            }
        }

        int done = 0;
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = jobs }, async (_, _) =>
        {
            while (Next() is { } program && !await execute(program))
            {
            }

            if (Interlocked.Increment(ref done) is var finished && finished % 500 == 0)
            {
                await Console.Error.WriteLineAsync($"{finished} of {count} programs", CancellationToken.None);
            }
        });
    }
}
