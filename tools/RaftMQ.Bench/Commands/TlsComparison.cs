using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>
/// <c>--tls</c>: compares the throughput of two clusters under the same load. One cluster uses clear text. The other cluster uses
/// TLS on all ports, and its clients log in with a password.
/// </summary>
/// <param name="server">The path of raftmq.dll.</param>
/// <param name="nodes">The number of nodes in each cluster.</param>
/// <param name="folder">The folder for the data.</param>
internal sealed class TlsComparison(string server, int nodes, string folder)
{
    /// <summary>The user that logs in.</summary>
    public const string User = "admin";

    private const double Aim = 0.8;
    private const int Pairs = 11;

    /// <summary>
    /// Alternates between short measurements of the two clusters, and reports the medians. The speed of a shared machine changes
    /// over time, so one long measurement of each cluster would mostly show that change.
    /// </summary>
    /// <param name="warmUp">The duration of the load on each cluster before the first pair of measurements.</param>
    /// <param name="duration">The length of each measurement.</param>
    /// <param name="measure">
    /// Puts load on a cluster for a time, and returns the messages per second. The function gets the password of
    /// <see cref="User"/>, or null for clear text.
    /// </param>
    public async Task RunAsync(
        Report report, TimeSpan warmUp, TimeSpan duration, Func<Cluster, string?, TimeSpan, Task<double>> measure)
    {
        string secrets = Path.Combine(folder, "secrets");
        string password = CreateSecrets(secrets);
        using var clear = NodeSet.Start(server, nodes, Path.Combine(folder, "plain"), hasAmqp: true);
        using var secure = NodeSet.Start(
            server, nodes, Path.Combine(folder, "tls"), Path.Combine(secrets, "localhost"), hasAmqp: true);
        Array.ForEach([clear, secure], set => set.Cluster.CreateTopic(NodeLoad.Topic));
        await MeasurePairAsync(warmUp);
        var pairs = new List<(double Plain, double Tls)>();
        while (pairs.Count < Pairs)
        {
            (double plain, double tls) = await MeasurePairAsync(duration);
            pairs.Add((plain, tls));
            report.Row($"pair {pairs.Count}", $"{plain:#,0} and {tls:#,0} messages/s: {tls / plain:P0}");
        }

        double ratio = Median.Of(pairs.Select(pair => pair.Tls / pair.Plain));
        report.Add("clear text", "plain", Median.Of(pairs.Select(pair => pair.Plain)), "messages/s", "#,0");
        report.Add("TLS and a password", "tls", Median.Of(pairs.Select(pair => pair.Tls)), "messages/s", "#,0");
        report.Record("tlsRatio", ratio);
        report.Aim("tls", $"{Aim:P0} of clear text", ratio >= Aim, $"{ratio:P0}");

        async Task<(double, double)> MeasurePairAsync(TimeSpan time) =>
            (await measure(clear.Cluster, null, time), await measure(secure.Cluster, password, time));
    }

    /// <returns>The password of the administrator.</returns>
    private string CreateSecrets(string secrets)
    {
        string file = Path.Combine(secrets, "password");
        using Process init = Process.Start(
            new ProcessStartInfo("dotnet", [server, "secure", "init", "localhost", "--password-file", file, "--secrets", secrets])
            {
                RedirectStandardOutput = true,
            })!;
        init.StandardOutput.ReadToEnd();
        init.WaitForExit();
        return init.ExitCode == 0 ? File.ReadAllText(file).TrimEnd()
            : throw new BenchFailedException("`raftmq secure init` has failed");
    }
}
