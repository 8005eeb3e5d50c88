using System.Diagnostics;
using System.Text;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>
/// <c>http --tls</c>: the same load on a cluster with clear text and on one with TLS on all ports.
/// With TLS, each request has the password of a user.
/// </summary>
/// <param name="server">The path of raftmq.dll.</param>
/// <param name="nodes">How many nodes each cluster has.</param>
/// <param name="folder">Where their data are put.</param>
internal sealed class TlsComparison(string server, int nodes, string folder)
{
    private const double Aim = 0.8;

    /// <summary>Measures both clusters, one after the other.</summary>
    /// <param name="report">Gets the figures.</param>
    /// <param name="measure">Puts load on a cluster, with a header line in each request.</param>
    public void Run(Report report, Func<Cluster, string, LoadResult> measure)
    {
        LoadResult plain;
        using (var set = NodeSet.Start(server, nodes, Path.Combine(folder, "plain")))
        {
            plain = measure(set.Cluster, "");
            report.Add("clear text", "plain", plain);
        }

        string secrets = Path.Combine(folder, "secrets");
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{CreateSecrets(secrets)}"));
        using var secure = NodeSet.Start(server, nodes, Path.Combine(folder, "tls"), Path.Combine(secrets, "localhost"));
        LoadResult tls = measure(secure.Cluster, $"Authorization: Basic {login}\r\n");
        report.Add("TLS and a password", "tls", tls);
        double ratio = tls.PerSecond / plain.PerSecond;
        report.Record("tlsRatio", ratio);
        report.Aim("tls", $"{Aim:P0} of clear text", ratio >= Aim, $"{ratio:P0}");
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
