using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>The reference, the dashboard and the alert rules match the real metrics.</summary>
public sealed partial class TelemetryTests
{
    /// <summary>Prometheus adds these labels itself.</summary>
    private static readonly string[] TargetLabels = ["job", "instance"];

    [SlowFact]
    public async Task The_table_of_metrics_is_generated()
    {
        string[] lines = await AllLinesAsync();
        ILookup<string, (string Name, string Value)> labels = LabelsOf(lines);
        Dictionary<string, string> types = Comments("# TYPE");
        Dictionary<string, string> helps = Comments("# HELP");

        ReferencePages.ShouldHaveTable(
            "metrics.md", "metrics", ["name and labels", "type", "meaning"],
            types.Keys.Order(StringComparer.Ordinal).Select(name => new[] { WithLabels(name), types[name], helps[name] }));

        Dictionary<string, string> Comments(string start) =>
            lines.Where(line => line.StartsWith(start, StringComparison.Ordinal)).Distinct()
                .Select(line => line.Split(' ', 4)).ToDictionary(words => words[2], words => words[3]);

        string WithLabels(string name)
        {
            string list = string.Join(", ", labels[name].Concat(labels[$"{name}_sum"]).Select(label => $"`{label.Name}`")
                .Distinct().Order(StringComparer.Ordinal));
            return list.Length == 0 ? $"`{name}`" : $"`{name}` ({list})";
        }
    }

    [SlowFact]
    public async Task The_dashboard_and_the_alert_rules_use_only_series_that_exist()
    {
        string[] lines = await AllLinesAsync();
        ILookup<string, (string Name, string Value)> labels = LabelsOf(lines);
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
                lines.Any(line => Selector().Match(line) is { Index: 0 } series && series.Groups[1].Value == name)
                    .ShouldBeTrue($"{name} in {expression}");
                Filter().Matches(filter).Select(each => each.Groups[1].Value).Except(TargetLabels)
                    .Except(labels[name].Select(label => label.Name)).ShouldBeEmpty(expression);
                Pairs(filter).Except(labels[name]).ShouldBeEmpty(expression);
            }

            Grouping().Matches(expression).SelectMany(group => Words(group.Groups[1].Value)).Except(TargetLabels)
                .Except(selectors.SelectMany(each => labels[each.Groups[1].Value]).Select(label => label.Name))
                .ShouldBeEmpty(expression);
        }
    }

    [SlowFact]
    public async Task The_leader_measures_every_stage()
    {
        ILookup<string, (string Name, string Value)> labels = LabelsOf(await AllLinesAsync());

        labels["raftmq_publish_stage_duration_seconds_count"].Select(label => label.Value).Distinct()
            .ShouldBe(["queue", "append", "sync", "replicate", "commit", "apply", "confirm"], ignoreOrder: true);
    }

    private static IEnumerable<string> Words(string text) => Word().Matches(text).Select(word => word.Value);

    private static IEnumerable<(string Name, string Value)> Pairs(string labels) =>
        Label().Matches(labels).Select(label => (label.Groups[1].Value, label.Groups[2].Value));

    private static ILookup<string, (string Name, string Value)> LabelsOf(string[] lines) =>
        lines.Where(line => line[0] != '#').SelectMany(line => Pairs(line).Select(label => (Metric: line.Split('{')[0], label)))
            .ToLookup(each => each.Metric, each => each.label);

    private static string Read(string path) => File.ReadAllText(Path.Combine(ReferencePages.Root(), path));

    /// <summary>
    /// The metrics of the totals and of each queue, after a redelivery, a purge, and a stored offset, with a standby.
    /// </summary>
    private async Task<string[]> AllLinesAsync()
    {
        int leader = await PublishOnLeaderAsync("jobs");
        await cluster.SendAsync(leader, HttpMethod.Post, "/v1/queues/jobs/receive", """{"visibilityTimeoutMs":1}""");
        await cluster.SendAsync(leader, HttpMethod.Post, "/v1/queues/jobs/receive", """{"waitMs":20000}""");
        await cluster.SendAsync(leader, HttpMethod.Post, "/v1/queues/jobs/messages", """{"body":"m"}""");
        await cluster.SendAsync(leader, HttpMethod.Post, "/v1/queues/jobs/purge");
        await cluster.SendAsync(leader, HttpMethod.Put, "/v1/queues/log", """{"stream":true}""");
        await cluster.SendAsync(leader, HttpMethod.Put, "/v1/queues/log/offsets/audit", """{"offset":0}""");
        const string Standby = """{"client":"127.0.0.1:1","peer":"127.0.0.1:2","standby":true}""";
        await cluster.SendAsync(leader, HttpMethod.Put, "/v1/cluster/members/9", Standby);
        await Eventually.TrueAsync(
            async () => (await cluster.ScrapeAsync(leader))
                .Any(line => line.StartsWith("raftmq_standby", StringComparison.Ordinal)),
            () => "the leader reports no standby");
        string[][] totals = await Task.WhenAll(cluster.Serve.Nodes.Select(node => cluster.ScrapeAsync(node.Id)));
        await cluster.SendAsync(leader, HttpMethod.Delete, "/v1/cluster/members/9");
        return [.. totals.SelectMany(lines => lines), .. await cluster.ScrapeAsync(leader, "?queue=*")];
    }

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
}
