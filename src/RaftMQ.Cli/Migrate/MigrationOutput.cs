using RaftMQ.Migration;
using RaftMQ.Migration.Brokers;

namespace RaftMQ.Cli.Migrate;

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(MigrationReport))]
internal sealed partial class MigrationJson : JsonSerializerContext;

/// <summary>What <c>raftmq migrate</c> prints.</summary>
/// <param name="isTerminal">Whether <paramref name="progress"/> is a terminal, where one line is replaced.</param>
internal sealed class MigrationOutput(TextWriter output, TextWriter progress, bool isJson, bool isTerminal) : IMigrationOutput
{
    private const string EraseLine = "\r\e[K";
    private const int MaxQueuesShown = 20;

    private static readonly TimeSpan PlainInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _writing = new();
    private (long Moved, long Waiting, string? Problem) _shown;
    private long _shownAt = TimeProvider.System.GetTimestamp();

    public void Connected(RemoteBroker source, RemoteBroker target)
    {
        static string TextOf(RemoteBroker broker) =>
            $"{broker.Product} {broker.Version} at {$"{broker.AmqpUrl}".TrimEnd('/')} and {$"{broker.HttpUrl}".TrimEnd('/')}";
        Print($"from {TextOf(source)}");
        Print($"to {TextOf(target)}");
    }

    public void Imported(ImportReport report) => Array.ForEach(DefinitionsCommand.TextOf(report).Split('\n'), Print);

    public void Warn(string text) => Print($"warning: {text}");

    public void Progress(long moved, long waiting, string? problem)
    {
        TimeSpan elapsed = TimeProvider.System.GetElapsedTime(_shownAt);
        if (!isTerminal && (elapsed < PlainInterval || (moved, waiting, problem) == _shown))
        {
            return;
        }

        string line = $"moved {moved}, waiting {waiting}, {(moved - _shown.Moved) / elapsed.TotalSeconds:0}/s";
        lock (_writing)
        {
            if (problem is not null && problem != _shown.Problem)
            {
                progress.WriteLine($"{(isTerminal ? EraseLine : "")}{Table.Printable(problem)}");
            }

            progress.Write(isTerminal ? EraseLine + line : line + "\n");
        }

        (_shown, _shownAt) = ((moved, waiting, problem), TimeProvider.System.GetTimestamp());
    }

    public void EndProgress() => progress.Write(isTerminal ? EraseLine : "");

    public void Report(MigrationReport report)
    {
        if (isJson)
        {
            output.WriteLine(JsonSerializer.Serialize(report, MigrationJson.Default.MigrationReport));
            return;
        }

        if (!report.Definitions.Accepted && !report.DryRun)
        {
            return;
        }

        string verb = report.DryRun ? "would move" : "moved";
        foreach (MovedMessages queue in report.Queues.Count <= MaxQueuesShown ? report.Queues : [])
        {
            string name = queue.Queue is null ? $"exchange '{queue.Exchange}'" : $"queue '{queue.Queue}'";
            Print($"{name} in vhost '{queue.Vhost}': {verb} {queue.Messages}");
        }

        foreach (LeftMessages left in report.Left)
        {
            string place = (left.Queue is null ? "" : $"queue '{left.Queue}' in ")
                + (left.Vhost is null ? "" : $"vhost '{left.Vhost}': ");
            string count = left.Messages is { } messages ? $"{messages}" : "an unknown number";
            Print($"{(report.DryRun ? "would stay" : "left")}: {place}{count} ({left.Kind}): {left.Why}");
        }

        Print(report.Sessions > 0 ? $"{verb} {Plural.Of(report.Sessions, "MQTT session")}" : "");
        int exchanges = report.Queues.Count(each => each.Queue is null);
        Print($"{verb} {Plural.Of(report.Moved, "message")} of {Plural.Of(report.Queues.Count - exchanges, "queue")}"
            + (exchanges > 0 ? $" and {Plural.Of(exchanges, "exchange")}" : "")
            + (report.MaybeTwice > 0 ? $"; up to {report.MaybeTwice} may arrive twice, because a connection has failed" : "")
            + (report.DryRun ? "; nothing was changed" : report.SourceIsEmpty ? $"; nothing is left {report.Scope}" : ""));
    }

    private void Print(string line)
    {
        if (isJson || line.Length == 0)
        {
            return;
        }

        lock (_writing)
        {
            EndProgress();
            output.WriteLine(Table.Printable(line));
        }
    }
}
