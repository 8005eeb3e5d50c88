using RaftMQ.Cli.Terminal;

namespace RaftMQ.Integration.Tests.Cli.Terminal;

/// <summary>Tables for people, and plain lines for programs.</summary>
public sealed class TableTests
{
    [Fact]
    public void People_get_aligned_columns_with_titles() => Example().Text(isTerminal: true).ShouldBe(
        """
        queue  ready  body
        jobs   12     a\tb
        a      3
        """);

    [Fact]
    public void Programs_get_tabs_and_titles() =>
        Example().Text(isTerminal: false).ShouldBe("queue\tready\tbody\njobs\t12\ta\\tb\na\t3\t");

    [Fact]
    public void Long_values_are_cut_only_in_tables_for_people()
    {
        var table = new Table();
        table.Add(new string('x', 100));

        table.Text(isTerminal: true).ShouldBe(new string('x', 59) + "…");
        table.Text(isTerminal: false).ShouldBe(new string('x', 100));
    }

    private static Table Example()
    {
        var table = new Table("queue", "ready", "body");
        table.Add("jobs", "12", "a\tb");
        table.Add("a", "3", "");
        return table;
    }
}
