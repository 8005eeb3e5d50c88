using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Who may do what. Each HTTP route has a row here, or the node does not start. Each operation on
/// the queues has one, too. It is checked for every protocol and command, with the names that the
/// operation really has.
/// </summary>
public static partial class PermissionTable
{
    private static readonly Requirement _anyone = new(Role: null);
    private static readonly Requirement _user = new(UserRole.None);
    private static readonly Requirement _monitor = new(UserRole.Monitor);
    private static readonly Requirement _operator = new(UserRole.Operator);
    private static readonly Requirement _admin = new(UserRole.Admin);
    private static readonly Requirement _seesHost = _monitor with { OrVirtualHost = true };
    private static readonly Requirement _usesHost = _admin with { OrVirtualHost = true };

    private static readonly (Requirement Requirement, string[] Routes)[] _rows =
    [
        (_anyone, ["* /", "GET /healthz/live", "GET /healthz/ready", "GET /v1/openapi.json"]),
        (_user with { NeedsNoLeader = true }, ["GET /v1/whoami", "GET /status"]),
        (_user, ["POST /v1/login", "DELETE /v1/login"]),
        (_seesHost, ["GET /v1/bindings"]),

        // They show a user without a role only its own virtual hosts.
        (_user with { NeedsNoLeader = true }, ["GET /v1/overview", "GET /v1/events"]),

        // Lists have only the virtual hosts that the user may see.
        (_user, [
            "GET /v1/vhosts", "GET /v1/cluster/limits", "* /api/{**path}", "GET /api/whoami", "GET /api/overview",
            "GET /api/cluster-name", "GET /api/feature-flags", "GET /api/vhosts", "GET /api/queues", "GET /api/exchanges",
            "GET /api/bindings", "GET /api/policies", "GET /api/parameters", "GET /api/global-parameters",
            "GET /api/operator-policies", "GET /api/vhost-limits", "GET /api/topic-permissions", "GET /api/extensions",
            "GET /api/federation-links", "GET /api/shovels", "GET /api/user-limits"]),
        (_user with { NeedsNoLeader = true }, [
            "GET /api/healthchecks/node", "GET /api/health/checks/alarms", "GET /api/health/checks/local-alarms",
            "GET /api/health/checks/virtual-hosts", "GET /api/health/checks/node-is-quorum-critical",
            "GET /api/health/checks/node-is-mirror-sync-critical",
            "GET /api/health/checks/certificate-expiration/{count}/{unit}"]),
        (_seesHost, [
            "GET /topic", "GET /v1/queues", "GET /v1/queues/{queue}", "GET /v1/queues/{queue}/bindings", "GET /v1/exchanges",
            "GET /v1/exchanges/{exchange}", "GET /v1/exchanges/{exchange}/bindings", "GET /v1/policies",
            "GET /v1/policies/{policy}", "GET /api/aliveness-test/{vhost}", "GET /api/vhosts/{vhost}", "GET /api/queues/{vhost}",
            "GET /api/queues/{vhost}/{queue}", "GET /api/queues/{vhost}/{queue}/bindings", "GET /api/exchanges/{vhost}",
            "GET /api/exchanges/{vhost}/{exchange}", "GET /api/exchanges/{vhost}/{exchange}/bindings/source",
            "GET /api/exchanges/{vhost}/{exchange}/bindings/destination", "GET /api/bindings/{vhost}",
            "GET /api/bindings/{vhost}/e/{source}/{kind}/{target}", "GET /api/bindings/{vhost}/e/{source}/{kind}/{target}/{key}",
            "GET /api/policies/{vhost}", "GET /api/policies/{vhost}/{policy}", "GET /api/definitions/{vhost}",
            "GET /v1/queues/{queue}/consumers", "GET /v1/vhosts/{vhost}/limits", "GET /api/vhost-limits/{vhost}",
            "GET /api/operator-policies/{vhost}", "GET /api/operator-policies/{vhost}/{policy}"]),

        // The rows of their operations check the names.
        (_usesHost, [
            "PUT /topic", "PUT /message", "GET /message/{topic}", "PUT /v1/queues/{queue}", "PATCH /v1/queues/{queue}",
            "DELETE /v1/queues/{queue}", "POST /v1/queues/{queue}/purge", "POST /v1/queues/{queue}/redrive",
            "POST /v1/queues/{queue}/messages", "POST /v1/queues/{queue}/receive", "POST /v1/transactions",
            "PUT /v1/exchanges/{exchange}", "DELETE /v1/exchanges/{exchange}", "POST /v1/exchanges/{exchange}/messages",
            "POST /v1/exchanges/{exchange}/bindings", "DELETE /v1/bindings/{binding}", "PUT /api/queues/{vhost}/{queue}",
            "DELETE /api/queues/{vhost}/{queue}", "DELETE /api/queues/{vhost}/{queue}/contents",
            "POST /api/queues/{vhost}/{queue}/get", "PUT /api/exchanges/{vhost}/{exchange}",
            "DELETE /api/exchanges/{vhost}/{exchange}", "POST /api/exchanges/{vhost}/{exchange}/publish",
            "POST /api/bindings/{vhost}/e/{source}/{kind}/{target}",
            "DELETE /api/bindings/{vhost}/e/{source}/{kind}/{target}/{key}"]),
        (_usesHost with { ReadsQueue = true }, ["GET /v1/queues/{queue}/messages", "POST /v1/queues/{queue}/settle"]),
        (_monitor with { NeedsNoLeader = true }, ["GET /v1/node", "GET /v1/cluster", "GET /api/nodes", "GET /api/nodes/{node}"]),
        (_monitor with { NeedsNoLeader = true }, ["GET /metrics"]),
        (_monitor, [
            "GET /v1/connections", "GET /v1/users/{user}/limits", "GET /api/user-limits/{user}",
            "GET /api/definitions", "GET /api/connections", "GET /api/connections/{connection}",
            "GET /api/connections/{connection}/channels", "GET /api/vhosts/{vhost}/connections", "GET /api/channels"]),
        (_operator, [
            "PATCH /v1/cluster/limits", "PUT /v1/policies/{policy}", "DELETE /v1/policies/{policy}",
            "PUT /api/policies/{vhost}/{policy}", "DELETE /api/policies/{vhost}/{policy}"]),
        (_operator with { IsAudited = true }, [
            "PUT /v1/cluster/leader", "DELETE /v1/connections/{connection}", "DELETE /api/connections/{connection}",
            "DELETE /v1/connections/{connection}/channels/{channel}"]),

        // Commands send their credentials to the addresses of members.
        (_admin with { IsAudited = true }, [
            "PUT /v1/cluster/members/{node}", "PATCH /v1/cluster/members/{node}", "DELETE /v1/cluster/members/{node}",
            "GET /v1/backup"]),
        (_admin, [
            "PUT /v1/vhosts/{vhost}", "DELETE /v1/vhosts/{vhost}", "GET /v1/users", "GET /v1/users/{user}",
            "PUT /v1/users/{user}", "PATCH /v1/users/{user}", "DELETE /v1/users/{user}",
            "PUT /v1/users/{user}/permissions/{vhost}", "DELETE /v1/users/{user}/permissions/{vhost}", "GET /v1/tokens",
            "POST /v1/tokens", "DELETE /v1/tokens/{id}", "PUT /api/vhosts/{vhost}", "DELETE /api/vhosts/{vhost}",
            "PUT /api/operator-policies/{vhost}/{policy}", "DELETE /api/operator-policies/{vhost}/{policy}",
            "POST /api/definitions", "POST /api/definitions/{vhost}", "GET /api/users", "GET /api/users/{user}",
            "PUT /api/users/{user}", "DELETE /api/users/{user}", "GET /api/users/{user}/permissions", "GET /api/permissions",
            "GET /api/vhosts/{vhost}/permissions", "GET /api/permissions/{vhost}/{user}", "PUT /api/permissions/{vhost}/{user}",
            "DELETE /api/permissions/{vhost}/{user}", "PATCH /v1/vhosts/{vhost}/limits", "PATCH /v1/users/{user}/limits",
            "PUT /api/vhost-limits/{vhost}/{limit}", "DELETE /api/vhost-limits/{vhost}/{limit}",
            "PUT /api/user-limits/{user}/{limit}", "DELETE /api/user-limits/{user}/{limit}"]),
    ];

    /// <summary>
    /// The requirement of each route, by its method and path. <c>*</c> is any method.
    /// </summary>
    public static IReadOnlyDictionary<string, Requirement> Routes { get; } =
        _rows.SelectMany(row => row.Routes.Select(route => (route, row.Requirement))).ToDictionary();

    /// <summary>The requirement of a route; null if it has no row.</summary>
    /// <param name="method">Its method. <c>OPTIONS</c> only names the other methods.</param>
    /// <param name="path">Its path, with the names of parameters in braces.</param>
    public static Requirement? OfRoute(string method, string path) =>
        method == "OPTIONS" ? _anyone : Routes.GetValueOrDefault($"{method} {path}");
}
