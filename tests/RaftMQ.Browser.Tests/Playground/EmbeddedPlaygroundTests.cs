namespace RaftMQ.Browser.Tests.Playground;

/// <summary>The playground that is built into the program.</summary>
public sealed class EmbeddedPlaygroundTests(Chromium chromium)
{
    [BrowserFact]
    public async Task The_published_program_serves_it()
    {
        Assert.SkipWhen(
            Environment.GetEnvironmentVariable("PUBLISHED_RAFTMQ") is null,
            "a Debug build has no playground; set PUBLISHED_RAFTMQ to the folder of a published program");
        int[] ports = FreePorts.Take(5);
        DirectoryInfo data = Directory.CreateTempSubdirectory("raftmq-playground-");
        using RaftMqProcess dev = RaftMqProcess.Start(
            "dev", "--nodes", "1", "--data", data.FullName, "--port", $"{ports[0]}", "--amqp-port", $"{ports[1]}",
            "--management-port", $"{ports[2]}", "--mqtt-port", $"{ports[3]}", "--web-mqtt-port", $"{ports[4]}");
        try
        {
            await Eventually.TrueAsync(() => dev.Output.Contains("Ctrl-C stops it", StringComparison.Ordinal), () => dev.Output);
            await using Tab tab = await chromium.OpenAsync();

            await tab.Page.GotoAsync($"http://127.0.0.1:{ports[0]}/playground#nodes=5");

            await Expect(tab.Page.Locator(".node.leader")).ToHaveCountAsync(1);
        }
        finally
        {
            Signals.Term(dev.Process);
            await dev.ExitAsync();
            data.Delete(recursive: true);
        }
    }
}
