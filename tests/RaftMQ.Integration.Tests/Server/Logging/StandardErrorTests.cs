using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using RaftMQ.Server.Logging;

namespace RaftMQ.Integration.Tests.Server.Logging;

/// <summary>These tests run alone, because they replace the standard error of the process.</summary>
[CollectionDefinition(nameof(StandardErrorTests), DisableParallelization = true)]
[Collection(nameof(StandardErrorTests))]
public sealed class StandardErrorTests : IDisposable
{
    private readonly TextWriter _original = Console.Error;

    [Fact]
    public async Task The_notice_of_a_lost_line_has_the_format_of_the_log()
    {
        using var output = new FailingWriter();
        Console.SetError(output);
        using IDisposable logs = Logs.Create(LogFormat.Json);

        await Console.Error.WriteAsync("lost");
        await Console.Error.WriteAsync("next");

        await Eventually.TrueAsync(() => output.First is not null, () => "nothing was written");
        JsonNode notice = JsonNode.Parse(output.First!)!;
        $"{notice["level"]} {notice["event"]} {notice["message"]}".ShouldStartWith("warn LinesLost lost lines: 1;");
    }

    [Theory]
    [InlineData("debug", LogLevel.Debug, LogLevel.Warning)]
    [InlineData("error", LogLevel.Error, LogLevel.Error)]
    public void The_level_applies_to_loggers_that_exist_already(string name, LogLevel own, LogLevel ofFramework)
    {
        using ILoggerFactory logs = Logs.Create(LogFormat.Text);
        ILogger[] loggers = [logs.CreateLogger("RaftMQ.Node"), logs.CreateLogger("Microsoft.AspNetCore")];

        Logs.Level = Logs.LevelNamed(name);

        loggers.Select(logger => Enum.GetValues<LogLevel>().First(logger.IsEnabled)).ShouldBe([own, ofFramework]);
    }

    [Theory]
    [InlineData("warning", true)]
    [InlineData("critical", true)]
    [InlineData("none", false)]
    public void Only_none_ends_the_audit_log_and_no_level_hides_the_warnings_of_the_start(string name, bool isAudited)
    {
        using ILoggerFactory logs = Logs.Create(LogFormat.Text);

        Logs.Level = Logs.LevelNamed(name);

        logs.CreateLogger("RaftMQ.Audit").IsEnabled(LogLevel.Information).ShouldBe(isAudited);
        logs.CreateLogger("RaftMQ.Audit").IsEnabled(LogLevel.Debug).ShouldBeFalse();
        logs.CreateLogger("RaftMQ.Audit.Clients").IsEnabled(LogLevel.Information).ShouldBe(isAudited);
        Enum.GetValues<LogLevel>().First(logs.CreateLogger("RaftMQ.Server").IsEnabled).ShouldBe(LogLevel.Warning);
    }

    public void Dispose()
    {
        Logs.Level = LogLevel.Information;
        Console.SetError(_original);
    }

    private sealed class FailingWriter : StringWriter
    {
        public string? First { get; private set; }

        public override void Write(string? value) => First ??= value == "lost" ? throw new IOException("disk full") : value;
    }
}
