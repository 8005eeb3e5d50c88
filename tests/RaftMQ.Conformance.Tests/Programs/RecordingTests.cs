using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Programs;

public sealed class RecordingTests
{
    [Fact]
    public void Values_keep_their_types_in_the_text()
    {
        const string Text = """flag no=false n=-2 small=2:I real=1.0 digits="2" word=a.# empty="" t={list=[null "a b" {x=1}]}""";

        var table = Table.Parse(Text);

        table.Values.Take(8).ShouldBe([true, false, -2L, new TypedInteger('I', 2), 1.0, "2", "a.#", ""]);
        table.ToString().ShouldBe(Text);
    }

    [Theory]
    [InlineData("basic.get queue=q0")]
    [InlineData("1 queue.declare arguments={x-max-length=1")]
    public void A_wrong_step_is_refused(string line) => Should.Throw<FormatException>(() => Method.Parse(line));

    [Theory]
    [InlineData("programs.txt")]
    [InlineData("programs.txt.br")]
    public void A_file_gives_back_its_programs_with_their_observations(string name)
    {
        const string Text = "program one\n1 basic.ack pick=0\n1 basic.get queue=q0\n  1 basic.get-empty\n";
        DirectoryInfo folder = Directory.CreateTempSubdirectory("raftmq-recording-");
        try
        {
            string path = Path.Combine(folder.FullName, name);
            Recording.Save(path, [Recording.Parse(Text), Generator.Generate(1)]);

            List<Recording> loaded = Recording.Load(path);

            loaded.Select(each => $"{each}").ShouldBe([Text, $"{Generator.Generate(1)}"]);
            loaded[0].Observations.Select(events => events.Count).ShouldBe([0, 1]);
            loaded[1].Observations.ShouldBeEmpty();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
