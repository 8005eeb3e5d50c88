namespace RaftMQ.Cli.Backups;

/// <summary>Downloads a backup from a running node. Each part is checked when it arrives, and each wait has a timeout.</summary>
internal sealed class BackupDownload(Uri node, CommandCredentials credentials) : IDisposable
{
    private const int PieceBytes = 256 * 1024;

    /// <summary>The timeout for the first piece of the backup. The node first takes a snapshot, which may be large.</summary>
    private static readonly TimeSpan SnapshotTimeout = TimeSpan.FromMinutes(30);

    /// <summary>The timeout for each further piece.</summary>
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(70);

    private readonly HttpClient _http = credentials.CreateClient(node);

    /// <summary>Writes the backup to a file.</summary>
    /// <returns>The size of the backup in bytes.</returns>
    /// <exception cref="CommandFailedException">
    /// The node cannot be reached, refuses, or does not send a complete backup.
    /// </exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public async Task<long> ToAsync(Stream file, CancellationToken cancellation)
    {
        // Send a quick request with a short timeout first, to detect a node that hangs. The backup itself may take longer to
        // begin.
        (await WithTimeoutAsync(credentials.FirstResponseTimeout, token => GetAsync("/v1/node", token), cancellation)).Dispose();
        using HttpResponseMessage response = await WithTimeoutAsync(
            SnapshotTimeout, token => GetAsync("/v1/backup", token), cancellation);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            string text = await WithTimeoutAsync(ChunkTimeout, response.Content.ReadAsStringAsync, cancellation);
            throw Refused($"responded {(int)response.StatusCode}: {ErrorIn(response, text)}");
        }

        await using Stream body = await response.Content.ReadAsStreamAsync(cancellation);
        try
        {
            return await CopyAsync(
                piece =>
                    WithTimeoutAsync(ChunkTimeout, token => body.ReadAsync(piece, token).AsTask(), cancellation), file,
                    cancellation);
        }
        catch (StorageRefusedException undecodable)
        {
            throw Refused($"sent a backup that cannot be restored: {undecodable.Message}");
        }
        catch (FormatException wrong)
        {
            throw Refused($"sent an incomplete backup: {wrong.Message.TrimEnd('.')}");
        }
    }

    public void Dispose() => _http.Dispose();

    private static async Task<long> CopyAsync(
        Func<Memory<byte>, Task<int>> readAsync, Stream file, CancellationToken cancellation)
    {
        using ProgressLine? progress = ProgressLine.OfTerminal();
        var check = new TransferCheck(StateCheck.For);
        byte[] buffer = new byte[PieceBytes];
        int head = 0;
        int count;
        while (head < BackupFile.HeadBytes && (count = await readAsync(buffer.AsMemory(head, BackupFile.HeadBytes - head))) > 0)
        {
            head += count;
        }

        BackupFile.RequireHead(buffer.AsSpan(0, head));
        await file.WriteAsync(buffer.AsMemory(0, head), cancellation);
        long bytes = head;
        while ((count = await readAsync(buffer)) > 0)
        {
            check.Add(buffer.AsSpan(0, count));
            await file.WriteAsync(buffer.AsMemory(0, count), cancellation);
            bytes += count;
            progress?.Report(new RecoveryProgress(bytes, 0));
        }

        if (check is { IsComplete: true, ChecksState: false })
        {
            progress?.Erase();
            await CommandConsole.Error.WriteLineAsync(
                "raftmq: only the checksums of this backup are verified, because this program does not support its version",
                cancellation);
        }

        return check.IsComplete ? bytes : throw new FormatException("it ends too early");
    }

    /// <summary>The error of a node, or the beginning of any other response.</summary>
    private static string ErrorIn(HttpResponseMessage response, string text)
    {
        try
        {
            return ErrorText.Of(ApiJson.ErrorOf(response, JsonElement.Parse(text))) ?? EntryText.Printable(text);
        }
        catch (JsonException)
        {
            return EntryText.Printable(text);
        }
    }

    private Task<HttpResponseMessage> GetAsync(string path, CancellationToken cancellation) =>
        _http.GetAsync(new Uri(node, path), HttpCompletionOption.ResponseHeadersRead, cancellation);

    /// <summary>
    /// Runs one step of the download with a timeout. If the node does not respond, the error says why and what to do.
    /// </summary>
    private async Task<T> WithTimeoutAsync<T>(
        TimeSpan timeout, Func<CancellationToken, Task<T>> ask, CancellationToken cancellation)
    {
        using var limit = new TimeLimit(timeout, TimeProvider.System, cancellation);
        try
        {
            return await ask(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw limit.IsCancellationRequested
                ? Refused($"has sent nothing for {timeout.TotalSeconds} s; name another node with --url or --context")
                : Unreachable($"{ConnectionText.TimeoutOf(credentials)}; name another node with --url or --context");
        }
        catch (HttpRequestException failure)
        {
            throw Unreachable(ConnectionText.Of(failure, node, credentials));
        }
        catch (IOException failure)
        {
            throw Refused($"ended the connection: {failure.Message.TrimEnd('.')}");
        }
    }

    private CommandFailedException Unreachable(string why) =>
        new(ExitCode.ClusterRefused, $"cannot connect to {node.GetLeftPart(UriPartial.Authority)}: {why}");

    private CommandFailedException Refused(string what) =>
        new(ExitCode.ClusterRefused, $"{node.GetLeftPart(UriPartial.Authority)} {what}");
}
