using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary>What <c>raftmq backup</c> does when it fails: its messages, its timeout, and the files it leaves.</summary>
public sealed class BackupCommandTests : IDisposable
{
    private const string Nobody = "http://127.0.0.1:1";

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-backup-").FullName;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public BackupCommandTests() => _listener.Start();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string BackupPath => Path.Combine(_folder, "k");

    private string PartPath => BackupPath + ".part";

    private string Url => $"http://{_listener.LocalEndpoint}";

    [Fact]
    public async Task A_backup_keeps_an_existing_file_with_its_temporary_name()
    {
        await File.WriteAllTextAsync(PartPath, "precious", Cancelled);

        (int code, _, string error) = await Commands.RunAsync("backup", "--url", Nobody, BackupPath);

        code.ShouldBe(2);
        error.ShouldBe(
            $"raftmq: {PartPath} exists: another backup to {BackupPath} is running or was interrupted; wait for it, delete "
            + $"{PartPath}, or give this backup another name\n");
        (await File.ReadAllTextAsync(PartPath, Cancelled)).ShouldBe("precious");
    }

    [Fact]
    public async Task A_missing_folder_is_reported_in_one_line()
    {
        string file = Path.Combine(_folder, "afile");
        await File.WriteAllTextAsync(file, "", Cancelled);
        foreach (string folder in new[] { Path.Combine(_folder, "nodir"), file })
        {
            string path = Path.Combine(folder, "x");

            (await Commands.RunAsync("backup", "--url", Nobody, path))
                .ShouldBe((2, "", $"raftmq: there is no folder {folder} for {path}; make it first, or name another file\n"));
        }
    }

    [Fact, Slow]
    public async Task An_interrupted_backup_leaves_no_file()
    {
        Task responding = RespondAsync(
            "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\nRAFT");
        int process = 0;
        Task<(int, string, string)> backup = Shell.RunOtherAsync(
            ProgramUnderTest.Executable, ["backup", "--url", Url, BackupPath], started: id => process = id);
        await responding;
        File.Exists(PartPath).ShouldBeTrue();

        await Shell.RunOtherAsync("sh", ["-c", $"kill -INT {process}"]);
        (int code, string output, string error) = await backup;

        (code, output, error).ShouldBe((130, "", ""));
        Directory.GetFiles(_folder).ShouldBeEmpty();
    }

    [Fact, Slow]
    public async Task A_backup_from_a_silent_node_fails_and_names_the_node()
    {
        (int code, _, string error) =
            await Commands.RunWithAsync(["RAFTMQ_CONNECT_TIMEOUT=2"], "backup", "--url", Url, BackupPath);

        code.ShouldBe(6);
        error.ShouldContain(Wording.Of($"{Url} has sent nothing for 4 s", "BackupDownload.cs"));
        error.ShouldContain(BackupPath);
        Directory.GetFiles(_folder).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_backup_from_a_peer_port_fails_with_a_message_about_the_port()
    {
        Task hangingUp = HangUpAsync();

        (int code, _, string error) = await Commands.RunAsync("backup", "--url", Url, BackupPath);

        code.ShouldBe(6);
        error.ShouldContain($"cannot connect to {Url}: ");
        error.ShouldContain("is it the address for clients?");
        _listener.Stop();
        await Should.ThrowAsync<Exception>(() => hangingUp);
    }

    public void Dispose()
    {
        _listener.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Responds to the requests on one connection and keeps the connection open.</summary>
    private async Task RespondAsync(params string[] responses)
    {
        Socket caller = await _listener.AcceptSocketAsync(Cancelled);
        foreach (string response in responses)
        {
            await caller.ReceiveAsync(new byte[4096], Cancelled);
            await caller.SendAsync(Encoding.ASCII.GetBytes(response), Cancelled);
        }
    }

    /// <summary>Closes each connection after the first bytes, as a peer port does when it receives HTTP.</summary>
    private async Task HangUpAsync()
    {
        while (true)
        {
            using Socket caller = await _listener.AcceptSocketAsync(Cancelled);
            await caller.ReceiveAsync(new byte[4096], Cancelled);
        }
    }
}
