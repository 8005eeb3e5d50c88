using System.Text.RegularExpressions;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Http.WebConsole;

public sealed partial class ConsoleAdviceTests
{
    /// <summary>A route, an option, or the name of a field.</summary>
    [GeneratedRegex("/v1/|--[a-z]|[a-z][A-Z][a-z]")]
    private static partial Regex ForAnotherInterface { get; }

    [Fact]
    public void The_console_has_its_own_advice_for_each_error_whose_advice_names_the_API()
    {
        // The console never sends ifUnused.
        string[] impossible = [Reason.QueueInUse.Token, Reason.ExchangeInUse.Token];
        string advice = File.ReadAllText(Path.Combine(ReferencePages.Root(), "src/RaftMQ.Http/WebConsole/Site/lib/advice.js"));

        Reason.All.Where(reason => ForAnotherInterface.IsMatch(reason.Advice ?? "") && !advice.Contains($"'{reason.Token}':"))
            .Select(reason => reason.Token).Except(impossible).ShouldBeEmpty();
    }
}
