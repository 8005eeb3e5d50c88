using System.Diagnostics;
using System.Text;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary><c>raftmq backup --encrypt</c> and <c>raftmq restore</c>.</summary>
public sealed class EncryptedBackupTests : NodeProcessTestBase
{
    private const string Passphrase = "grüne Äpfel im Mai";
    private const string Message = "the secret order";

    [Fact, Slow(Tier.Full)]
    public async Task An_encrypted_backup_is_restored_only_with_its_passphrase_and_only_if_it_is_intact()
    {
        ConfigurationFile file = ServeFile();
        string data = Path.Combine(file.Folder, "data");
        string backup = Path.Combine(file.Folder, "backup");
        string secret = Path.Combine(file.Folder, "secret");
        await File.WriteAllTextAsync(secret, Passphrase + "\r\nnot a part of it\n", Cancelled);
        Process node = StartProgram(ProgramUnderTest.Managed, "serve", "--config", file.Path);
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");
        await Put("/message", $$"""{"topic":"orders","message":"{{Message}}"}""");

        (int code, string output, string error) = await RunAsync(
            null, "backup", "--url", $"http://127.0.0.1:{ClientPort}", "--encrypt", "--passphrase-file", secret, backup);

        code.ShouldBe(0, error);
        byte[] bytes = await File.ReadAllBytesAsync(backup, Cancelled);
        output.ShouldContain($"raftmq restore {backup} ");
        Encoding.Latin1.GetString(bytes).ShouldNotContain(Message);
        string loaded = await File.ReadAllTextAsync($"/proc/{node.Id}/maps", Cancelled);
        loaded.ShouldNotContain("BouncyCastle");
        loaded.ShouldNotContain("RabbitMQ.Client");
        await Stop(node);
        await EndOf(node);
        Directory.Delete(data, recursive: true);

        await RefusedAsync(bytes, null, 2, Wording.Of("a passphrase is needed"));
        await RefusedAsync(bytes, "another passphrase", 3, Wording.Of("cannot be restored: ", "RestoreCommand.cs"));
        await RefusedAsync([.. bytes[..^1], (byte)~bytes[^1]], Passphrase, 3, Wording.Of("it is damaged or incomplete"));
        await RefusedAsync(Storage.Transfer.BackupFile.Head(), Passphrase, 3, "RAFTMQ_PASSPHRASE");
        (await RunAsync(
            Passphrase, "restore", backup, "--data", data, "--client", $"127.0.0.1:{ClientPort}", "--peer",
            $"127.0.0.1:{PeerPort}")).Code.ShouldBe(0);
        Start("serve", "--config", file.Path);
        await UntilLeader();
        (await Client.GetStringAsync("/message/orders", Cancelled)).ShouldContain(Message);

        async Task RefusedAsync(byte[] content, string? passphrase, int exitCode, string text)
        {
            await File.WriteAllBytesAsync(backup + "2", content, Cancelled);
            (int Code, string, string Error) refused = await RunAsync(passphrase, "restore", backup + "2", "--data", data);
            refused.Code.ShouldBe(exitCode, refused.Error);
            refused.Error.ShouldContain(text);
            Directory.Exists(data).ShouldBeFalse();
        }
    }

    /// <summary>Slow, because the command derives the key before it connects.</summary>
    [Fact, Slow(Tier.Full)]
    public Task A_failed_encrypted_backup_leaves_no_file() =>
        A_refused_backup_leaves_no_file(Passphrase, "--encrypt", 6, "127.0.0.1:1");

    [Theory]
    [InlineData(null, "--encrypt", 2, "a passphrase is needed, and there is no terminal")]
    [InlineData("eleven char", "--encrypt", 2, "the passphrase is too short")]
    [InlineData("a passphrase of\ntwo lines", "--encrypt", 2, "use one line of UTF-8 text")]
    [InlineData(null, "--encrypt --passphrase-file LONG", 2, "is too long")]
    [InlineData(null, "--encrypt --passphrase-file missing", 2, "--passphrase-file: there is no file")]
    [InlineData(null, "--passphrase-file missing", 2, "--passphrase-file gives a passphrase, but --encrypt is missing")]
    [InlineData(Passphrase, "", 2, "RAFTMQ_PASSPHRASE gives a passphrase, but --encrypt is missing")]
    public async Task A_refused_backup_leaves_no_file(string? passphrase, string options, int exitCode, string text)
    {
        ConfigurationFile file = FileOf(new string('x', 1_000_000));
        string[] arguments = ["backup", "--url", "http://127.0.0.1:1", Path.Combine(file.Folder, "backup")];
        IEnumerable<string> words =
            options.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(word => word == "LONG" ? file.Path : word);

        (int code, _, string error) = await RunAsync(passphrase, [.. arguments, .. words]);

        code.ShouldBe(exitCode, error);
        error.ShouldContain(text);
        error.ShouldNotContain(passphrase ?? Passphrase);
        Directory.GetFiles(file.Folder).ShouldBe([file.Path]);
    }

    private static Task<(int Code, string Output, string Error)> RunAsync(string? passphrase, params string[] arguments) =>
        Commands.RunWithAsync(passphrase is null ? [] : [$"RAFTMQ_PASSPHRASE={passphrase}"], arguments);
}
