using System.CommandLine.Parsing;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>Runs the commands of each file in <c>Transcripts</c> against a new broker, and compares their output.</summary>
public sealed partial class TranscriptTests
{
    private const string ShownAddress = "127.0.0.1:8080";

    private static readonly string Folder =
        Path.Combine(ReferencePages.Root(), "tests", "RaftMQ.Integration.Tests", "Cli", "Transcripts");

    public static TheoryData<string> Names =>
        [.. Directory.EnumerateFiles(Folder, "*.txt").Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    [Theory]
    [Trait("Category", "Generated")]
    [MemberData(nameof(Names))]
    public async Task The_output_matches_the_file(string name)
    {
        string path = Path.Combine(Folder, name);
        await using Service service = await Service.StartAsync(new EngineLimits());
        var transcript = new StringBuilder();

        foreach (string line in await File.ReadAllLinesAsync(path))
        {
            if (line is "" or ['#', ..])
            {
                transcript.Append(line).Append('\n');
            }
            else if (Command().Match(line) is { Success: true } command)
            {
                transcript.Append(line).Append('\n').Append(await RunAsync(service, command));
            }
            else
            {
                line.ShouldNotStartWith("$", customMessage: "write a command as \"$ raftmq …\" or \"$ seq N | raftmq …\"");
            }
        }

        GeneratedFile.ShouldHave(path, $"{transcript}");
    }

    private static async Task<string> RunAsync(Service service, Match command)
    {
        int count = command.Groups["lines"].Success ? int.Parse(command.Groups["lines"].Value, CultureInfo.InvariantCulture) : 0;
        string input = string.Concat(Enumerable.Range(1, count).Select(number => $"{number}\n"));
        string[] arguments = [.. CommandLineParser.SplitCommandLine(command.Groups["arguments"].Value)];

        (int code, string output, string error) =
            await Commands.RunAsync(input, [$"RAFTMQ_URL=http://{service.Address}"], arguments);

        string shown = Marked('|', output) + Marked('!', error) + (code == 0 ? "" : $"exit {code}\n");
        shown = MessageId().Replace(Date().Replace(shown, "DATE"), "ID");
        return shown.Replace($"{service.Address}", ShownAddress, StringComparison.Ordinal);
    }

    private static string Marked(char mark, string text) => text.Length == 0 ? ""
        : string.Concat(text.TrimEnd('\n').Split('\n').Select(line => $"{mark} {line}".TrimEnd() + '\n'));

    [GeneratedRegex(@"^\$ (?:seq (?<lines>\d+) \| )?raftmq (?<arguments>.*)$")]
    private static partial Regex Command();

    [GeneratedRegex(@"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?Z?")]
    private static partial Regex Date();

    /// <summary>An id has the index of a log entry, which depends on how the requests were batched.</summary>
    [GeneratedRegex(@"(?<=\s)\d+-\d+(?=\s)")]
    private static partial Regex MessageId();
}
