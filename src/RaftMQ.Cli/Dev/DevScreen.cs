using RaftMQ.Http.WebConsole;

namespace RaftMQ.Cli.Dev;

/// <summary>The output of <c>raftmq dev</c>: first a table, then a line for each event. A terminal gets colours.</summary>
internal sealed class DevScreen(TextWriter output, bool isTerminal)
{
    private readonly bool _colours = isTerminal && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"));
    private readonly List<string> _warnings = [];

    public void Starting(int nodes, string folder) =>
        Line($"raftmq {ProgramVersion.Number}: starting {Plural.Of(nodes, "node")} in {folder}");

    /// <summary>Shows the cluster and some commands to try.</summary>
    public void Table(DevPlan plan, IReadOnlyList<NodeView> nodes, string folder)
    {
        string url = $"http://{plan.ClientAddress(plan.Nodes[0].Id)}";
        var text = new StringBuilder().AppendLine();
        text.AppendLine($"  {Bold("node  role       HTTP                    AMQP                    MQTT")}");
        foreach (NodeView node in nodes)
        {
            string role = node.Role.PadRight(9);
            string http = $"http://{plan.ClientAddress(node.Node)}".PadRight(22);
            string amqp = $"amqp://{plan.Find(node.Node)!.AmqpAddress}".PadRight(22);
            string mqtt = $"mqtt://{plan.Find(node.Node)!.MqttAddress}";
            text.AppendLine($"  {node.Node,-4}  {(node.Role == "Leader" ? Green(role) : role)}  {http}  {amqp}  {mqtt}");
        }

        string invitation = NodeView.AreReady(nodes) ? "Any node accepts any request. Try:"
            : Yellow("The cluster is still starting. Wait for the line \"all nodes are ready\" below, and then try:");
        text.AppendLine().AppendLine($"  {invitation}").AppendLine();
        text.AppendLine($"  curl -X PUT {url}/v1/queues/orders");
        text.AppendLine($"  curl --json '{{\"body\": \"hello\"}}' {url}/v1/queues/orders/messages");
        text.AppendLine($"  curl -X POST {url}/v1/queues/orders/receive").AppendLine();
        text.AppendLine($"  Web console: {url}{ConsolePages.Path}");
        text.AppendLine($"  All requests: {url}{ReferencePage.Path}");
        text.Append(PlaygroundPage.IsIncluded ? $"  Raft, live in your browser: {url}{PlaygroundPage.Path}\n" : string.Empty);
        text.AppendLine($"  MQTT over WebSocket: ws://{plan.Nodes[0].WebMqttAddress}{Protocol.WebMqtt.WebSocket!.Paths[0]}");
        text.AppendLine($"  RabbitMQ's management API: http://{plan.Nodes[0].ManagementAddress}/api").AppendLine();
        text.AppendLine("  Add or remove a node, in a second terminal and this folder:").AppendLine();
        text.AppendLine($"  {DevCommand.InShell("add", folder)}");
        text.AppendLine($"  {DevCommand.InShell("remove", folder)}").AppendLine();
        text.AppendLine($"  Ctrl-C stops it; the data stays in {folder}").AppendLine();
        _warnings.ForEach(warning => text.AppendLine($"  {Bold(Yellow(warning))}"));
        output.Write(text.ToString());
    }

    /// <summary>
    /// Adds a warning below the table if a node does not use its usual port. The user's programs would still connect to that
    /// port, where another broker may accept their messages.
    /// </summary>
    /// <param name="purpose">The use of the port, as it is named in the output.</param>
    /// <param name="option">The option that chooses the port.</param>
    public void Port(DevNode node, string purpose, int port, int usual, string option)
    {
        if (port != usual)
        {
            _warnings.Add($"WARNING: port {usual} is in use: node {node.Id} listens for {purpose} on port {port}.");
            _warnings.Add($"A client that connects to port {usual} reaches ANOTHER PROGRAM. Stop it, or use {option} PORT.");
        }
    }

