using RaftMQ.Http.Connections;

namespace RaftMQ.Cli.Definitions;

internal static class DefinitionsCommand
{
    private const string OneHost = "Only this virtual host, without users. [default: the whole cluster]";
    private const string Standard = "-";

    public static Command Build() => new CommandWithExample(
        "definitions", "Export and import users, policies, queues, exchanges and bindings, in RabbitMQ's format.",
        "raftmq definitions import definitions.json --dry-run")
    {
        Export(), Import(),
    };

    private static Command Export()
    {
        var file = new Argument<string>("FILE")
        {
            Description = "The file to write, or - for standard output. Only its owner can read the file.",
            DefaultValueFactory = _ => Standard,
        };
        var command = new CommandWithExample(
            "export", "Write the definitions as JSON.", "raftmq definitions export definitions.json") { file };
        return command.RunsOnCluster(async call =>
        {
            if (call.Api.VirtualHost is null)
            {
                call.Api.RequirePrivate();
            }

            ApiReply reply = await call.Api.ExportDefinitionsAsync(call.Cancellation);
            Write(call.Get(file), reply.Required());
            string[] users =
            [
                .. reply.Items("users").Where(user => user.TryGetProperty("raftmq_password_hash", out _))
                    .Select(user => $"{user.GetProperty("name")}"),
            ];
            if (users.Length > 0)
            {
                await CommandConsole.Error.WriteLineAsync(
                    "warning: RabbitMQ cannot read the password hashes of these users, so they would have no password there: "
                    + string.Join(", ", users));
            }
        }, OneHost);
    }

    private static Command Import()
    {
        var file = new Argument<string>("FILE")
        {
            Description = "A definitions file that RabbitMQ or RaftMQ has exported, or - for standard input.",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Check the file and show its effect, but change nothing." };
        var skip = new Option<bool>("--skip-unsupported")
        {
            Description = "Leave out what RaftMQ does not have, such as shovels, instead of refusing the file.",
        };
        var command = new CommandWithExample(
            "import", "Check a whole file, then add its definitions. Safe to repeat.",
            "raftmq definitions import definitions.json --dry-run") { file, dryRun, skip };
        var import = new GuardedImport(command);
        return command.RunsOnCluster(async call =>
        {
            string? path = call.Get(file) == Standard ? null : call.Get(file);
            byte[] document = Encoding.UTF8.GetBytes(InputText.Read(path, file.Name, HttpLimits.LargestBodyBytes));
            call.Api.RequirePrivate();
            Print(call, await import.RunAsync(call, document, new(call.Get(dryRun), call.Get(skip))));
        }, OneHost);
    }

    /// <exception cref="CommandFailedException">The import was refused.</exception>
    public static void Print(ApiCall call, ImportReport report)
    {
        string effect = report.Preview is { } preview ? $"\n{ChangePreview.TextOf(preview)}" : "";
        call.Print(JsonNode.Parse(ApiJson.Utf8(report).Span)!.AsObject(), TextOf(report) + effect);
        if (!report.Accepted)
        {
            string advice = report.Problems.All(note => note.Unsupported) ? "add --skip-unsupported to import the rest"
                : "correct the file";
            throw new CommandFailedException(ExitCode.ClusterRefused, $"the file is refused, and nothing was changed; {advice}");
        }
    }

    public static string TextOf(ImportReport report)
    {
        string counts = report.Counts.Count == 0 ? "nothing"
            : string.Join(", ", report.Counts.Select(count => $"{count.Value} {PluralOf(count.Key, count.Value)}"));
        return string.Join('\n', (string[])
        [
            .. report.Warnings.Select(note => $"warning: {note.Line}"),
            .. report.Skipped.Select(note => $"left out: {note.Line}"),
            .. report.Problems.Select(note => $"{(note.Unsupported ? "unsupported" : "invalid")}: {note.Line}"),
            .. report.Omitted > 0 ? [$"{report.Omitted} more notes are not shown"] : Array.Empty<string>(),
            .. report.Accepted ? [$"{(report.DryRun ? "would import" : "imported")} {counts}"] : Array.Empty<string>(),
        ]);

        static string PluralOf(string kind, int count) =>
            count == 1 ? kind : kind.EndsWith('y') ? $"{kind[..^1]}ies" : $"{kind}s";
    }

    /// <summary>Writes indented JSON. Only the owner may read the file, because it has password hashes.</summary>
    public static void Write(string path, JsonElement document)
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        try
        {
            var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write, BufferSize = 0 };
            if (OperatingSystem.IsWindows())
            {
                options.Share = FileShare.None;
            }
            else
            {
                options.UnixCreateMode = OwnerOnly;
            }

            using Stream output = path == Standard ? CommandConsole.OpenStandardOutput()
                : WindowsAccess.CreatePrivateFile(path, options);

            // A file that exists keeps its mode, so set the mode again. A device such as /dev/null is left alone.
            if (!OperatingSystem.IsWindows() && path != Standard && output is FileStream file
                && !file.Name.StartsWith("/dev/", StringComparison.Ordinal))
            {
                File.SetUnixFileMode(file.SafeFileHandle, OwnerOnly);
            }

            using (var writer = new Utf8JsonWriter(
                output, new JsonWriterOptions { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            {
                document.WriteTo(writer);
            }

            output.Write("\n"u8);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"{failure.Message.TrimEnd('.')}; name a file that this user can write");
        }
    }
}
