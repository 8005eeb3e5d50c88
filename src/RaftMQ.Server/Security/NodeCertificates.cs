using System.Diagnostics.Metrics;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Server.Security;

/// <summary>The TLS folders of a running node. The folders are reloaded regularly until this object is disposed.</summary>
internal sealed class NodeCertificates : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly TlsFolder _node;
    private readonly TlsFolder? _public;
    private readonly Meter _meter = new(Signals.Name);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _polling;

    /// <summary>Loads the folders.</summary>
    /// <param name="folder">The setting <c>tls.folder</c>.</param>
    /// <param name="publicFolder">The setting <c>tls.publicFolder</c>, or null.</param>
    /// <exception cref="CommandFailedException">A folder cannot be used.</exception>
    public NodeCertificates(string folder, string? publicFolder, ILogger logger)
    {
        (_node, _public, AdminPasswordHash) = Load(folder, publicFolder, logger);
        MetricTable.CertificateDaysLeft.Observe(_meter, () => DaysLeft);
        _polling = PollAsync();
    }

    public CertificateSet Node => _node.Current;

    /// <summary>The separate certificate of the client ports; null if these ports use the node certificate.</summary>
    public CertificateSet? Public => _public?.Current;

    /// <summary>The text of <c>admin.hash</c> at the start; null if the file is missing.</summary>
    public string? AdminPasswordHash { get; }

    /// <summary>The number of days until the first of the current certificates expires.</summary>
    public double DaysLeft => Math.Min(_node.DaysLeft, _public?.DaysLeft ?? double.MaxValue);

    /// <inheritdoc cref="TlsFolder.Fault"/>
    public string? Fault => _node.Fault ?? _public?.Fault;

    /// <summary>Reads and checks the folders once.</summary>
    /// <exception cref="CommandFailedException">A folder cannot be used.</exception>
    public static (TlsFolder Node, TlsFolder? Public, string? AdminHash) Load(
        string folder, string? publicFolder, ILogger logger) => (
        Explained(folder, () => new TlsFolder(folder, isNode: true, TimeProvider.System, logger)),
        publicFolder is null ? null
            : Explained(publicFolder, () => new TlsFolder(publicFolder, isNode: false, TimeProvider.System, logger)),
        Explained(folder, () => ReadAdminHash(folder)));

    /// <summary>Whether a certificate that clients get is valid for a host name or an IP address.</summary>
    public bool Names(string host) =>
        Node.Own.TargetCertificate.MatchesHostname(host) || Public?.Own.TargetCertificate.MatchesHostname(host) == true;

    /// <summary>Returns the certificates for a new connection between nodes.</summary>
    public PeerCertificates ForPeers()
    {
        CertificateSet set = Node;
        return new PeerCertificates(set.Own, set.Authorities, CertificateLogin.NodeName);
    }

    public async ValueTask DisposeAsync()
    {
        _meter.Dispose();
        await _stopping.CancelAsync();
        await _polling;
    }

    private static string? ReadAdminHash(string folder)
    {
        string? hash = TlsFiles.ReadFile(folder, TlsFiles.AdminHashFile)?.Trim();
        return hash is null || PasswordHash.IsValid(hash) ? hash
            : throw new TlsFolderException(
                $"{TlsFiles.AdminHashFile} does not hold a password hash from `raftmq secure init`; copy it again, or delete it");
    }

    private static T Explained<T>(string folder, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (TlsFolderException problem)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"the TLS folder {folder}: {problem.Message}")
            {
                Data = { [nameof(problem.DependsOnClock)] = problem.DependsOnClock },
            };
        }
    }

    private async Task PollAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            // Use a delay, not a periodic timer. After a late tick, two polls could follow each other at once, and both could
            // read the same half-copied files.
            await Task.Delay(PollInterval, TimeProvider.System, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _node.Poll();
            _public?.Poll();
        }
    }
}
