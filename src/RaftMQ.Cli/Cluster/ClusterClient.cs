using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using RaftMQ.Client;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Cli.Cluster;

/// <summary>
/// Reads and changes the members of a cluster. A change is repeated while there is no leader or its
/// result is unknown. This is safe, except for a transfer of leadership to any node.
/// </summary>
internal sealed class ClusterClient : IDisposable
{
    /// <summary>
    /// The maximum time for repeating a change, in seconds. Elections take far less.
    /// </summary>
    public const int LongestAskingSeconds = 30;

    /// <summary>The minimum time, in seconds: the first attempt may need it.</summary>
    private const int ShortestAskingSeconds = 1;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The minimum time between two lines of progress. Sending data to a new node may take an hour.
    /// Steps that end sooner need no line.
    /// </summary>
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly ClusterSearch _search;
    private readonly Action<string> _print;
    private readonly long _began = Stopwatch.GetTimestamp();

    /// <summary>Creates a client for the cluster of a node.</summary>
    /// <param name="url">The client address of the node.</param>
    /// <param name="credentials">The login; by default there is none.</param>
    public ClusterClient(Uri url, ClientCredentials? credentials = null)
        : this([url], "name another node with --url", credentials: credentials)
    {
    }

    /// <summary>Creates a client for the cluster of some nodes.</summary>
    /// <param name="urls">Their client addresses, in the order in which they are tried.</param>
    /// <param name="advice">What the user can do if none of them answers.</param>
    /// <param name="say">Gets lines of progress; by default they go to standard error.</param>
    /// <param name="credentials">The login; by default there is none.</param>
    public ClusterClient(
        IReadOnlyList<Uri> urls, string advice, Action<string>? say = null, ClientCredentials? credentials = null)
    {
        _print = say ?? Console.Error.WriteLine;
        _search = new ClusterSearch(urls, advice, _print, credentials ?? ClientCredentials.None);
    }

    /// <summary>Whether results are printed as JSON.</summary>
    public bool PrintsJson { get; init; }

    /// <summary>Prints a result: the text, or the members as JSON.</summary>
    public Task PrintAsync(ClusterReport report, string text) =>
        Console.Out.WriteLineAsync(PrintsJson ? JsonSerializer.Serialize(report, ClusterReportJson.Default.ClusterReport) : text);

    /// <summary>
    /// Returns the report of the leader, or of another node if there is no leader or it cannot be
    /// reached.
    /// </summary>
    /// <exception cref="CommandFailedException">No node can be reached.</exception>
    public Task<ClusterSearch.Found> FindAsync(CancellationToken cancellation) => _search.FindAsync(cancellation);

    /// <summary>Returns the members as this node knows them.</summary>
    /// <exception cref="CommandFailedException">No node can be reached.</exception>
    public async Task<ClusterReport> ReportAsync(CancellationToken cancellation) => (await FindAsync(cancellation)).Report;

    /// <summary>Returns the members before a change.</summary>
    /// <param name="seconds">The maximum time for everything that this client does.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CommandFailedException">No node can be reached.</exception>
    public async Task<ClusterReport> ReportAsync(int seconds, CancellationToken cancellation)
    {
        using CancellationTokenSource limit = LimitOf(seconds, cancellation);
        try
        {
            return await ReportAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            string known = _search.Awaited is { } silent ? $"{silent} within {seconds} s"
                : $"no node reported the members within {seconds} s";
            throw new CommandFailedException(ExitCode.ClusterRefused, $"{known}; nothing was requested");
        }
    }

