using System.Net;
using System.Text.Json;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;

namespace RaftMQ.Client;

/// <summary>
/// Finds the leader of a cluster. It starts with the given nodes and continues with the members in
/// their reports. The first node that answers decides which cluster it is. Another cluster may use
/// the address of a former member.
/// </summary>
internal sealed class ClusterSearch : IDisposable
{
    /// <summary>A report with the maximum number of members is much smaller.</summary>
    private const int MaxAnswerBytes = 1024 * 1024;

    /// <summary>The maximum time for a report. A node sends it at once.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum time for a change. A node waits ten seconds for it by default. This is less than
    /// the total time, so that another leader can be asked.
    /// </summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(13);

    private readonly Uri _url;
    private readonly string _advice;
    private readonly Action<string> _onOtherCluster;
    private readonly HashSet<Uri> _otherClusters = [];
    private readonly ClientCredentials _credentials;
    private readonly HttpClient _http;

    /// <summary>
    /// The nodes that refused the login after another node had accepted it. They are not asked
    /// again, because a node counts failed logins.
    /// </summary>
    private readonly Dictionary<Uri, CommandFailedException> _refusals = [];

    /// <summary>The members in the last report. They are asked if the given node is down.</summary>
    private Uri[] _known;

    /// <summary>
    /// The last address of a leader. It is asked first, because the given node may be down.
    /// </summary>
    private Uri _last;

    /// <summary>The id of the cluster; null while it is unknown.</summary>
    private string? _cluster;

    /// <summary>Whether a node has accepted the login.</summary>
    private bool _isLoggedIn;

    /// <summary>Creates a search in the cluster of some nodes.</summary>
    /// <param name="urls">Their client addresses, in the order in which they are tried.</param>
    /// <param name="advice">What the user can do if none of them answers.</param>
    /// <param name="onOtherCluster">Called once for each node of another cluster.</param>
    /// <param name="credentials">The login.</param>
    public ClusterSearch(IReadOnlyList<Uri> urls, string advice, Action<string> onOtherCluster, ClientCredentials credentials)
    {
        _known = [.. urls.Select(url => new Uri(url, "/v1/cluster"))];
        _url = _last = _known[0];
        _advice = advice;
        _onOtherCluster = onOtherCluster;
        _credentials = credentials;
        _http = credentials.CreateClient(_url);
        _http.MaxResponseContentBufferSize = MaxAnswerBytes;
    }

    /// <summary>
    /// If the search was ended after a member had answered, this is the leader that did not answer;
    /// otherwise null.
    /// </summary>
    public string? Awaited { get; private set; }

    /// <summary>
    /// Returns the leader, or another node of the cluster if there is no leader or it cannot be
    /// reached.
    /// </summary>
    /// <exception cref="CommandFailedException">No node can be reached.</exception>
    public async Task<Found> FindAsync(CancellationToken cancellation)
    {
        Found? second = null;
        var failures = new Dictionary<Uri, string>();
        var asked = new HashSet<Uri>();
        var next = new Queue<Uri>([_last, _url, .. _known]);
        while (next.TryDequeue(out Uri? url))
        {
            if (!asked.Add(url) || _refusals.ContainsKey(url))
            {
                continue;
            }

            try
            {
                string who = url == second?.Leader ? $"says that node {second.Report.Leader} leads, which"
                    : "does not lead, and another";
                Awaited = second is null ? null : $"node {second.Report.Node} {who} does not answer at {AuthorityOf(url)}";
                (ClusterReport report, Uri[] members) = await GetAsync(url, cancellation);
                (Awaited, _isLoggedIn) = (null, true);
                if (Validate(report, url) is { } problem)
                {
                    failures[url] = problem;
                    continue;
                }

                _known = members;
                Uri? leader = members.Zip(report.Members).FirstOrDefault(pair => pair.Second.Node == report.Leader).First;
                var found = new Found(report, url, leader);
                if (report.LeadingMember?.Node == report.Node)
                {
                    _last = url;
                    return found;
                }

                // A removed node, or one without a leader, still knows other members.
                second ??= found;
                Array.ForEach([.. members.OrderByDescending(member => member == leader)], next.Enqueue);
            }
            catch (CommandFailedException gone) when (!gone.ExitCode.NeedsPerson)
            {
                (failures[url], Awaited) = (gone.Message, null);
            }
            catch (CommandFailedException refused) when (_isLoggedIn)
            {
                (_refusals[url], Awaited) = (refused, null);
            }
        }

        return second is not null ? WithoutLeader(second, failures)
            : throw _refusals.Values.FirstOrDefault()
                ?? new CommandFailedException(ExitCode.ClusterRefused, $"{failures[_url]}; {_advice}");
    }

