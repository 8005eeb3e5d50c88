using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Programs;

public sealed class GeneratorTests
{
    [Fact]
    public void A_seed_always_gives_the_same_program_and_the_next_seed_another()
    {
        Generator.Generate(7).Steps.ShouldBe(Generator.Generate(7).Steps);
        Generator.Generate(8).Steps.ShouldNotBe(Generator.Generate(7).Steps);
    }

    [Fact]
    public void Programs_have_hash_exchanges_with_shards_and_consumers_of_different_prefetch_on_one_channel()
    {
        IReadOnlyList<Method>[] programs = [.. Enumerable.Range(1, 100).Select(seed => Generator.Generate(seed).Steps)];

        programs.SelectMany(steps => steps).Select(step => step.Fields.Text("type")).Where(type => type.EndsWith('h'))
            .Distinct().ShouldBe(["x-consistent-hash", "x-modulus-hash"], ignoreOrder: true);
        programs.Count(steps => steps.Any(step => step.Queue.StartsWith(Method.Shards, StringComparison.Ordinal)))
            .ShouldBeGreaterThan(2);
        programs.Count(steps => steps.Zip(steps.Skip(1))
            .Where(pair => (pair.First.Name, pair.Second.Name) == ("basic.qos", "basic.consume"))
            .GroupBy(pair => pair.Second.Channel, pair => pair.First).Any(channel => channel.Distinct().Count() > 1))
            .ShouldBeGreaterThan(5);
    }

    [Fact]
    public void Only_programs_with_retries_have_the_priorities_and_keys_of_the_newer_quorum_queues()
    {
        int[] seeds = [.. Enumerable.Range(1, 200)];

        seeds.Select(Generator.Generate).ShouldNotContain(program => HasQuorumPriorities(program) || HasRetries(program));
        seeds.Select(Generator.GenerateWithStreams).ShouldNotContain(program => HasQuorumPriorities(program));
        seeds.Select(Generator.GenerateWithRetries).Count(program => HasQuorumPriorities(program) && HasRetries(program))
            .ShouldBeGreaterThan(190);
    }

    [Fact]
    public void Concurrent_programs_have_errors_inside_pipelines_and_both_kinds_of_shared_prefetch()
    {
        IReadOnlyList<Method>[] programs = [.. Enumerable.Range(1, 50).Select(seed => Generator.GenerateConcurrent(seed).Steps)];
        int With(Func<Method, bool> step) => programs.Count(steps => steps.Any(step));

        programs.ShouldAllBe(steps => !steps[steps.Count - 1].IsPipelined, "the last pipeline is observed");
        With(step => step.IsPipelined && step.Fields.Flag("refused")).ShouldBeGreaterThan(15);
        With(step => step.IsOfWorker && step.Fields.Flag("global")).ShouldBeGreaterThan(5);
        With(step => step.IsOfCelery).ShouldBeGreaterThan(5);
    }

    [Fact, Slow]
    public void Programs_use_every_setting_in_every_place_where_it_is_valid()
    {
        HashSet<string> used =
        [
            .. from step in Enumerable.Range(1, 2_000).SelectMany(seed => Generator.Generate(seed).Steps)
               where !step.Queue.StartsWith("odd", StringComparison.Ordinal) && step.Fields.Text("name") != "odd"
               from key in step.Arguments.Keys.Concat(step.Fields.Nested("definition").Keys)
               select $"{step.Name} {key}",
        ];

        Setting.All.SelectMany(setting => (string[])
        [
            (setting.Places & Places.Argument) != 0 ? $"queue.declare x-{setting.Key}" : "",
            setting.Places.HasFlag(Places.Policy) ? $"policy.put {setting.Key}" : "",
            setting.Places.HasFlag(Places.OperatorPolicy) ? $"operator-policy.put {setting.Key}" : "",
        ]).Except(used).ShouldBe([""]);
    }

    private static bool HasRetries(Recording program) =>
        program.Steps.Any(step => step.Arguments.ContainsKey("x-delayed-retry-min"));

    private static bool HasQuorumPriorities(Recording program) =>
        program.Steps.Any(step => step.DeclaresQuorumQueue && step.Queue.StartsWith('q'))
        && program.Steps.Any(step => step.Name == "basic.publish" && step.Fields.ContainsKey("priority"));
}
