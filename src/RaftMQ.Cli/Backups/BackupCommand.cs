namespace RaftMQ.Cli.Backups;

/// <summary>
/// <c>raftmq backup</c>: writes everything that a running node holds to one file. The file gets its name only when it is
/// complete, checked and durable.
/// </summary>
internal static class BackupCommand
{
    public static Command Build()
    {
        var file = new Argument<string>("FILE")
        {
            Description = "The backup file to create. An existing file is not overwritten.",
        };
        var encrypt = new Option<bool>("--encrypt") { Description = "Encrypt the file with a passphrase." };
        Option<string> passphraseFile = PassphraseSource.Option();
        var command = new CommandWithExample("backup", "Back up a running cluster to a file.", "raftmq backup orders.backup")
        {
            file, encrypt, passphraseFile,
        };
        Connection.AddOptionsTo(command);
        command.SetAction((arguments, cancellation) => RunAsync(
            Connection.Read(arguments, CommandConsole.Error.WriteLine) with { VirtualHost = null },
            arguments.GetRequiredValue(file),
            PassphraseFor(arguments.GetValue(encrypt), new PassphraseSource(arguments.GetValue(passphraseFile))), cancellation));
        return command;
    }

    /// <summary>
    /// Returns the source of the passphrase, or null for a backup without encryption. A passphrase without <c>--encrypt</c> is an
    /// error, because a user who gives a passphrase expects an encrypted file.
    /// </summary>
    private static PassphraseSource? PassphraseFor(bool isEncrypted, PassphraseSource source)
    {
        if (!isEncrypted && source.GivenBy is not null)
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"{source.GivenBy} gives a passphrase, but --encrypt is missing; use both or neither");
        }

        return isEncrypted ? source : null;
    }

    private static async Task<int> RunAsync(
        Connection connection, string path, PassphraseSource? source, CancellationToken cancellation)
    {
        if (File.Exists(path) || Directory.Exists(path))
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"{path} exists, and a backup never replaces a file; give it another name");
        }

        string? passphrase = source?.ReadNew();
        using UnfinishedFile file = Begin(path);
        using CommandClient api = connection.CreateClient(CommandConsole.Error.WriteLine);
        using var download = new BackupDownload(await api.ChooseNodeAsync(cancellation), connection.Credentials);
        try
        {
            long bytes = passphrase is null ? await download.ToAsync(file.Content, cancellation)
                : await BackupEncryption.WriteAsync(file.Content, passphrase, plain => download.ToAsync(plain, cancellation));
            file.Finish();
            string kind = passphrase is null ? "" : ", encrypted";
            CommandConsole.Out.WriteLine($"{path}: {bytes:N0} bytes{kind}; to restore it: raftmq restore {path} --data DIR");
            return ExitCode.Ok.Value;
        }
        catch (CommandFailedException refused)
        {
            throw new CommandFailedException(
                refused.ExitCode, $"the backup failed: {refused.Message}; nothing was written to {path}");
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(
                ExitCode.DiskFailed, $"the backup failed: {failure.Message.TrimEnd('.')}; nothing was written to {path}");
        }
    }

    private static UnfinishedFile Begin(string path)
    {
        string part = UnfinishedFile.PartOf(path);
        string? folder = Path.GetDirectoryName(Path.GetFullPath(path));
        try
        {
            return new UnfinishedFile(path);
        }
        catch (IOException) when (!Directory.Exists(folder))
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"there is no folder {folder} for {path}; make it first, or name another file");
        }
        catch (IOException) when (File.Exists(part) || Directory.Exists(part))
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{part} exists: another backup to {path} is running or was interrupted; wait for it, delete {part}, or give "
                + "this backup another name");
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(
                ExitCode.DiskFailed, $"{path} cannot be written: {failure.Message.TrimEnd('.')}; name another file");
        }
        catch (UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{path} cannot be written: this user may not create files in {folder}; name another file");
        }
    }
}
