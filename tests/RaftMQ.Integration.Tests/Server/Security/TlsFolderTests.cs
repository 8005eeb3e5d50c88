using System.Diagnostics.Metrics;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Broker.Security;
using RaftMQ.Node.Telemetry;
using RaftMQ.Server;
using RaftMQ.Server.Processes;
using RaftMQ.Server.Remote;
using RaftMQ.Server.Security;
using RaftMQ.Server.Startup;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>A TLS folder is checked at the start, and may be replaced afterwards.</summary>
public sealed class TlsFolderTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("raftmq-test-").FullName;
    private readonly TestAuthority _authority = new();
    private readonly Lines _log = new();

    // The clock stands still, so it starts after the moment at which a test creates its certificates.
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow.AddMinutes(10));

    private string Folder => Path.Combine(_root, "tls");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("expired", "tls.crt has expired at")]
    [InlineData("foreign", "tls.crt is not signed by an authority in ca.crt")]
    [InlineData("user", "tls.crt does not have the common name raftmq-node")]
    [InlineData("server", "tls.crt does not have the extended key usage clientAuth")]
    [InlineData("client", "tls.crt does not have the extended key usage serverAuth")]
    public void An_unusable_certificate_is_refused_in_one_line(string kind, string problem)
    {
        _authority.WriteFolder(Folder, kind switch
        {
            "expired" => _authority.Node(days: -1),
            "foreign" => new TestAuthority().Node(),
            "user" => _authority.Issue("shop", 1, [TestAuthority.ServerUsage, TestAuthority.ClientUsage]),
            "server" => _authority.Issue(TestAuthority.NodeName, 1, [TestAuthority.ServerUsage]),
            _ => _authority.Client(TestAuthority.NodeName),
        });

        ErrorAtStart().ShouldStartWith($"the TLS folder {Folder}: {problem}");
    }

    [Theory]
    [InlineData("tls.crt", null, "tls.crt is missing")]
    [InlineData("tls.key", null, "tls.key is missing")]
    [InlineData("ca.crt", null, "ca.crt is missing")]
    [InlineData("ca.crt", "", "ca.crt does not hold complete certificates")]
    [InlineData("tls.key", "secret", "tls.key is not the key")]
    [InlineData("admin.hash", "secret", "admin.hash does not hold a password hash")]
    public void An_unusable_file_is_named_without_its_contents(string file, string? text, string problem)
    {
        _authority.WriteFolder(Folder, _authority.Node());
        File.Delete(Path.Combine(Folder, file));
        if (text is not null)
        {
            File.WriteAllText(Path.Combine(Folder, file), text);
        }

        ErrorAtStart().ShouldContain(problem);
        ErrorAtStart().ShouldNotContain("secret");
    }

    [Theory]
    [InlineData("tls.crt")]
    [InlineData("tls.key")]
    [InlineData("ca.crt")]
    public void A_name_in_Latin_1_before_a_block_is_ignored_by_a_node_and_by_a_client(string file)
    {
        _authority.WriteFolder(Folder, _authority.Node());
        string path = Path.Combine(Folder, file);
        File.WriteAllBytes(path, [.. "Bag Attributes\n    friendlyName: M"u8, 0xFC, .. "ller\n"u8, .. File.ReadAllBytes(path)]);

        NodeCertificates.Load(Folder, publicFolder: null, _log).Node.Current.Own.TargetCertificate.HasPrivateKey.ShouldBeTrue();
        ClientFiles.ReadCertificate(Folder).TargetCertificate.HasPrivateKey.ShouldBeTrue();
        ClientFiles.FindAuthorities(Folder)!.Count.ShouldBe(1);
    }

    [Fact]
    public void A_certificate_in_DER_gets_the_advice_to_convert_it_to_PEM()
    {
        _authority.WriteFolder(Folder, _authority.Node());
        string path = Path.Combine(Folder, "ca.crt");
        File.WriteAllBytes(path, X509Certificate2.CreateFromPem(File.ReadAllText(path)).RawData);

        ErrorAtStart().ShouldContain("ca.crt is not in PEM format; convert it with `openssl x509 -inform DER`");
        Should.Throw<CommandFailedException>(() => ClientFiles.FindAuthorities(Folder)).Message.ShouldContain("not in PEM");
    }

    [Theory]
    [InlineData(1, -1, "tls.crt is not valid before")]
    [InlineData(-1, 1, "the authority of tls.crt is not valid before")]
    public async Task A_start_waits_until_the_certificates_are_valid(int ownStartDays, int authorityStartDays, string reason)
    {
        var early = new TestAuthority(startDays: authorityStartDays) { IssuedStartDays = ownStartDays };
        early.WriteFolder(Folder, early.Node());

        await StartRetry.RunAsync(
            async () =>
            {
                if (_log.All.Count > 0)
                {
                    _authority.WriteFolder(Folder, _authority.Node());
                }

                await new NodeCertificates(Folder, null, _log).DisposeAsync();
            },
            _log, new StopSignal());

        _log.All.ShouldHaveSingleItem().ShouldContain($"not started yet, waiting: the TLS folder {Folder}: {reason}");
    }

    [Fact]
    public async Task The_days_left_are_those_of_the_first_certificate_of_the_chain_that_ends()
    {
        var intermediate = new TestAuthority(_authority, days: 40);
        _authority.WriteFolder(Folder, intermediate.Node(days: 50, isRsa: true), intermediate.Certificate);
        string hash = PasswordHash.Of("password", HashCost.Fast);
        File.WriteAllText(Path.Combine(Folder, "admin.hash"), hash + "\n");
        var measured = new List<double>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (gauge, to) =>
        {
            if (gauge.Meter.Name == Signals.Name && gauge.Name == MetricTable.CertificateDaysLeft.Name)
            {
                to.EnableMeasurementEvents(gauge);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, days, _, _) => measured.Add(days));
        listener.Start();

        await using var certificates = new NodeCertificates(Folder, null, _log);
        listener.RecordObservableInstruments();

        measured.ShouldContain(days => days > 39.9 && days <= 40);
        certificates.AdminPasswordHash.ShouldBe(hash);
    }

    [Fact]
    public void A_swapped_symbolic_link_renews_the_certificate()
    {
        Needs.Unix("symbolic links");
        // Kubernetes links each file through ..data, and replaces that link.
        X509Certificate2 renewed = _authority.Node();
        string data = Path.Combine(Directory.CreateDirectory(Folder).FullName, "..data");
        Directory.CreateSymbolicLink(data, _authority.WriteFolder(Path.Combine(Folder, "..1"), _authority.Node()));
        Array.ForEach(
            ["tls.crt", "tls.key", "ca.crt"], name => File.CreateSymbolicLink(Path.Combine(Folder, name), $"..data/{name}"));
        TlsFolder folder = Load();

        Directory.Delete(data);
        Directory.CreateSymbolicLink(data, _authority.WriteFolder(Path.Combine(Folder, "..2"), renewed));
        Poll(folder);

        ThumbprintOf(folder).ShouldBe(renewed.Thumbprint);
        _log.All.ShouldHaveSingleItem().ShouldContain("new connections use the new certificates");
    }

    [Theory]
    [InlineData("tls.key", false, "tls.key is not the key")]
    [InlineData("tls.key", true, "tls.key is not the key")]
    [InlineData("tls.crt", true, "tls.crt does not hold complete certificates")]
    [InlineData("ca.crt", true, "ca.crt does not hold complete certificates")]
    public void Files_that_do_not_fit_leave_the_old_ones_in_force_with_one_warning(string file, bool isCut, string problem)
    {
        (X509Certificate2 old, X509Certificate2 renewed) = (_authority.Node(), _authority.Node());
        string path = Path.Combine(_authority.WriteFolder(Folder, old), file);
        string before = File.ReadAllText(path);
        TlsFolder folder = Load();

        _authority.WriteFolder(Folder, renewed);
        File.WriteAllText(path, !isCut ? before : (file == "ca.crt" ? before : "") + File.ReadAllText(path)[..100]);
        Poll(folder);

        ThumbprintOf(folder).ShouldBe(old.Thumbprint);
        _log.All.ShouldHaveSingleItem().ShouldContain(problem);
        _authority.WriteFolder(Folder, renewed);
        Poll(folder);
        ThumbprintOf(folder).ShouldBe(renewed.Thumbprint);
    }

    [Fact]
    public void A_copy_in_progress_causes_no_warning()
    {
        _authority.WriteFolder(Folder, _authority.Node());
        TlsFolder folder = Load();

        File.WriteAllText(Path.Combine(Folder, "tls.key"), "");
        folder.Poll();
        _authority.WriteFolder(Folder, _authority.Node());
        Poll(folder);

        _log.All.ShouldHaveSingleItem().ShouldStartWith("Information");
    }

    [Fact]
    public void A_file_that_is_locked_while_it_is_copied_causes_no_warning()
    {
        _authority.WriteFolder(Folder, _authority.Node());
        TlsFolder folder = Load();
        _authority.WriteFolder(Folder, _authority.Node());

        using (File.Open(Path.Combine(Folder, "tls.key"), FileMode.Open, FileAccess.Write, FileShare.None))
        {
            Poll(folder);
        }

        _log.All.ShouldBeEmpty();
        Poll(folder);
        _log.All.ShouldHaveSingleItem().ShouldStartWith("Information");
    }

    [Fact]
    public void A_file_that_stays_locked_is_reported_once()
    {
        _authority.WriteFolder(Folder, _authority.Node());
        TlsFolder folder = Load();
        using FileStream key = File.Open(Path.Combine(Folder, "tls.key"), FileMode.Open, FileAccess.Write, FileShare.None);

        for (int i = 0; i < 2 * TlsFolder.MaxLockedPolls; i++)
        {
            folder.Poll();
        }

        _log.All.ShouldHaveSingleItem().ShouldContain("tls.key is locked");
    }

    [Fact]
    public void The_last_30_days_have_one_warning_each()
    {
        _authority.WriteFolder(Folder, _authority.Node(days: 31));
        TlsFolder folder = Load();

        for (int hour = 0; hour < 3 * 24; hour++)
        {
            _clock.AdvanceTo(TimeSpan.FromHours(hour + 0.5));
            folder.Poll();
        }

        _log.All.Count.ShouldBe(2);
        _log.All[0].ShouldContain("29 days left");
        _log.All[1].ShouldContain("28 days left");
    }

    private static void Poll(TlsFolder folder)
    {
        for (int i = 0; i < 5; i++)
        {
            folder.Poll();
        }
    }

    private static string ThumbprintOf(TlsFolder folder) => folder.Current.Own.TargetCertificate.Thumbprint;

    private TlsFolder Load() => new(Folder, isNode: true, _clock, _log);

    private string ErrorAtStart() => Should.Throw<CommandFailedException>(() => new NodeCertificates(Folder, null, _log)).Message;

    private sealed class Lines : ILogger
    {
        public List<string> All { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            All.Add($"{logLevel}: {formatter(state, exception)}");
    }
}
