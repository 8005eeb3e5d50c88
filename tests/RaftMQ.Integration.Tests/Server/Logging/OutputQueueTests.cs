using System.Text;
using RaftMQ.Server.Logging;

namespace RaftMQ.Integration.Tests.Server.Logging;

/// <summary>An output that nobody reads does not block the process.</summary>
public sealed class OutputQueueTests
{
    [Fact]
    public void A_blocked_output_does_not_block_writers_and_lost_lines_are_counted()
    {
        var output = new StuckWriter();
        using (var queue = new OutputQueue(output, sentence => $"[{sentence}]\n"))
        {
            queue.WriteLine("first");
            output.IsStuck.Wait(TestContext.Current.CancellationToken);
            for (int i = 1; i <= OutputQueue.MaxLines + 12; i++)
            {
                queue.WriteLine($"line {i}");
            }

            output.Continue.Set();
        }

        string[] lines = output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        lines[..3].ShouldBe(["first", "[lost lines: 12; nobody read the output, or it could not be written]", "line 13"]);
        lines[^1].ShouldBe($"line {OutputQueue.MaxLines + 12}");
        lines.Length.ShouldBe(OutputQueue.MaxLines + 2);
    }

    [Fact]
    public void The_process_ends_while_its_output_is_blocked()
    {
        var output = new StuckWriter();
        var queue = new OutputQueue(output, sentence => sentence);
        queue.WriteLine("first");

        queue.Dispose();

        output.ToString().ShouldBeEmpty();
        output.Continue.Set();
    }

    /// <summary>Blocks in its first write, like a full pipe.</summary>
    private sealed class StuckWriter : StringWriter
    {
        public ManualResetEventSlim IsStuck { get; } = new();

        public ManualResetEventSlim Continue { get; } = new();

        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(string? value)
        {
            IsStuck.Set();
            Continue.Wait();
            base.Write(value);
        }
    }
}
