using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Metrics;

/// <summary>A node, the reference, the dashboard and the alert rules match the table of metrics.</summary>
public sealed partial class MetricTableTests(MetricTableTests.Scrape scrape) : IClassFixture<MetricTableTests.Scrape>
{
    /// <summary>Prometheus adds these labels itself.</summary>
    private static readonly string[] TargetLabels = ["job", "instance"];

    /// <summary>The labels of each series in Prometheus. A histogram has three series.</summary>
    private static readonly Dictionary<string, string[]> DeclaredSeries = MetricTable.All.SelectMany(SeriesOf).ToDictionary();

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_metrics_is_generated() => ReferencePages.ShouldHaveTable(
        "metrics.md", "metrics", ["name and labels", "type", "meaning"],
        MetricTable.All.OrderBy(metric => metric.PrometheusName, StringComparer.Ordinal).Select(metric =>
        {
            string labels = string.Join(", ", LabelsOf(metric).Select(label => $"`{label}`"));
            string name = labels.Length == 0 ? $"`{metric.PrometheusName}`" : $"`{metric.PrometheusName}` ({labels})";
            return new[] { name, TypeOf(metric), metric.Help };
        }));

    [Fact]
    public void A_node_has_exactly_the_declared_metrics_and_labels()
    {
        // A node has these only with TLS, and after a backup. TlsFolderTests and OperatorChecksTests check them.
        string[] optional = [MetricTable.CertificateDaysLeft.PrometheusName, MetricTable.LastBackup.PrometheusName];
        string[] lines = [.. scrape.Lines.Where(line => !optional.Any(name => line.Contains(name, StringComparison.Ordinal)))];

        lines.Where(line => line.StartsWith("# TYPE", StringComparison.Ordinal)).Order().ShouldBe(
            MetricTable.All.Where(metric => !optional.Contains(metric.PrometheusName))
                .Select(metric => $"# TYPE {metric.PrometheusName} {TypeOf(metric)}").Order());
        string[] samples = [.. lines.Where(line => line[0] != '#')];
        samples.Select(NameOf).Distinct().Order().ShouldBe(DeclaredSeries.Keys.Except(optional).Order());
        foreach (string sample in samples)
        {
            Pairs(sample).Select(label => label.Name).ShouldBe(DeclaredSeries[NameOf(sample)], ignoreOrder: true, sample);
        }
    }

    [Fact]
    public void The_dashboard_and_the_alert_rules_use_only_series_that_exist()
    {
        string[] ofPanels =
        [
            .. JsonNode.Parse(Read("deploy/monitoring/grafana-dashboard.json"))!["panels"]!.AsArray()
                .SelectMany(panel => panel!["targets"]?.AsArray() ?? []).Select(target => $"{target!["expr"]}"),
        ];
        string rules = Read("deploy/monitoring/alerts.yml");
        string[] ofRules = [.. RuleExpression().Matches(rules).Select(rule => rule.Groups[1].Value)];

        ofPanels.ShouldNotBeEmpty();
        ofRules.Length.ShouldBe(rules.Split("- alert:").Length - 1);
        foreach (string expression in ofPanels.Concat(ofRules))
        {
            MatchCollection selectors = Selector().Matches(expression);
            selectors.ShouldNotBeEmpty(expression);
            foreach ((string name, string filter) in selectors.Select(each => (each.Groups[1].Value, each.Groups[2].Value)))
            {
                DeclaredSeries.ShouldContainKey(name, expression);
                Filter().Matches(filter).Select(each => each.Groups[1].Value).Except(TargetLabels).Except(DeclaredSeries[name])
                    .ShouldBeEmpty(expression);
                Pairs(filter).Except(scrape.LabelsOf(name)).ShouldBeEmpty(expression);
            }

            Grouping().Matches(expression).SelectMany(group => Words(group.Groups[1].Value)).Except(TargetLabels)
                .Except(selectors.SelectMany(each => DeclaredSeries[each.Groups[1].Value])).ShouldBeEmpty(expression);
        }
    }

    [Fact]
    public void The_leader_measures_every_stage() =>
        scrape.LabelsOf($"{MetricTable.StageDuration.PrometheusName}_count").Select(label => label.Value).Distinct()
            .ShouldBe(["queue", "append", "sync", "replicate", "commit", "apply", "confirm"], ignoreOrder: true);

