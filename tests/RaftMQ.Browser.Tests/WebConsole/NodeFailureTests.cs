using System.Text.RegularExpressions;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Nodes fail and members change. Each test has its own cluster.</summary>
public sealed class NodeFailureTests(Chromium chromium) : IDisposable
{
    private readonly ConsoleCluster _cluster = new();

    [BrowserFact]
    public async Task The_page_and_its_login_survive_the_death_of_the_leader_and_of_its_own_node()
    {
        await _cluster.StartAsync();
        await _cluster.AddUserAsync("anna", "admin");
        await _cluster.SendAsync("PUT /v1/queues/jobs");
        await _cluster.SendAsync("PUT /v1/cluster/leader", new { node = 3 });
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(2));
        await tab.LogInAsync("anna");
        await Expect(tab.Row("Node 3").First).ToContainTextAsync("leader");

        _cluster.Serve.Kill(3);
        await Expect(tab.Page.Locator(".problems")).ToContainTextAsync("node 3");
        await Expect(tab.Row("unreachable")).ToHaveTextAsync([new Regex("Node 3")]);
        await Expect(tab.Page.Locator("tbody .badge", new() { HasText = "leader" })).ToHaveCountAsync(1);
        await tab.ShouldLookRightAsync("degraded-overview", withAxe: false);
        await tab.GoAsync("queues/jobs");
        await tab.ActAsync("Publish", "Published", ("Body", "after the failure"));

        _cluster.Serve.Kill(2);
        await Expect(tab.Banner()).ToContainTextAsync(new Regex("Node 2 does not respond. What you see is from .* node 1"));
        await tab.ShouldLookRightAsync("offline-queue");
        _cluster.Serve.Start(2);
        _cluster.Serve.Start(3);
        await Expect(tab.Banner()).ToBeEmptyAsync();
        await _cluster.PublishAsync("jobs", "after the restart");
        await Expect(tab.Figure("Ready")).ToHaveTextAsync("2");

        // A node that hangs does not close its connections.
        Signals.Pause(_cluster.Serve.Process(2).Process);
        await Expect(tab.Banner()).ToContainTextAsync("Node 2 does not respond");
        Signals.Resume(_cluster.Serve.Process(2).Process);
        await Expect(tab.Banner()).ToBeEmptyAsync();
    }

    [BrowserFact]
    public async Task Every_page_explains_an_empty_cluster_and_one_without_a_majority_and_a_login_still_works()
    {
        // Each page waits this long for its refusal.
        _cluster.Serve.SetEnvironment("RAFTMQ_TIMEOUTS_LEADER_WAIT_MS", "1000");
        await _cluster.StartAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1));
        await Expect(tab.Page.Locator(".health")).ToContainTextAsync(new Regex("All is well.*no queues yet"));
        await tab.AllPagesShouldLookRightAsync("empty", "none", withAxe: false);
        await _cluster.AddUserAsync("anna", "admin");
        await tab.Button("Log out").ClickAsync();

        _cluster.Serve.Kill(2);
        _cluster.Serve.Kill(3);
        await Eventually.TrueAsync(
            async () => (await _cluster.SendAsync("GET /status")).GetProperty("role").GetString() == "Candidate",
            () => "node 1 has not noticed that it has no leader");
        await tab.GoAsync("overview");
        await tab.LogInAsync("anna");

        await Expect(tab.Banner()).ToContainTextAsync("knows no leader");
        await Expect(tab.Page.Locator(".problems .critical").First).ToBeVisibleAsync();
        foreach (string page in Appearance.Pages("none"))
        {
            await tab.LoadAsync(page);
            await Expect(tab.Banner()).ToContainTextAsync("knows no leader");
            ILocator explained = tab.Page.Locator("main .note.critical", new() { HasText = "leader" });
            bool needsLeader = page is not ("connections" or "cluster" or "overview");
            await Expect((needsLeader ? explained : tab.Page.Locator(".card :is(tbody, .note)")).First).ToBeVisibleAsync();
            await tab.ShouldLookRightAsync($"broken-{(page.Contains('/') ? "queue" : page)}", withAxe: page == "overview");
        }

        // With a leader, the page exchanges the password for a token.
        _cluster.Serve.Start(2);
        await Eventually.TrueAsync(() => tab.Page.EvaluateAsync<bool>("sessionStorage.length > 0"), () => "there is no token");
    }

    [BrowserFact]
    public async Task Leadership_is_transferred_and_members_are_added_replaced_and_removed_on_a_follower()
    {
        await _cluster.StartAsync();
        await _cluster.SendAsync("PUT /v1/cluster/leader", new { node = 3 });
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1), "cluster");
        ILocator members = tab.Page.Locator("tbody th");

        await tab.ActAsync("Transfer leadership to node 2", "Node 2 takes over");
        await Expect(tab.Card("Members")).ToContainTextAsync("node 2 leads");
        await tab.ActAsync("Add node", "Node 5 is copying the log", NewNode(5));
        await Expect(tab.Row("learner")).ToContainTextAsync("Node 5");
        await tab.ActAsync("Remove node 5", "being removed", ("Type node 5 to confirm", "node 5"));
        await Expect(members).ToHaveCountAsync(3);
        _cluster.Serve.Start(4);
        await tab.ActAsync("Replace node 3", "will replace", [.. NewNode(4), ("Type node 3 to confirm", "node 3")]);

        await Expect(members).ToHaveTextAsync([new Regex("^Node 1"), new Regex("^Node 2"), new Regex("^Node 4")]);
    }

    [BrowserFact]
    public async Task A_standby_shows_its_lag_and_is_promoted()
    {
        await _cluster.StartAsync();
        await _cluster.SendAsync(
            "PUT /v1/cluster/members/4", new { client = _cluster.Client(4), peer = _cluster.Peer(4), standby = true });
        _cluster.Serve.Start(4);
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1), "cluster");

        await Expect(tab.Row("standby").Locator("[data-title=Lag]")).ToHaveTextAsync(new Regex(@"^\d\.\d s$"));
        await tab.SaveScreenshotAsync("standby");
        await tab.ActAsync("Promote node 4", "Node 4 is copying the log");

        await Expect(tab.Row("Node 4").Filter(new() { HasText = "follower" })).Not.ToContainTextAsync("learner");
        await Expect(tab.Row("standby")).ToHaveCountAsync(0);
    }

    public void Dispose() => _cluster.Dispose();

    private (string, string)[] NewNode(int node) =>
        [("Id of the new node", $"{node}"), ("Client address", _cluster.Client(node)), ("Peer address", _cluster.Peer(node))];
}
