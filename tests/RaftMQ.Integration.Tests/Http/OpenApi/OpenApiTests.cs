using System.Text.Json;
using RaftMQ.Broker.Messages;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Queues;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Testing.Http;
using ClusterLimits = RaftMQ.Broker.Cluster.ClusterLimits;

namespace RaftMQ.Integration.Tests.Http.OpenApi;

/// <summary><c>/v1/openapi.json</c> describes exactly what a node does.</summary>
public sealed class OpenApiTests : IAsyncLifetime
{
    private Service _service = null!;
    private JsonElement _document;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        _document = (await _service.Get("/v1/openapi.json")).Json;
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public void It_has_every_request_and_no_other() =>
        Operations().Select(operation => $"{operation.Method} {operation.Path}")
            .ShouldBe(Routes.All.Select(route => $"{route.Method} {route.Path}"), ignoreOrder: true);

    [Fact]
    public void Each_operation_has_its_own_id() =>
        Operations().Select(each => each.Item3.GetProperty("operationId").GetString()).ShouldBeUnique();

    [Fact]
    public void Each_operation_has_a_summary_described_parameters_and_an_error_response()
    {
        foreach ((string method, string path, JsonElement operation) in Operations())
        {
            operation.TryGetProperty("summary", out _).ShouldBeTrue($"{method} {path}");
            operation.GetProperty("responses").TryGetProperty("default", out _).ShouldBeTrue($"{method} {path}");
            if (operation.TryGetProperty("parameters", out JsonElement parameters))
            {
                parameters.EnumerateArray().Where(parameter => !parameter.TryGetProperty("description", out _)).Select(Name)
                    .ShouldBeEmpty($"{method} {path}");
            }
        }
    }

    [Fact]
    public void The_bounds_of_the_records_are_those_of_the_engine()
    {
        FieldBounds.MaxDelayMs.ShouldBe(EngineLimits.MaxDelayMs);
        FieldBounds.MaxListLength.ShouldBe(MessageSession.MaxTransactionParts);
    }

    [Fact]
    public void It_has_version_3_1_and_all_its_references_lead_somewhere()
    {
        _document.GetProperty("openapi").GetString().ShouldStartWith("3.1.");
        _document.GetProperty("info").GetProperty("version").GetString().ShouldBe("0.4.0");
        string[] references = [.. References(_document).Distinct()];
        references.ShouldNotBeEmpty();
        foreach (string reference in references)
        {
            Resolve(reference).ValueKind.ShouldBe(JsonValueKind.Object, reference);
        }
    }

    /// <summary>A node refuses an unknown field with a list of all fields.</summary>
    [Fact]
    public async Task It_has_every_field_and_parameter_of_a_request()
    {
        string[] groups = ["/v1/queues", "/v1/exchanges", "/v1/bindings", "/v1/policies", "/v1/transactions"];
        int compared = 0;
        foreach ((string method, string path, JsonElement operation) in Operations()
            .Where(each => groups.Any(prefix => each.Path.StartsWith(prefix, StringComparison.Ordinal))))
        {
            string target = string.Join('/', path.Split('/').Select(part => part.StartsWith('{') ? "1" : part));
            JsonElement[] parameters =
                [.. Parameters(operation), .. Parameters(_document.GetProperty("paths").GetProperty(path))];
            ShouldName(
                await SendAsync(method, target + "?noSuchParameter=1", null),
                parameters.Where(parameter => !IsOfRawBody(parameter)));
            if (parameters.Any(IsOfRawBody))
            {
                ShouldName(await SendAsync(method, target + "?raw=true&noSuchParameter=1", null), parameters);
            }

            if (operation.TryGetProperty("requestBody", out JsonElement body))
            {
                Reply fields = await SendAsync(method, target, """{"noSuchField":1}""");
                FieldsOf(fields).ShouldBe(FieldsOf(body), ignoreOrder: true, $"{method} {path}");
                compared++;
            }
        }

        compared.ShouldBe(14);
    }

