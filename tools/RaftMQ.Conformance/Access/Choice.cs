namespace RaftMQ.Conformance.Access;

/// <summary>One decision of an operator, in the two forms that RabbitMQ reads.</summary>
/// <param name="Lines">For <c>rabbitmq.conf</c>, separated by semicolons; null if there is no such form.</param>
/// <param name="Terms">
/// For <c>advanced.config</c> and for arguments of Erlang: <c>application key value</c>, separated by semicolons. A value has no
/// space, because the shell splits the arguments.
/// </param>
/// <param name="Plugin">A plugin that the choice needs.</param>
internal sealed record Choice(string? Lines, string? Terms = null, string? Plugin = null)
{
    private const string Http = "rabbitmq_auth_backend_http";
    private const string Ssl = "rabbitmq_auth_mechanism_ssl";

    public static readonly Choice[] LoopbackUsers =
    [
        new("loopback_users = none", "rabbit loopback_users []"),
        new("loopback_users.guest = false", "rabbit loopback_users []"),
        new("loopback_users.guest = true", """rabbit loopback_users [<<"guest">>]"""),
        new("loopback_users.guest = true", """rabbit loopback_users [<<"guest">>]"""),
        new("loopback_users.shop = true", """rabbit loopback_users [<<"shop">>]"""),
        new("loopback_users.shop = false"),
        new("loopback_users.app = true; loopback_users.guest = false", """rabbit loopback_users [<<"app">>]"""),
        new("loopback_users.guest = true; loopback_users.shop = true", """rabbit loopback_users [<<"guest">>,<<"shop">>]"""),
        new("loopback_users.guest = false; loopback_users.guest = true"),
        new("loopback_users = none; loopback_users.guest = true"),
        new("loopback_users.Guest = false", """rabbit loopback_users ["guest"]"""),
        new("# loopback_users.guest = false", "rabbit loopback_user []"),
    ];

    public static readonly Choice[] Listeners =
    [
        new("listeners.tcp.default = 127.0.0.1:5672", """rabbit tcp_listeners [{"127.0.0.1",5672}]"""),
        new("listeners.tcp.local = 127.0.0.1:5672; listeners.tcp.local_v6 = ::1:5672"),
        new("listeners.tcp.default = 5672", "rabbit tcp_listeners [5672]"),
        new("listeners.tcp.1 = 5673", "rabbit tcp_listeners [5673]"),
        new("listeners.tcp.1 = 0.0.0.0:5673", """rabbit tcp_listeners [{"0.0.0.0",5673}]"""),
        new($"listeners.tcp.default = {Container.Address}:5672"),
        new("listeners.tcp.1 = 127.0.0.1:5672; listeners.tcp.2 = 5673", """rabbit tcp_listeners [{"127.0.0.1",5672},5673]"""),
        new("listeners.tcp = none", "rabbit tcp_listeners []"),
        new("listeners.tcp.default = 5672; tcp_listen_options.backlog = 128", "rabbit tcp_listen_options [{ip,{127,0,0,1}}]"),
    ];

    public static readonly Choice[] Management =
    [
        new("management.tcp.ip = 127.0.0.1", """rabbitmq_management tcp_config [{ip,"127.0.0.1"}]"""),
        new(
            "management.tcp.ip = 127.0.0.1; management.tcp.port = 15672",
            """rabbitmq_management tcp_config [{ip,"127.0.0.1"},{port,15672}]"""),
        new("management.tcp.port = 15673", "rabbitmq_management tcp_config [{port,15673}]"),
        new("management.tcp.ip = 0.0.0.0; management.tcp.port = 15672"),
        new(
            "management.listener.ip = 127.0.0.1; management.listener.port = 15672",
            """rabbitmq_management listener [{port,15672},{ip,"127.0.0.1"}]"""),
        new("management.listener.port = 15673", "rabbitmq_management listener [{port,15673}]"),
        new("management.disable_basic_auth = true", "rabbitmq_management disable_basic_auth true"),
    ];

