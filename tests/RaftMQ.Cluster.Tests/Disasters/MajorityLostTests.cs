using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>Two of three folders are lost permanently. <c>raftmq recover</c> creates a new cluster from the third one.</summary>
public sealed class MajorityLostTests
{
    [Fact, Slow(Tier.Full)]
    public async Task A_single_remaining_folder_becomes_a_new_cluster_with_all_its_messages()
    {
        using var cluster = new ServeCluster(
            3, wal: new { snapshotAfterBytes = 1024 * 1024 }, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        string mixed = await MixedState.CreateAsync(leader);
        await leader.CreateAsync("orders");
        for (int i = 0; i < 200; i++)
        {
            (await leader.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }

        for (int i = 0; i < 30; i++)
        {
            (await leader.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        await cluster.UntilAppliedAsync(cluster[1], (await leader.ReportAsync())!.AppliedIndex);
        string old = (await leader.ReportAsync())!.Cluster!;
        using var recovered = new ServeCluster(2, initialMembers: 1, timeouts: ServeCluster.LongTimeouts);
        string[] recover = ["recover", cluster.DataOf(1), "--data", recovered.DataOf(1), .. recovered.AddressesOf(1)];
        (await RunAsync([.. recover, "--confirm", old[..8]])).ShouldBe((3, true), "its node is running");
        for (int id = 1; id <= 3; id++)
        {
            cluster.Kill(id);
        }

        Directory.Delete(cluster.DataOf(2), recursive: true);
        Directory.Delete(cluster.DataOf(3), recursive: true);

        Dictionary<string, string> before = FilesOf(cluster.DataOf(1));
        (await RunAsync([.. recover, "--confirm", "12345678"])).ShouldBe((2, false), "the digits are those of another cluster");
        (await RunAsync(recover)).ShouldBe((2, false), "no input");
        (await TypeAsync("no", recover)).ShouldBe((2, false));
        Directory.Exists(recovered.DataOf(1)).ShouldBeFalse("nothing is written before it is confirmed");
        (await TypeAsync(old[..8], recover)).ShouldBe((0, false));
        (await RunAsync([.. recover, "--confirm", old[..8]])).ShouldBe((3, true), "nothing is ever replaced");
        FilesOf(cluster.DataOf(1)).ShouldBe(before, "the old folder is only read");

        recovered.Start(1);
        NodeClient node = await recovered.LeaderAsync();
        (await node.ReportAsync())!.Cluster.ShouldNotBe(old);
        await MixedState.ShouldBeRestoredAsync(node, mixed);

        // The recovered cluster can grow, and the new node returns half of the messages.
        recovered.Start(2);
        (int exitCode, string output) = await recovered.OperateAsync(1, ["add", "2", .. recovered.AddressesOf(2)]);
        exitCode.ShouldBe(0, $"{output}\n{recovered.Outputs()}");
        await recovered.UntilCaughtUpAsync(2);
        for (int i = 30; i < 200; i++)
        {
            (await recovered[1 + (i % 2)].PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        (await node.PopAsync("orders")).Reason.ShouldBe("empty");
        (await node.PublishAsync("orders", "more")).IsDone.ShouldBeTrue();
    }

    /// <summary>
    /// The last folder may be damaged itself. A regular start would continue to replace it and would delete the files that were
    /// saved before. Recovery must not do that.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task Recovery_recognises_replaced_and_incomplete_folders_and_does_not_change_them()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await node.PublishAsync("orders", "kept")).IsDone.ShouldBeTrue();
        string digits = (await node.ReportAsync())!.Cluster[..8];
        cluster.Kill(1);
        string data = cluster.DataOf(1);
        Array.ForEach(Directory.GetFiles(data, "*.spare"), File.Delete);
        string[] names = [.. Directory.GetFiles(data).Select(path => Path.GetFileName(path)).Where(name => name != "lock")];
        using var recovered = new ServeCluster(1);
        string[] recover =
            ["recover", data, "--data", recovered.DataOf(1), "--client", recovered[1].Address.ToString(), "--confirm", digits];

        // Three states: before the files are set aside, while an older folder is still there; half of the files set aside; all
        // files set aside.
        File.WriteAllText(Path.Combine(data, "damaged"), "a byte is wrong");
        File.WriteAllText(Path.Combine(data, "aside.identity"), "older");
        await RefusesAsync(recover, data, Wording.Of("its node stopped in the middle of renaming the damaged files"));
        File.Move(Path.Combine(data, "damaged"), Path.Combine(data, "setting-aside"));
        File.Delete(Path.Combine(data, "aside.identity"));
        File.Move(Path.Combine(data, names[0]), Path.Combine(data, "aside." + names[0]));
        await RefusesAsync(recover, data, Wording.Of("its node stopped in the middle of renaming the damaged files"));
        Array.ForEach(names[1..], name => File.Move(Path.Combine(data, name), Path.Combine(data, "aside." + name)));
        File.Move(Path.Combine(data, "setting-aside"), Path.Combine(data, "aside.damaged"));
        await RefusesAsync(recover, data, Wording.Of("contains only files that were set aside"));

        // The node has returned as a new incarnation, and no other node can send it a snapshot.
        cluster.Start(1);
        await cluster.UntilLoggedAsync(1, LogEvent.WaitingToJoin);
        cluster.Kill(1);
        await RefusesAsync(recover, data, Wording.Of("contains only files that were set aside"));

        string copy = data + "-copy";
        Directory.CreateDirectory(copy);
        string[] aside = [.. Directory.GetFiles(data, "aside.*").Where(path => Path.GetFileName(path) != "aside.damaged")];
        Array.ForEach(aside, path => File.Copy(path, Path.Combine(copy, Path.GetFileName(path)["aside.".Length..])));
        recover[1] = copy;
        (await RunAsync(recover)).Code.ShouldBe(0);
        node = await recovered.StartAllAsync();
        (await node.PopAsync("orders")).Message.ShouldBe("kept");
        File.WriteAllText(Path.Combine(copy, "discard"), "");
        await RefusesAsync([.. recover[..3], recovered.DataOf(1) + "-new"], copy, Wording.Of("contains no usable data"));
    }

    private static async Task RefusesAsync(string[] recover, string data, string because)
    {
        Dictionary<string, string> before = FilesOf(data);
        using RaftMqProcess process = RaftMqProcess.Start(recover);
        (await process.ExitAsync()).ShouldBe(3);
        process.Process.WaitForExit();
        process.Output.Trim().ShouldNotContain("\n", Case.Sensitive, "one line");
        process.Output.ShouldContain(because);
        FilesOf(data).ShouldBe(before);
    }

    /// <summary>All file names with their contents.</summary>
    private static Dictionary<string, string> FilesOf(string folder) =>
        Directory.GetFiles(folder).ToDictionary(
            path => path, path => Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(path))));

    /// <summary>The exit code, and whether the output was one line.</summary>
    private static Task<(int Code, bool OneLine)> RunAsync(params string[] arguments) => TypeAsync("", arguments);

    private static async Task<(int Code, bool OneLine)> TypeAsync(string typed, string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start(arguments);
        await process.Process.StandardInput.WriteAsync(typed);
        process.Process.StandardInput.Close();
        int code = await process.ExitAsync();
        return (code, !process.Output.Trim().Contains('\n'));
    }

    private static string MessageOf(int number) => $"{number} {new string('x', 20_000)}";
}