    /// <summary>Sends a change to a node.</summary>
    /// <exception cref="CommandFailedException">It cannot be reached.</exception>
    public Task<(HttpStatusCode Status, string Text)> AskAsync(HttpRequestMessage request, CancellationToken cancellation) =>
        AskAsync(request, ChangeTimeout, cancellation);

    public void Dispose() => _http.Dispose();

    /// <summary>Adds why the leader has not answered.</summary>
    private Found WithoutLeader(Found found, Dictionary<Uri, string> failures) =>
        found.Leader is null ? found
        : _refusals.TryGetValue(found.Leader, out CommandFailedException? refused)
            ? found with { Unreached = refused.Message, ExitCode = refused.ExitCode }
        : failures.TryGetValue(found.Leader, out string? why) ? found with { Unreached = $"{why}; {AdviceFor(found.Report)}" }
        : found;

    private async Task<(HttpStatusCode Status, string Text)> AskAsync(
        HttpRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            using HttpResponseMessage answer = await _http.SendAsync(request, limit.Token);
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync(limit.Token));
        }
        catch (Exception failure) when (
            failure is HttpRequestException || (failure is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            string words = failure is HttpRequestException spoken ? ConnectionText.Of(spoken, _url, _credentials)
                : limit.IsCancellationRequested ? $"no answer within {timeout.TotalSeconds} s"
                : ConnectionText.TimeoutOf(_url);
            throw new CommandFailedException(
                ExitCode.ClusterRefused, $"{AuthorityOf(request.RequestUri!)} cannot be asked: {words}");
        }
    }

    private async Task<(ClusterReport Report, Uri[] Members)> GetAsync(Uri url, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        (HttpStatusCode status, string text) = await AskAsync(request, ReportTimeout, cancellation);
        try
        {
            return status == HttpStatusCode.OK
                && JsonSerializer.Deserialize(text, ClusterReportJson.Default.ClusterReport) is { } report
                ? (report, [.. report.Members.Select(member => new Uri($"{_url.Scheme}://{member.Client}/v1/cluster"))])
                : throw new CommandFailedException(
                    ExitCode.ClusterRefused, ErrorText.Of(ApiJson.Parse(text)) ?? $"{url} answered {(int)status}");
        }
        catch (Exception odd) when (odd is JsonException or UriFormatException)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"{url} did not answer with a list of members; is it the client address of a node?");
        }
    }

    /// <summary>
    /// Why a report cannot be used: it is of another cluster than the first one. Null if it can.
    /// </summary>
    private string? Validate(ClusterReport report, Uri url)
    {
        _cluster ??= report.Cluster;
        if (report.Cluster is null || report.Cluster == _cluster)
        {
            return null;
        }

        string problem = $"{AuthorityOf(url)} belongs to cluster {report.Cluster}, not to cluster {_cluster}";
        if (_otherClusters.Add(url))
        {
            _onOtherCluster($"{problem}; it is skipped");
        }

        return problem;
    }

    /// <summary>
    /// Asking another member does not help. The user must correct the leader's address.
    /// </summary>
    private string AdviceFor(ClusterReport report) =>
        $"if node {report.Leader} has moved, tell the cluster its new addresses: "
        + $"raftmq cluster move {report.Leader} --client HOST:PORT --peer HOST:PORT, with --url {_url.Scheme}:// and the new "
        + "client address";

    private static string AuthorityOf(Uri url) => url.GetLeftPart(UriPartial.Authority);

    /// <summary>The node that answered.</summary>
    /// <param name="Report">Its report.</param>
    /// <param name="Url">Its address.</param>
    /// <param name="Leader">The address of the leader that it names; null if it names none.</param>
    public sealed record Found(ClusterReport Report, Uri Url, Uri? Leader)
    {
        /// <summary>
        /// Why the leader could not be reached; null if it was, or if there is none.
        /// </summary>
        public string? Unreached { get; init; }

        /// <summary>The exit code of a command that fails for this reason.</summary>
        public ExitCode ExitCode { get; init; } = ExitCode.ClusterRefused;
    }
}
