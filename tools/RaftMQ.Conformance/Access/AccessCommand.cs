using System.CommandLine;

namespace RaftMQ.Conformance.Access;

/// <summary>The commands that compare who can get in (README.md#access).</summary>
internal static class AccessCommand
{
    private static readonly Option<string?> Rabbit = new("--rabbitmq") { Description = "the folder of an installation" };
    private static readonly Option<int?> Count = new("--setups") { Description = "how many; default: 200, or the whole file" };
    private static readonly Option<int?> Seed = new("--seed") { Description = "of the first setup; default: a new one" };
    private static readonly Option<string?> From = new("--from") { Description = "read recorded setups from this file" };
    private static readonly Option<bool> All = new("--all") { Description = "also print the setups that do not differ" };
    private static readonly Argument<string> Output = new("file") { Description = "its name should end in .jsonl.br" };
    private static readonly Option<string?> ImageFolder = new("--image")
    {
        Description = "the folder with conf.d and enabled_plugins of RaftMQ's image; default: deploy/image of this build",
    };

    public static Command Create()
    {
        Command run = new("run", "Compares RaftMQ with RabbitMQ. Recorded setups need no RabbitMQ.")
        {
            Rabbit, Count, Seed, From, All, ImageFolder,
        };
        Command record = new("record", "Writes setups to a file, with whom RabbitMQ admits.") { Output, Rabbit, Count, Seed };
        Command inside = new(Container.InnerCommand) { Hidden = true };
        run.SetAction(RunAsync);
        record.SetAction(RecordAsync);
        inside.SetAction(_ => Container.RunInsideAsync());
        return new("access", "Starts both brokers with random files and variables, and tries to get in.") { run, record, inside };
    }

    private static async Task<int> RunAsync(ParseResult line)
    {
        Image raftMq = Image.OfRaftMq(line.GetValue(ImageFolder));
        List<Verdict> verdicts = [];
        await foreach ((Setup setup, Outcome rabbitMq) in RecordingsOf(line))
        {
            var verdict = new Verdict(setup, rabbitMq, await Container.RunAsync(raftMq, setup));
            verdicts.Add(verdict);
            if (verdict.Differences.Length > 0 || line.GetValue(All))
            {
                Console.WriteLine($"{verdict}\n");
            }
        }

        Console.WriteLine(Verdict.Summarize(verdicts));
        return verdicts.Exists(each => each.Differences.Length > 0) ? 1 : 0;
    }

    private static async Task RecordAsync(ParseResult line)
    {
        List<AccessRecording> recordings = [];
        await foreach (AccessRecording recording in RecordingsOf(line))
        {
            recordings.Add(recording);
            AccessRecording.Save(line.GetRequiredValue(Output), recordings);
        }

        int started = recordings.Count(each => each.RabbitMq.Failure is null);
        Console.WriteLine($"{recordings.Count} setups were recorded. RabbitMQ starts with {started} of them.");
    }

    private static async IAsyncEnumerable<AccessRecording> RecordingsOf(ParseResult line)
    {
        if (await Container.WhyUnavailableAsync() is { } reason)
        {
            throw new IOException(reason);
        }

        if (line.GetValue(From) is { } file)
        {
            int first = line.GetValue(Seed) ?? 0;
            IEnumerable<AccessRecording> chosen = AccessRecording.Load(file).SkipWhile(each => each.Setup.Seed < first);
            foreach (AccessRecording recording in chosen.Take(line.GetValue(Count) ?? int.MaxValue))
            {
                yield return recording;
            }

            yield break;
        }

        Image rabbitMq = line.GetValue(Rabbit) is { } folder && Directory.Exists(folder) ? Image.OfRabbitMq(folder)
            : throw new FormatException("new setups need the folder of an installation of RabbitMQ");
        if ((await Container.RunAsync(rabbitMq, new Setup(Seed: 0))).Failure is { } failure)
        {
            throw new IOException($"RabbitMQ does not even start with the files of its image: {failure}");
        }

        int seed = line.GetValue(Seed) ?? Random.Shared.Next(1_000_000, 1_000_000_000);
        Console.WriteLine($"The first seed is {seed}.");
        foreach (Setup setup in Enumerable.Range(seed, line.GetValue(Count) ?? 200).Select(SetupGenerator.Generate))
        {
            yield return new AccessRecording(setup, await Container.RunAsync(rabbitMq, setup));
        }
    }
}