    public static readonly Choice[] Prometheus =
    [
        new("prometheus.authentication.enabled = true", "rabbitmq_prometheus authentication [{enabled,true}]"),
        new("prometheus.authentication.enabled = false", "rabbitmq_prometheus authentication [{enabled,false}]"),
        new("prometheus.tcp.ip = 127.0.0.1", """rabbitmq_prometheus tcp_config [{ip,"127.0.0.1"},{port,15692}]"""),
        new("prometheus.tcp.port = 15693", "rabbitmq_prometheus tcp_config [{port,15693}]"),
        new("prometheus.tcp.listener = none", "rabbitmq_prometheus tcp_config []"),
    ];

    /// <summary>No server answers the HTTP backend, because the container has no network. So it refuses everybody.</summary>
    public static readonly Choice[] Backends =
    [
        new("auth_backends.1 = internal", "rabbit auth_backends [rabbit_auth_backend_internal]"),
        new("auth_backends.1 = rabbit_auth_backend_internal"),
        new("auth_backends.1.authn = internal; auth_backends.1.authz = internal"),
        new("auth_backends.1 = http", "rabbit auth_backends [rabbit_auth_backend_http]", Http),
        new(
            "auth_backends.1.authn = http; auth_backends.1.authz = internal",
            "rabbit auth_backends [{rabbit_auth_backend_http,rabbit_auth_backend_internal}]", Http),
        new(null, "rabbit auth_backends [{rabbit_auth_backend_http,rabbit_auth_backend_internal}]", Http),
        new(
            "auth_backends.1.authn = internal; auth_backends.1.authz = http",
            "rabbit auth_backends [{rabbit_auth_backend_internal,rabbit_auth_backend_http}]", Http),
        new("auth_backends.1 = rabbit_auth_backend_internal_loopback", Plugin: "rabbitmq_auth_backend_internal_loopback"),
        new(null, "rabbit auth_backends []"),
    ];

    public static readonly Choice[] Mechanisms =
    [
        new("auth_mechanisms.1 = PLAIN", "rabbit auth_mechanisms ['PLAIN']"),
        new("auth_mechanisms.1 = PLAIN; auth_mechanisms.2 = AMQPLAIN", "rabbit auth_mechanisms ['PLAIN','AMQPLAIN']"),
        new("auth_mechanisms.1 = PLAIN; auth_mechanisms.2 = ANONYMOUS", "rabbit auth_mechanisms ['PLAIN','ANONYMOUS']"),
        new("auth_mechanisms.1 = PLAIN; auth_mechanisms.2 = EXTERNAL", "rabbit auth_mechanisms ['PLAIN','EXTERNAL']", Ssl),
        new("auth_mechanisms.1 = EXTERNAL; auth_mechanisms.2 = PLAIN"),
        new("auth_mechanisms.1 = AMQPLAIN", "rabbit auth_mechanisms ['AMQPLAIN']"),
        new("auth_mechanisms.1 = EXTERNAL", "rabbit auth_mechanisms ['EXTERNAL']", Ssl),
    ];

    public static readonly Choice[] AnonymousLogins =
    [
        new("anonymous_login_user = none", "rabbit anonymous_login_user none"),
        new(
            "anonymous_login_user = shop; anonymous_login_pass = shop-secret",
            """rabbit anonymous_login_user <<"shop">>; rabbit anonymous_login_pass <<"shop-secret">>"""),
        new("anonymous_login_user = app; anonymous_login_pass = app-secret"),
        new("anonymous_login_user = guest; anonymous_login_pass = guest"),
        new("anonymous_login_user = shop", """rabbit anonymous_login_user <<"shop">>"""),
        new("anonymous_login_pass = none", "rabbit anonymous_login_pass none"),
    ];

    public static readonly Choice[] AnonymousDevices =
    [
        new("mqtt.allow_anonymous = true", "rabbitmq_mqtt allow_anonymous true"),
        new("mqtt.allow_anonymous = true", "rabbitmq_mqtt allow_anonymous true"),
        new("mqtt.allow_anonymous = false", "rabbitmq_mqtt allow_anonymous false"),
    ];