    [Fact]
    public void It_has_every_limit_of_a_virtual_host_and_of_a_user()
    {
        IEnumerable<string> FieldsOf(string schema) =>
            Resolve($"#/components/schemas/{schema}").GetProperty("properties").EnumerateObject().Select(field => field.Name);

        FieldsOf("VirtualHostLimitChanges").ShouldBe(ResourceRow.OfVirtualHost.Select(row => row.LimitName), ignoreOrder: true);
        FieldsOf("UserLimitChanges").ShouldBe(ResourceRow.OfUser.Select(row => row.LimitName), ignoreOrder: true);
    }

    [Theory]
    [InlineData("/v1/queues/{queue}")]
    [InlineData("/v1/queues")]
    [InlineData("/v1/queues/{queue}/messages")]
    [InlineData("/v1/vhosts")]
    [InlineData("/v1/exchanges")]
    [InlineData("/v1/whoami")]
    [InlineData("/topic")]
    [InlineData("/v1/vhosts/{vhost}/limits")]
    [InlineData("/v1/node")]
    [InlineData("/v1/overview")]
    [InlineData("/v1/connections")]
    [InlineData("/v1/queues/{queue}/consumers")]
    [InlineData("/v1/cluster")]
    [InlineData("/v1/cluster/limits")]
    public async Task It_has_every_field_of_a_response(string path)
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Post("/v1/queues/jobs/messages", """{"body":"m","contentType":"a/b","headers":{"a":1}}""");
        JsonElement schema = Resolve(_document.GetProperty("paths").GetProperty(path).GetProperty("get").GetProperty("responses")
            .GetProperty("200").GetProperty("content").GetProperty("application/json").GetProperty("schema"));

        Reply response = await _service.Get(
            path.Replace("{queue}", "jobs", StringComparison.Ordinal).Replace("{vhost}", "%2F", StringComparison.Ordinal));

