namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>
/// Who may use each route, written down apart from the table that the node uses. A line has the route, and after a bar the body
/// of a valid request.
/// </summary>
internal static class ExpectedAccess
{
    private const string Admins = "admin admin-token";
    private const string Watchers = $"monitor operator {Admins}";
    private const string Members = "no-name configure write read all";
    private const string Users = $"other-host {Members} {Watchers}";

    /// <summary>All credentials that are not valid.</summary>
    public const string Invalid = "none wrong-password unknown-user guest wrong-token expired-token revoked-token removed-user";

    public static string[] AllCredentials { get; } = $"{Invalid} {Users}".Split(' ');

    private static readonly (string Permitted, string Routes)[] Groups =
    [
        ($"{Invalid} {Users}", """
            GET /healthz/live
            GET /healthz/ready
            GET /healthz/standby
            GET /v1/openapi.json
            """),
        (Users, """
            GET /status
            GET /v1/whoami
            GET /v1/overview
            GET /v1/client-errors
            GET /v1/events
            GET /v1/vhosts
            POST /v1/login
            DELETE /v1/login
            GET /v1/cluster/limits
            GET /api/whoami
            GET /api/overview
            GET /api/cluster-name
            GET /api/feature-flags
            GET /api/vhosts
            GET /api/queues
            GET /api/consumers
            GET /api/exchanges
            GET /api/bindings
            GET /api/policies
            GET /api/parameters
            GET /api/global-parameters
            GET /api/operator-policies
            GET /api/vhost-limits
            GET /api/user-limits
            GET /api/extensions
            GET /api/federation-links
            GET /api/shovels
            GET /api/federation-links/state/down
            GET /api/deprecated-features
            GET /api/deprecated-features/used
            GET /api/auth
            GET /api/version
            GET /api/queues/detailed
            GET /api/parameters/{component}
            GET /api/global-parameters/{parameter}
            GET /api/healthchecks/node
            GET /api/health/checks/alarms
            GET /api/health/checks/is-in-service
            GET /api/health/checks/ready-to-serve-clients
            GET /api/health/checks/below-node-connection-limit
            GET /api/health/checks/reached-target-cluster-size
            GET /api/health/checks/metadata-store/initialized
            GET /api/health/checks/metadata-store/initialized/with-data
            GET /api/health/checks/quorum-queues-without-elected-leaders/all-vhosts
            GET /api/health/checks/quorum-queues-without-elected-leaders/all-vhosts/pattern/{pattern}
            GET /api/health/checks/quorum-queues-without-elected-leaders/vhost/{vhost}
            GET /api/health/checks/quorum-queues-without-elected-leaders/vhost/{vhost}/pattern/{pattern}
            GET /api/health/checks/port-listener/{port}
            GET /api/health/checks/protocol-listener/{protocols}
            GET /api/health/checks/local-alarms
            GET /api/health/checks/virtual-hosts
            GET /api/health/checks/node-is-quorum-critical
            GET /api/health/checks/node-is-mirror-sync-critical
            GET /api/health/checks/certificate-expiration/{count}/{unit}
            """),
        ($"{Members} {Watchers}", """
            GET /topic
            GET /v1/queues
            GET /v1/queues/{queue}
            GET /v1/queues/{queue}/bindings
            GET /v1/queues/{queue}/consumers
            GET /v1/queues/{queue}/offsets
            GET /v1/queues/{queue}/offsets/{reader}
            GET /v1/map
            GET /v1/exchanges
            GET /v1/exchanges/{exchange}
            GET /v1/exchanges/{exchange}/bindings
            POST /v1/exchanges/{exchange}/route | {}
            GET /v1/bindings
            GET /v1/drops
            GET /v1/trace
            GET /v1/search
            GET /v1/queues/{queue}/history
            GET /v1/exchanges/{exchange}/history
            GET /v1/policies
            GET /v1/policies/{policy}
            GET /api/aliveness-test/{vhost}
            GET /api/shovels/{vhost}
            GET /api/federation-links/{vhost}
            GET /api/parameters/{component}/{vhost}
            GET /api/parameters/{component}/{vhost}/{parameter}
            GET /api/vhosts/{vhost}
            GET /api/vhost-limits/{vhost}
            GET /v1/vhosts/{vhost}/limits
            GET /api/queues/{vhost}
            GET /api/consumers/{vhost}
            GET /api/queues/{vhost}/{queue}
            GET /api/queues/{vhost}/{queue}/bindings
            GET /api/exchanges/{vhost}
            GET /api/exchanges/{vhost}/{exchange}
            GET /api/exchanges/{vhost}/{exchange}/bindings/source
            GET /api/exchanges/{vhost}/{exchange}/bindings/destination
            GET /api/bindings/{vhost}
            GET /api/bindings/{vhost}/e/{source}/{kind}/{target}
            GET /api/bindings/{vhost}/e/{source}/{kind}/{target}/{key}
            GET /api/policies/{vhost}
            GET /api/policies/{vhost}/{policy}
            GET /api/operator-policies/{vhost}
            GET /api/operator-policies/{vhost}/{policy}
            GET /api/definitions/{vhost}
            """),
        ($"{Admins} {Members}", """
            GET /v1/trash
            GET /v1/trash/{entry}
            GET /v1/trash/{entry}/messages
            POST /v1/trash/{entry}/restore
            DELETE /v1/trash/{entry}
            """),
        ($"configure all {Admins}", """
            PUT /topic | {"topic": "new"}
            PUT /v1/queues/{queue}
            PATCH /v1/queues/{queue} | {"maxMessages": 5}
            POST /v1/queues/{queue}/pause
            POST /v1/queues/{queue}/resume
            PUT /v1/queues/{queue}/muted/{state}
            DELETE /v1/queues/{queue}/muted/{state}
            PUT /v1/exchanges/{exchange}/muted/{state}
            DELETE /v1/exchanges/{exchange}/muted/{state}
            DELETE /v1/queues/{queue}
            DELETE /v1/queues/{queue}/overrides
            PUT /v1/exchanges/{exchange} | {"type": "direct"}
            DELETE /v1/exchanges/{exchange}
            PUT /api/queues/{vhost}/{queue} | {"durable": true}
            DELETE /api/queues/{vhost}/{queue}
            PUT /api/exchanges/{vhost}/{exchange} | {"type": "direct"}
            DELETE /api/exchanges/{vhost}/{exchange}
            """),
        ($"write all {Admins}", """
            PUT /message | {"topic": "jobs", "message": "m"}
            POST /v1/queues/{queue}/messages | {"body": "m"}
            POST /v1/exchanges/{exchange}/messages | {"body": "m", "routingKey": "k"}
            POST /v1/transactions | {"publish": [{"queue": "jobs", "body": "m"}]}
            POST /api/exchanges/{vhost}/{exchange}/publish | {"payload": "m", "routing_key": "k"}
            """),
        ($"read all {Admins}", """
            GET /message/{topic}
            GET /v1/queues/{queue}/messages
            POST /v1/queues/{queue}/receive
            POST /v1/queues/{queue}/read
            PUT /v1/queues/{queue}/offsets/{reader} | {"offset": 0}
            DELETE /v1/queues/{queue}/offsets/{reader}
            POST /v1/queues/{queue}/settle | {"outcome": "accept", "receipts": ["{receipt}"]}
            POST /v1/queues/{queue}/purge
            POST /v1/queues/{queue}/redrive
            GET /v1/queues/{queue}/messages/{handle}
            DELETE /v1/queues/{queue}/messages/{handle}
            POST /v1/queues/{queue}/messages/{handle}/redrive
            GET /v1/exchanges/{exchange}/tail
            GET /v1/exchanges/{exchange}/messages
            GET /v1/exchanges/{exchange}/messages/{handle}
            POST /api/queues/{vhost}/{queue}/get | {"count": 1}
            DELETE /api/queues/{vhost}/{queue}/contents
            """),
        ($"all {Admins}", """
            POST /v1/queues/{queue}/messages/{handle}/move | {"queue": "jobs"}
            DELETE /v1/exchanges/{exchange}/messages/{handle}
            POST /v1/exchanges/{exchange}/messages/{handle}/send
            POST /v1/exchanges/{exchange}/bindings | {"queue": "jobs", "routingKey": "new"}
            DELETE /v1/bindings/{binding}
            POST /api/bindings/{vhost}/e/{source}/{kind}/{target} | {"routing_key": "new"}
            DELETE /api/bindings/{vhost}/e/{source}/{kind}/{target}/{key}
            """),
        (Watchers, """
            GET /metrics
            GET /v1/node
            GET /v1/cluster
            GET /v1/connections
            GET /api/nodes
            GET /api/nodes/{node}
            GET /api/nodes/{node}/memory
            GET /api/connections
            GET /api/connections/{connection}
            GET /api/connections/{connection}/channels
            GET /api/connections/{connection}/sessions
            GET /api/vhosts/{vhost}/connections
            GET /api/user-limits/{user}
            GET /v1/users/{user}/limits
            GET /api/channels
            GET /api/channels/{channel}
            GET /api/vhosts/{vhost}/channels
            GET /metrics/per-object
            GET /metrics/detailed
            """),
        ($"operator {Admins}", """
            PATCH /v1/cluster/limits | {"maxQueues": 77}
            PUT /v1/cluster/leader | {}
            PUT /v1/policies/{policy} | {"pattern": "^new", "settings": {"maxMessages": 5}}
            DELETE /v1/policies/{policy}
            PUT /api/policies/{vhost}/{policy} | {"pattern": "^new", "definition": {"max-length": 5}}
            PUT /api/previews/policies/{vhost}/{policy} | {"pattern": "^new", "definition": {"max-length": 5}}
            DELETE /api/policies/{vhost}/{policy}
            DELETE /api/previews/policies/{vhost}/{policy}
            PUT /api/parameters/{component}/{vhost}/{parameter}
            DELETE /api/parameters/{component}/{vhost}/{parameter}
            PUT /api/global-parameters/{parameter}
            DELETE /api/global-parameters/{parameter}
            DELETE /v1/connections/{connection}
            DELETE /v1/connections/{connection}/channels/{channel}
            DELETE /api/connections/{connection}
            """),
        (Admins, """
            PUT /v1/cluster/members/{node} | {"peer": "127.0.0.1:7002", "client": "127.0.0.1:8082"}
            PATCH /v1/cluster/members/{node} | {"peer": "127.0.0.1:7002", "client": "127.0.0.1:8082"}
            POST /v1/cluster/members/{node}/promote | {}
            DELETE /v1/cluster/members/{node}
            POST /v1/cluster/compaction
            GET /v1/backup
            DELETE /v1/trash
            GET /v1/retained
            GET /v1/migration/{queue}/export
            POST /v1/migration/{queue}/import | {"messages": [{"data": "AAGM1AMAAAAAAAAABQABcQBt"}]}
            POST /v1/migration/{queue}/remove | {"handles": ["3.0.17"]}
            POST /v1/migration/{queue}/lease | {"maxMessages": 1, "maxBodyBytes": 1, "leaseMs": 1}
            POST /v1/migration/{queue}/renew | {"handles": ["3.0.17"], "leaseMs": 0}
            GET /v1/migration/{queue}/session
            POST /v1/migration/{queue}/import-session | {"step": "begin", "bookmark": "b", "data": "{session}"}
            POST /v1/migration/{queue}/remove-session | {"version": "{version}", "handles": []}
            PUT /api/cluster-name | {"name": "other"}
            PUT /api/feature-flags/{flag}/enable
            PUT /v1/vhosts/{vhost}
            DELETE /v1/vhosts/{vhost}
            GET /v1/users
            GET /v1/users/{user}
            PUT /v1/users/{user} | {}
            PATCH /v1/users/{user} | {"role": "admin"}
            DELETE /v1/users/{user}
            PUT /v1/users/{user}/permissions/{vhost} | {"read": "a"}
            DELETE /v1/users/{user}/permissions/{vhost}
            GET /v1/tokens
            POST /v1/tokens | {"user": "admin"}
            DELETE /v1/tokens/{id}
            PATCH /v1/vhosts/{vhost}/limits | {"maxQueues": 5}
            PATCH /v1/users/{user}/limits | {"maxChannels": 5}
            PUT /api/vhost-limits/{vhost}/{limit} | {"value": 5}
            DELETE /api/vhost-limits/{vhost}/{limit}
            PUT /api/user-limits/{user}/{limit} | {"value": 5}
            DELETE /api/user-limits/{user}/{limit}
            PUT /api/vhosts/{vhost}
            DELETE /api/vhosts/{vhost}
            POST /api/vhosts/{vhost}/deletion/protection
            DELETE /api/vhosts/{vhost}/deletion/protection
            PUT /api/operator-policies/{vhost}/{policy} | {"pattern": "^new", "definition": {"max-length": 5}}
            PUT /api/previews/operator-policies/{vhost}/{policy} | {"pattern": "^new", "definition": {"max-length": 5}}
            DELETE /api/operator-policies/{vhost}/{policy}
            DELETE /api/previews/operator-policies/{vhost}/{policy}
            GET /api/definitions
            POST /api/definitions | {}
            POST /api/definitions/{vhost} | {}
            GET /api/users
            GET /api/users/{user}
            PUT /api/users/{user} | {"tags": "administrator"}
            DELETE /api/users/{user}
            GET /api/users/{user}/permissions
            GET /api/permissions
            GET /api/vhosts/{vhost}/permissions
            GET /api/permissions/{vhost}/{user}
            PUT /api/permissions/{vhost}/{user} | {"configure": "", "write": "", "read": "a"}
            DELETE /api/permissions/{vhost}/{user}
            GET /api/users/without-permissions
            POST /api/users/bulk-delete | {"users": ["somebody"]}
            GET /api/topic-permissions
            GET /api/users/{user}/topic-permissions
            GET /api/vhosts/{vhost}/topic-permissions
            GET /api/topic-permissions/{vhost}/{user}
            PUT /api/topic-permissions/{vhost}/{user} | {"exchange": "events", "write": "", "read": "a"}
            PUT /api/previews/topic-permissions/{vhost}/{user} | {"exchange": "events", "write": "", "read": "a"}
            DELETE /api/topic-permissions/{vhost}/{user}
            GET /api/topic-permissions/{vhost}/{user}/{exchange}
            PUT /api/topic-permissions/{vhost}/{user}/{exchange} | {"write": "", "read": "a"}
            DELETE /api/topic-permissions/{vhost}/{user}/{exchange}
            DELETE /api/previews/topic-permissions/{vhost}/{user}/{exchange}
            """),
    ];

    /// <summary>For each route: who may use it, and a body or null.</summary>
    public static Dictionary<string, (string[] Permitted, string? Body)> Routes { get; } = Groups
        .SelectMany(group => group.Routes.Split('\n').Select(line => (Parts: line.Split(" | "), group.Permitted)))
        .ToDictionary(line => line.Parts[0], line => (line.Permitted.Split(' '), line.Parts.ElementAtOrDefault(1)));
}