    /// <summary>Sends a change until the cluster has started it.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The path below <c>/v1/cluster</c>.</param>
    /// <param name="fields">The fields of the request, if there are any.</param>
    /// <param name="seconds">The maximum time, between 1 and
    /// <see cref="LongestAskingSeconds"/>.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <param name="isSo">Whether a leader's report shows that the change is done, for a change
    /// that must not be repeated.</param>
    /// <exception cref="CommandFailedException">The cluster refuses the change, cannot be reached,
    /// or has not started it in time.</exception>
    public Task SendAsync(
        HttpMethod method, string path, ChangeFields? fields, int seconds, CancellationToken cancellation,
        Func<uint, bool>? isSo = null)
    {
        string? body = fields is null ? null : JsonSerializer.Serialize(fields, ChangeFieldsJson.Default.ChangeFields);
        return SendAsync(method, path, body, seconds, isSo, cancellation);
    }

    /// <summary>Returns the limits in force.</summary>
    /// <param name="changes">Limits to change first; may be empty.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CommandFailedException">The cluster refuses a change or cannot be reached
    /// in time.</exception>
    public async Task<Dictionary<string, long>> LimitsAsync(Dictionary<string, long> changes, CancellationToken cancellation)
    {
        string? body = changes.Count == 0 ? null
            : JsonSerializer.Serialize(changes, ChangeFieldsJson.Default.DictionaryStringInt64);
        string answer = await SendAsync(
            body is null ? HttpMethod.Get : HttpMethod.Patch, "limits", body, LongestAskingSeconds, isSo: null, cancellation);
        return JsonSerializer.Deserialize(answer, ChangeFieldsJson.Default.DictionaryStringInt64)!;
    }