        response.Status.ShouldBe(200);
        schema.TryGetProperty("properties", out _).ShouldBeTrue();
        ShouldMatch(response.Json, schema, path);
    }

    [Fact]
    public async Task It_has_every_field_of_a_received_message()
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue":"jobs"}""");
        await _service.Post(
            "/v1/exchanges/amq.fanout/messages",
            """{"body":"m","contentType":"a/b","headers":{},"messageId":"1","correlationId":"2","replyTo":"3","type":"4"}""");

        JsonElement received = (await _service.Post("/v1/queues/jobs/receive")).Json;

        received.GetProperty("messages").GetArrayLength().ShouldBe(1);
        ShouldMatch(received, Resolve("#/components/schemas/ReceiveResponse"), "receive");
    }

    [Fact]
    public async Task It_has_every_field_of_each_event()
    {
        await _service.Put("/v1/queues/jobs");
        JsonElement schemas = Resolve(_document.GetProperty("paths").GetProperty("/v1/events").GetProperty("get")
            .GetProperty("responses").GetProperty("200").GetProperty("content").GetProperty("text/event-stream")
            .GetProperty("schema")).GetProperty("properties");
        using EventReader events = await _service.Listen("?history=true&queue=jobs");

        foreach (string name in (string[])["history", "overview", "queue"])
        {
            ShouldMatch(await events.NextAsync(name), schemas.GetProperty(name), name);
        }

        _service.Connections.BeginDraining();
        ShouldMatch(await events.NextAsync("end"), schemas.GetProperty("end"), "end");
    }

    [Fact]
    public void It_has_the_reasons_and_the_settings_with_their_ranges_and_defaults()
    {
        JsonElement schemas = _document.GetProperty("components").GetProperty("schemas");
        schemas.GetProperty("ProblemResponse").GetProperty("properties").GetProperty("code").GetProperty("enum").EnumerateArray()
            .Select(code => code.GetString()).ShouldBe(Reason.All.Select(reason => reason.Token));
        JsonElement settings = schemas.GetProperty("QueueSettingValues").GetProperty("properties");
        settings.EnumerateObject().Select(setting => setting.Name).ShouldBe(["type", "stream", .. SettingValues.Names]);
        foreach (QueueSetting setting in SettingTable.Rows.Where(row => row is { Words.IsEmpty: true, Range.Max: > 1 })
            .Select(row => row.Setting))
        {
            ShouldHaveRange(settings.GetProperty(SettingText.NameOf(setting)), QueueSettings.RangeOf(setting));
            settings.GetProperty(SettingText.NameOf(setting)).GetProperty("default").GetRawText()
                .ShouldBe(SettingText.ValueOf(setting, QueueSettings.Default[setting] ?? -1));
        }

        foreach (EngineLimit limit in ClusterLimits.All)
        {
            ShouldHaveRange(
                schemas.GetProperty("ClusterLimitValues").GetProperty("properties").GetProperty(ClusterLimits.NameOf(limit)),
                ClusterLimits.RangeOf(limit));
        }
    }

    private static void ShouldName(Reply refusal, IEnumerable<JsonElement> parameters)
    {
        string names = string.Join(", ", parameters.Select(Name));
        refusal.Detail.ShouldEndWith(
            names.Length == 0 ? "This request takes no parameters." : $"The parameters are {names}.", Case.Sensitive);
    }

    private static void ShouldHaveRange(JsonElement schema, ValueRange range) =>
        (schema.GetProperty("minimum").GetInt64(), schema.GetProperty("maximum").GetInt64()).ShouldBe((range.Min, range.Max));

    /// <summary>Requires that each field of a value is described, and each required field is there.</summary>
    private void ShouldMatch(JsonElement value, JsonElement schema, string place)
    {
        schema = Resolve(schema);
        if (value.ValueKind == JsonValueKind.Array && schema.TryGetProperty("items", out JsonElement items))
        {
            value.EnumerateArray().ToList().ForEach(item => ShouldMatch(item, items, place + "[]"));
        }
        else if (value.ValueKind == JsonValueKind.Object && schema.TryGetProperty("properties", out JsonElement properties))
        {
            foreach (JsonProperty field in value.EnumerateObject())
            {
                properties.TryGetProperty(field.Name, out JsonElement described).ShouldBeTrue($"{place}.{field.Name}");
                ShouldMatch(field.Value, described, $"{place}.{field.Name}");
            }

            if (schema.TryGetProperty("required", out JsonElement required))
            {
                required.EnumerateArray().Select(name => name.GetString()!)
                    .Except(value.EnumerateObject().Select(field => field.Name)).ShouldBeEmpty(place);
            }
        }
    }

    private IEnumerable<(string Method, string Path, JsonElement Operation)> Operations() =>
        from path in _document.GetProperty("paths").EnumerateObject()
        from operation in path.Value.EnumerateObject()
        where operation.Name != "parameters"
        select (operation.Name.ToUpperInvariant(), path.Name, operation.Value);

    private IEnumerable<JsonElement> Parameters(JsonElement operation) =>
        operation.TryGetProperty("parameters", out JsonElement parameters)
            ? parameters.EnumerateArray().Select(Resolve).Where(parameter =>
                parameter.GetProperty("in").GetString() == "query") : [];

    private static bool IsOfRawBody(JsonElement parameter) =>
        parameter.GetProperty("description").GetString() == "Of a raw body.";

    private static string Name(JsonElement parameter) => parameter.GetProperty("name").GetString()!;

    /// <summary>The fields that the text of a refusal names.</summary>
    private static string[] FieldsOf(Reply reply) => reply.Detail.Split("The fields are ")[1].TrimEnd('.').Split(", ");

    private string[] FieldsOf(JsonElement body)
    {
        JsonElement schema = Resolve(body.GetProperty("content").GetProperty("application/json").GetProperty("schema"));
        return [.. schema.GetProperty("properties").EnumerateObject().Select(field => field.Name)];
    }

    private Task<Reply> SendAsync(string method, string target, string? json) =>
        _service.Send(new HttpMethod(method), target, json, cancellation: TestContext.Current.CancellationToken);

    /// <summary>Resolves a reference, also a nullable reference.</summary>
    private JsonElement Resolve(JsonElement element) =>
        element.TryGetProperty("$ref", out JsonElement reference) ? Resolve(reference.GetString()!)
        : element.TryGetProperty("oneOf", out JsonElement choices)
            ? Resolve(choices.EnumerateArray().Single(choice => choice.TryGetProperty("$ref", out _)))
        : element;

    private JsonElement Resolve(string reference) =>
        reference.Split('/').Skip(1).Aggregate(_document, (element, name) => element.GetProperty(name));

    private static IEnumerable<string> References(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(field =>
            field.Name == "$ref" ? [field.Value.GetString()!] : References(field.Value)),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(References),
        _ => [],
    };
}