    public static readonly Choice[] Mqtt =
    [
        new("mqtt.listeners.tcp.default = 127.0.0.1:1883", """rabbitmq_mqtt tcp_listeners [{"127.0.0.1",1883}]"""),
        new("mqtt.listeners.tcp.1 = 1884", "rabbitmq_mqtt tcp_listeners [1884]"),
        new("mqtt.listeners.tcp = none", "rabbitmq_mqtt tcp_listeners []"),
        new("mqtt.vhost = shop", """rabbitmq_mqtt vhost <<"shop">>"""),
        new("web_mqtt.tcp.ip = 127.0.0.1", """rabbitmq_web_mqtt tcp_config [{ip,"127.0.0.1"},{port,15675}]"""),
        new("web_mqtt.tcp.port = 15677", "rabbitmq_web_mqtt tcp_config [{port,15677}]"),
        new("web_mqtt.tcp.listener = none", "rabbitmq_web_mqtt tcp_config []"),
    ];

    public static readonly Choice[] FirstUsers =
    [
        new(
            "default_user = shop; default_pass = shop-secret",
            """rabbit default_user <<"shop">>; rabbit default_pass <<"shop-secret">>"""),
        new("default_user = shop; default_pass = shop-secret; default_vhost = shop"),
        new("default_user = shop; default_pass = other-secret"),
        new("default_user = guest; default_pass = guest"),
        new("default_user = shop", """rabbit default_user <<"shop">>"""),
        new("default_pass = shop-secret", """rabbit default_pass <<"shop-secret">>"""),
        new("default_vhost = shop", """rabbit default_vhost <<"shop">>"""),
    ];

    public static readonly Choice[] FirstRights =
    [
        new("default_user_tags.administrator = false", "rabbit default_user_tags []"),
        new("default_user_tags.management = true", "rabbit default_user_tags [management]"),
        new("default_user_tags.administrator = true; default_user_tags.monitoring = true"),
        new(
            "default_permissions.configure = ^$; default_permissions.read = .*; default_permissions.write = .*",
            """rabbit default_permissions [<<"^$">>,<<".*">>,<<".*">>]"""),
    ];

    public static readonly Choice[] Definitions =
    [
        new("load_definitions = /etc/rabbitmq/definitions.json", "rabbit load_definitions \"/etc/rabbitmq/definitions.json\""),
        new("load_definitions = /etc/rabbitmq/definitions.json"),
        new(
            "management.load_definitions = /etc/rabbitmq/definitions.json",
            "rabbitmq_management load_definitions \"/etc/rabbitmq/definitions.json\""),
        new("definitions.import_backend = local_filesystem; definitions.local.path = /etc/rabbitmq/definitions.json"),
        new("definitions.import_backend = local_filesystem; definitions.local.path = /etc/rabbitmq/definitions.json"),
        new("definitions.local.path = /etc/rabbitmq/definitions.json"),
        new("# load_definitions = /etc/rabbitmq/definitions.json"),
    ];

    public static readonly Choice[] ClientCertificates =
    [
        new("ssl_options.verify = verify_peer"),
        new("ssl_options.verify = verify_peer; ssl_options.fail_if_no_peer_cert = true"),
        new("ssl_options.verify = verify_peer; ssl_options.fail_if_no_peer_cert = false"),
        new("ssl_options.verify = verify_peer; ssl_options.fail_if_no_peer_cert = false; ssl_cert_login_from = common_name"),
        new("ssl_options.verify = verify_none; ssl_options.fail_if_no_peer_cert = false; ssl_cert_login_from = common_name"),
        new("management.ssl.verify = verify_peer"),
        new("# ssl_options.verify = verify_peer"),
    ];

    /// <summary>RabbitMQ refuses most of these.</summary>
    public static readonly Choice[] Slips =
    [
        new("loopback_user.guest = true"), new("loopback_users = guest"), new("loopback_users.guest = True"),
        new("loopback_users.guest ="), new("loopback_users.guest: true"), new("default_password = shop-secret"),
        new("default_pass ="), new("default_pass = $(BROKER_PASSWORD)"), new("listener.tcp.default = 127.0.0.1:5672"),
        new("listeners.tcp = 127.0.0.1:5672"), new("management.ip = 127.0.0.1"), new("mqtt.allow_anonymous = no"),
        new("mqtt.default_user = shop; mqtt.default_pass = shop-secret"), new("prometheus.authentication = true"),
        new("load_definitions = /etc/rabbitmq/missing.json"), new("log.consol.level = info"),
    ];
}
