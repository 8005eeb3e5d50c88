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

    [CiFact]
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
}
