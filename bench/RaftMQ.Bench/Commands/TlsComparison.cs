using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>
/// <c>--tls</c>: the same load on a cluster with clear text and on one with TLS on all ports. With
/// TLS, the clients log in with a password.
/// </summary>
/// <param name="server">The path of raftmq.dll.</param>
/// <param name="nodes">How many nodes each cluster has.</param>
/// <param name="folder">Where their data are put.</param>
internal sealed class TlsComparison(string server, int nodes, string folder)
{
    /// <summary>The user that logs in.</summary>
    public const string User = "admin";

    private const double Aim = 0.8;

    /// <summary>Measures both clusters, one after the other.</summary>
    /// <param name="report">Gets the figures.</param>
    /// <param name="measure">Puts load on a cluster, and returns its messages per second. It gets
    /// the password of <see cref="User"/>, or null for clear text.</param>
    public async Task RunAsync(Report report, Func<Cluster, string?, Task<double>> measure)
    {
        double plain;
        using (var set = NodeSet.Start(server, nodes, Path.Combine(folder, "plain"), hasAmqp: true))
        {
            plain = await measure(set.Cluster, null);
            report.Add("clear text", "plain", plain, "messages/s", "#,0");
        }

        string secrets = Path.Combine(folder, "secrets");
        string password = CreateSecrets(secrets);
        using var secure = NodeSet.Start(
            server, nodes, Path.Combine(folder, "tls"), Path.Combine(secrets, "localhost"), hasAmqp: true);
        double tls = await measure(secure.Cluster, password);
        report.Add("TLS and a password", "tls", tls, "messages/s", "#,0");
        report.Record("tlsRatio", tls / plain);
        report.Aim("tls", $"{Aim:P0} of clear text", tls / plain >= Aim, $"{tls / plain:P0}");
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