    /// <returns>The answer of the cluster.</returns>
    private async Task<string> SendAsync(
        HttpMethod method, string path, string? body, int seconds, Func<uint, bool>? isSo, CancellationToken cancellation)
    {
        seconds = Math.Clamp(seconds, ShortestAskingSeconds, LongestAskingSeconds);
        using CancellationTokenSource limit = LimitOf(seconds, cancellation);
        string? refused = null;
        try
        {
            var unreached = new UnreachedLeader();
            while (true)
            {
                (bool isDone, string said) = await AttemptAsync(method, path, body, unreached, isSo, limit.Token);
                if (isDone)
                {
                    return said;
                }

                if (refused is null)
                {
                    _print($"{said} ; repeating it for {seconds} s at most");
                }

                refused = said;
                await Task.Delay(RetryInterval, limit.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"not begun after {seconds} s, as far as this command knows: "
                + $"{refused ?? $"{_search.Awaited ?? "the cluster has not answered"}; repeat the command to try again"}");
        }
    }

    /// <summary>
    /// Transfers leadership until another node is the leader. Without a target, a repeated request
    /// would transfer it again. So it is done as soon as the leader has changed.
    /// </summary>
    /// <param name="successor">The target; null for the node with the most complete log.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CommandFailedException">The cluster refuses, cannot be reached, or has not
    /// done it in time.</exception>
    public Task TransferAsync(uint? successor, CancellationToken cancellation)
    {
        uint? first = null;
        bool IsAnother(uint leader)
        {
            first ??= leader;
            return successor is null && leader != first;
        }

        return SendAsync(
            HttpMethod.Put, "leader", new ChangeFields { Node = successor }, LongestAskingSeconds, cancellation, IsAnother);
    }

    /// <summary>
    /// Waits until a condition is true, and prints changes of the progress, at most every two
    /// seconds.
    /// </summary>
    /// <param name="state">Describes what is missing; null if the condition is true.</param>
    /// <param name="seconds">The maximum time since this client was created.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <param name="done">The last line.</param>
    /// <param name="undo">The command that reverts the change; null if there is none.</param>
    /// <exception cref="CommandFailedException">The condition has not become true in
    /// time.</exception>
    public async Task UntilAsync(
        Func<ClusterReport, string?> state, int seconds, CancellationToken cancellation, string done = ClusterText.Done,
        string? undo = null)
    {
        string? known = null;
        string? said = null;
        long saidAt = Stopwatch.GetTimestamp();
        using CancellationTokenSource limit = LimitOf(seconds, cancellation);
        try
        {
            ClusterReport report = await ReportAsync(limit.Token);
            while ((state(report) ?? (report.LeadingMember is null ? "done, and the members elect a leader" : null)) is { } now)
            {
                known = ClusterText.WithMissing(now, report);
                if (known != said && Stopwatch.GetElapsedTime(saidAt) >= ProgressInterval)
                {
                    (said, saidAt) = (known, Stopwatch.GetTimestamp());
                    _print(known);
                }

                await Task.Delay(RetryInterval, limit.Token);
                report = await TryReportAsync(limit.Token) ?? report;
            }

            await PrintAsync(report, $"{done}; {ClusterText.Members(report)}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            known ??= _search.Awaited ?? "no node has reported the members";
            string takesBack = undo is null ? "" : $"; to revert it: {undo}";
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"not done after {seconds} s: {known}; the cluster continues, and you can repeat the command to wait "
                + $"again{takesBack}");
        }
    }

    public void Dispose() => _search.Dispose();

    /// <summary>The remaining time since this client was created; at least a second.</summary>
    private CancellationTokenSource LimitOf(int seconds, CancellationToken cancellation)
    {
        var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        double left = seconds - Stopwatch.GetElapsedTime(_began).TotalSeconds;
        limit.CancelAfter(TimeSpan.FromSeconds(Math.Max(ShortestAskingSeconds, left)));
        return limit;
    }

    private async Task<ClusterReport?> TryReportAsync(CancellationToken cancellation)
    {
        try
        {
            return await ReportAsync(cancellation);
        }
        catch (CommandFailedException gone) when (!gone.ExitCode.NeedsPerson)
        {
            // No node answers now. The wait has its own limit.
            return null;
        }
    }

    /// <summary>Sends a request once.</summary>
    /// <returns>Whether it is done, and the answer. If it is not done, repeating it may
    /// help.</returns>
    private async Task<(bool IsDone, string Said)> AttemptAsync(
        HttpMethod method, string path, string? body, UnreachedLeader unreached, Func<uint, bool>? isSo,
        CancellationToken cancellation)
    {
        ClusterSearch.Found found = await _search.FindAsync(cancellation);
        if (unreached.IsExhausted(found))
        {
            throw new CommandFailedException(found.ExitCode, $"node {found.Report.Leader} leads, but {found.Unreached}");
        }

        if (isSo is not null && found.Report.Leader != found.Report.Node)
        {
            return (false, found.Unreached ?? ClusterText.WithMissing("no leader at the moment", found.Report));
        }

        if (isSo?.Invoke(found.Report.Node) == true)
        {
            return (true, "");
        }

        // To the node that has answered, and not to the reported address of the leader, which may
        // be wrong or old.
        (HttpStatusCode? status, string text) = await TrySendAsync(found.Url, method, path, body, cancellation);
        string said = ErrorText.Of(ApiJson.Parse(text)) ?? (status is null ? text : $"the cluster answered {(int)status}");
        return status switch
        {
            HttpStatusCode.OK => (true, text),
            HttpStatusCode.TemporaryRedirect =>
                (false, found.Unreached ?? $"node {found.Report.Leader} leads, but does not report it yet"),
            null or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout =>
                (false, ClusterText.WithMissing(said, found.Report)),
            _ => throw new CommandFailedException(ExitCode.ClusterRefused, said),
        };
    }

    private async Task<(HttpStatusCode? Status, string Text)> TrySendAsync(
        Uri url, HttpMethod method, string path, string? body, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, $"{url}/{path}");
        if (body is not null)
        {
            request.Content = new StringContent(body, Encoding.UTF8, MediaType.Json);
        }

        try
        {
            return await _search.AskAsync(request, cancellation);
        }
        catch (CommandFailedException gone) when (!gone.ExitCode.NeedsPerson)
        {
            return (null, gone.Message);
        }
    }
}
