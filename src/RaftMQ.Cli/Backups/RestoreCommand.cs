namespace RaftMQ.Cli.Backups;

/// <summary><c>raftmq restore</c>: creates a new cluster of one node from a backup, in an empty folder.</summary>
internal static class RestoreCommand
{
    private const int PieceBytes = 1024 * 1024;

    public static Command Build()
    {
        var file = new Argument<string>("FILE") { Description = "A file that raftmq backup has written." };
        Option<string> data = NewDataFolder.Option();
        Option<int?> node = SharedOptions.Number("--node", "Id of the node. [default: 1]", "NODE", int.MaxValue);
        Option<string> client = SharedOptions.Client("Address of the node for clients.");
        client.DefaultValueFactory = _ => "127.0.0.1:8081";
        Option<string> peer = SharedOptions.Peer("Address of the node for other nodes.");
        peer.DefaultValueFactory = _ => "127.0.0.1:7001";
        Option<string> passphraseFile = PassphraseSource.Option();
        var command = new CommandWithExample(
            "restore", "Make a new cluster of one node from a backup.", "raftmq restore orders.backup --data node1/data")
        {
            file, data, node, client, peer, passphraseFile,
        };
        command.SetAction(arguments => Run(
            arguments.GetRequiredValue(file),
            arguments.GetRequiredValue(data),
            new PassphraseSource(arguments.GetValue(passphraseFile)),
            Validated(
                new Member(
                    new NodeId((uint)(arguments.GetValue(node) ?? 1)), 0, arguments.GetRequiredValue(peer),
                    arguments.GetRequiredValue(client)))));
        return command;
    }

    /// <summary>Checks the client address and the peer address of a member, and returns the member.</summary>
    internal static Member Validated(Member member)
    {
        SharedOptions.RequireAddresses(member.ClientAddress, member.PeerAddress);
        return member;
    }

    private static int Run(string path, string data, PassphraseSource passphrase, Member member)
    {
        try
        {
            using FileStream file = Open(path);
            Stream content = ContentOf(file, passphrase);
            NewDataFolder.RequireEmpty(data);
            (RestoredState state, ServerIdentity identity) = Fill(file, content, data, member);
            CommandConsole.Out.WriteLine(
                $"{data}: {Plural.Of(state.Machine.MessageCount, "message")} in "
                + $"{Plural.Of(state.Machine.QueueCount, "queue")}; node "
                + $"{identity.Server.Node} of the new cluster {identity.Cluster}. "
                + "Start it with raftmq serve, with this folder as its dataFolder and this node as its only member");
            return ExitCode.Ok.Value;
        }
        catch (Exception wrong) when (wrong is FormatException or StorageRefusedException)
        {
            throw new CommandFailedException(
                ExitCode.DataRefused, $"{path} cannot be restored: {wrong.Message}; nothing was written to {data}");
        }
        catch (Exception failure) when (failure is IOException or StorageFailedException)
        {
            throw NewDataFolder.WriteFailed(path, data, failure);
        }
    }

    private static FileStream Open(string path)
    {
        try
        {
            return new FileStream(path, FileMode.Open, FileAccess.Read);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            string wrong = failure switch
            {
                _ when Directory.Exists(path) => $"{path} is a folder, not a file",
                FileNotFoundException or DirectoryNotFoundException => $"there is no file {path}",
                _ => $"{path} cannot be read by this user",
            };
            throw new CommandFailedException(ExitCode.Configuration, $"{wrong}; FILE is what raftmq backup has written");
        }
    }

    /// <summary>Checks the header of the backup, and returns the content after the header, decrypted if necessary.</summary>
    private static Stream ContentOf(FileStream file, PassphraseSource passphrase)
    {
        byte[] head = HeadOf(file);
        if (EncryptedHead.IsEncrypted(head))
        {
            Stream decrypted = DecryptedBackup.Open(file, passphrase.Read);
            BackupFile.RequireHead(HeadOf(decrypted));
            return decrypted;
        }

        // A file without encryption is refused if a passphrase is given. Otherwise somebody who does not know the passphrase
        // could replace an encrypted backup unnoticed.
        BackupFile.RequireHead(head);
        return passphrase.GivenBy is null ? file : throw new FormatException(
            $"it is not encrypted, but {passphrase.GivenBy} gives a passphrase; if you trust the file, restore it without one");
    }

    private static byte[] HeadOf(Stream backup)
    {
        byte[] head = new byte[BackupFile.HeadBytes];
        return head[..backup.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)];
    }

    private static (RestoredState State, ServerIdentity Identity) Fill(
        FileStream file, Stream content, string data, Member member)
    {
        using var folder = new NewDataFolder(data);
        using ProgressLine? progress = file.CanSeek ? ProgressLine.OfTerminal() : null;
        (RestoredState State, ServerIdentity Identity) filled = BackupRestore.Fill(
            folder.Files, Pieces(file, content, progress), member, new WalOptions(), RandomId.Draw,
            TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(), heap: MemoryShares.Heap);
        folder.Keep();
        return filled;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Pieces(FileStream file, Stream content, ProgressLine? progress)
    {
        byte[] buffer = new byte[PieceBytes];
        int count;
        while ((count = content.Read(buffer)) > 0)
        {
            yield return buffer.AsMemory(0, count);
            progress?.Report(new RecoveryProgress(file.Position, file.Length));
        }
    }
}