    /// <summary>Adds a warning to the table if variables have settings that the nodes of <c>dev</c> do not get.</summary>
    /// <param name="variables">The names of all variables of the environment.</param>
    public void IgnoredSettings(IReadOnlyCollection<string> variables)
    {
        string[] ignored =
        [
            .. Settings.All.Where(setting => setting.Key != Logs.LevelKey).Select(setting => setting.Variable)
                .Except(ClientVariables.All).Intersect(variables),
            .. variables.Where(ChildProcess.DropsVariableOfRabbitMq).Order(),
        ];
        if (ignored.Length > 0)
        {
            _warnings.Add($"WARNING: dev ignores {string.Join(", ", ignored)}. To choose settings, use raftmq serve.");
        }
    }

    public void DemoStarted(DevPlan plan)
    {
        string url = $"http://{plan.ClientAddress(plan.Nodes[0].Id)}";
        Event("demo", $"a small shop is starting; three faults appear within half a minute at {url}{ConsolePages.Path}");
    }

    public void DemoOrderFailed(DevPlan plan, string order)
    {
        string url = $"http://{plan.ClientAddress(plan.Nodes[0].Id)}";
        string option = url == "http://127.0.0.1:8080" ? "" : $" --url {url}";
        Event("demo", $"what happened to {order}? Try: {ThisProgram.InShell} trace {order}{option}");
    }

    public void DemoFailed(string why) =>
        Event("demo", Yellow($"the shop has stopped: {why}; run the demo in a new folder with --data"));

    public void NewLeader(int node, ulong term) => Event($"node {node}", Green($"leader of term {term}"));

    /// <summary>Follows a table that was shown while the cluster was still starting.</summary>
    public void Ready() => Event("cluster", Green("all nodes are ready"));

    public void NoLeader() => Event("cluster", Yellow("no leader yet; the logs of the nodes say why"));

    public void Started(int node, int pid) => Event($"node {node}", $"started again, process {pid}");

    public void Added(int node, string clients) =>
        Event($"node {node}", $"started, to join the others: clients at http://{clients}");

    /// <summary>Reports that a node was removed, and that its process has ended.</summary>
    /// <param name="problem">The reason why the node's folder was not deleted; null if it was deleted.</param>
    public void Removed(int node, string? problem) => Event(
        $"node {node}", problem is null ? "has left; its folder is removed"
        : Yellow($"has left; its folder cannot be removed: {problem}"));

    public void InvalidPlan(string why) => Event("cluster", Yellow(why));

    public void Ended(int node, int exitCode, string why, TimeSpan? restartIn) => Event(
        $"node {node}",
        Yellow($"ended with {Describe(exitCode, why)}; ")
        + (restartIn is { } wait ? $"starting it again in {wait.TotalSeconds:0} s"
            : Yellow("not restarted: this needs your attention")));

    /// <summary>Shows a warning or an error from the log of a node.</summary>
    public void Said(int node, string line) => Event($"node {node}", Yellow(line));

    public void Progress(int node, string sentence) => Event($"node {node}", sentence);

    public void Stopping() => Line("stopping all nodes");

    /// <summary>Reports that the remaining nodes are being killed, because the user has asked a second time to stop.</summary>
    public void KillingNodes() => Line("second request to stop: killing the remaining nodes");

    public void Stopped(int killed) =>
        Line(killed == 0 ? "all nodes have stopped" : $"all nodes have stopped, {killed} of them killed");

    private static string Describe(int exitCode, string why) =>
        exitCode > 128 ? $"signal {exitCode - 128}" : $"exit code {exitCode}{why}";

    private void Event(string who, string what) =>
        Line($"{Dim(FormattableString.Invariant($"{TimeProvider.System.GetLocalNow():HH:mm:ss}"))}  {who,-8}  {what}");

    private void Line(string line) => output.WriteLine(line);

    private string Bold(string text) => Colour("1", text);

    private string Dim(string text) => Colour("2", text);

    private string Green(string text) => Colour("32", text);

    private string Yellow(string text) => Colour("33", text);

    private string Colour(string code, string text) => _colours ? $"\u001b[{code}m{text}\u001b[0m" : text;
}