    [Fact]
    public void Labels_are_paired_with_their_values_without_an_allocation()
    {
        MetricTable.Refusals.Tags("http", "empty").Select(tag => $"{tag.Key}={tag.Value}")
            .ShouldBe(["network.protocol.name=http", "error.type=empty"]);
        Should.Throw<ArgumentOutOfRangeException>(() => MetricTable.Refusals.Tags("http"));

        long before = GC.GetAllocatedBytesForCurrentThread();
        _ = MetricTable.Refusals.Tags("http", "empty");
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        allocated.ShouldBe(0);
    }

    private static string TypeOf(Metric metric) => $"{metric.Kind}".ToLowerInvariant();

    private static string[] LabelsOf(Metric metric) =>
        [.. metric.Labels.Select(label => label.Replace('.', '_')).Order(StringComparer.Ordinal)];

    private static IEnumerable<(string, string[])> SeriesOf(Metric metric)
    {
        string name = metric.PrometheusName;
        string[] labels = LabelsOf(metric);
        return metric.Kind == MetricKind.Histogram
            ? [($"{name}_bucket", [.. labels, "le"]), ($"{name}_sum", labels), ($"{name}_count", labels)]
            : [(name, labels)];
    }

    private static string NameOf(string sample) => sample.Split('{', ' ')[0];

    private static IEnumerable<string> Words(string text) => Word().Matches(text).Select(word => word.Value);

    private static IEnumerable<(string Name, string Value)> Pairs(string labels) =>
        Label().Matches(labels).Select(label => (label.Groups[1].Value, label.Groups[2].Value));

    private static string Read(string path) => File.ReadAllText(Path.Combine(ReferencePages.Root(), path));

    [GeneratedRegex(@"^ +expr: (.+)$", RegexOptions.Multiline)]
    private static partial Regex RuleExpression();

    [GeneratedRegex(@"\b((?:raftmq|process|messaging_client)_\w+)(\{[^}]*\})?")]
    private static partial Regex Selector();

    [GeneratedRegex("(\\w+)=\"([^\"]*)\"")]
    private static partial Regex Label();

    [GeneratedRegex("(\\w+)(?:=|!=|=~|!~)\"")]
    private static partial Regex Filter();

    [GeneratedRegex(@"\b(?:by|on|ignoring) \(([^)]*)\)")]
    private static partial Regex Grouping();

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    /// <summary>
    /// The metrics of a leader and of each queue, after a redelivery, a purge, and a stored offset, with a standby and a critical
    /// problem. So every metric has a series.
    /// </summary>
    public sealed class Scrape : IAsyncLifetime
    {
        public string[] Lines { get; private set; } = [];

        public IEnumerable<(string Name, string Value)> LabelsOf(string series) =>
            Lines.Where(line => NameOf(line) == series).SelectMany(Pairs);

        public async ValueTask InitializeAsync()
        {
            await using var leader = new Service(await Service.StartClusterAsync(2, new EngineLimits()));
            await leader.Put("/v1/queues/jobs");
            await leader.Post("/v1/queues/jobs/messages", """{"body":"m"}""");
            await leader.Post("/v1/queues/jobs/receive", """{"visibilityTimeoutMs":1}""");
            await leader.Post("/v1/queues/jobs/receive", """{"waitMs":20000}""");
            await leader.Post("/v1/queues/jobs/messages", """{"body":"m"}""");
            await leader.Post("/v1/queues/jobs/purge");
            await leader.Put("/v1/queues/log", """{"stream":true}""");
            await leader.Put("/v1/queues/log/offsets/audit", """{"offset":0}""");
            await leader.Put("/v1/cluster/members/9", """{"client":"127.0.0.1:1","peer":"127.0.0.1:2","standby":true}""");
            await TestCluster.EventuallyAsync(() => leader.Node.Status.Standbys.Count > 0);
            leader.Node.Status = leader.Node.Status with { AreRequestsStuck = true };

            string text = (await leader.Get("/metrics")).Body + (await leader.Get("/metrics?queue=*")).Body;
            Lines = [.. text.Split('\n').Where(line => line.Length > 0 && !line.Contains("rabbitmq_", StringComparison.Ordinal))];
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
