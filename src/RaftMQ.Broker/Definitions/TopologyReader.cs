using System.Buffers.Text;
using System.Text.Json.Nodes;
using RaftMQ.Broker.Exchanges;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>
/// Plans the queues, exchanges and bindings of a definitions file. As in RabbitMQ, a queue or an exchange that exists stays as it
/// is. A difference to the file is a warning. Only the overrides of an existing queue change.
/// </summary>
internal sealed class TopologyReader
{
    private const string Queue = "queue";
    private const string Exchange = "exchange";
    private const string Reserved = "amq.";

    /// <summary>The prefix of RabbitMQ's exchanges for traces, logs and events.</summary>
    private const string OfRabbitMq = "amq.rabbitmq.";

    private static readonly string[] QueueFields =
    [
        "name", "durable", "auto_delete", "arguments", "type", DefinitionJson.Presets, DefinitionJson.Overrides,
        DefinitionJson.DeepArguments,
    ];

    private static readonly string[] ExchangeFields =
        ["name", "type", "durable", "auto_delete", "internal", "arguments", DefinitionJson.DeepArguments];

    private static readonly string[] BindingFields =
    [
        "source", "destination", "destination_type", "routing_key", "arguments", "properties_key", DefinitionJson.DeepArguments,
    ];

    private static readonly string[] KnownExchangeArguments = [ExchangeArguments.Alternate, "x-delayed-type"];

    private readonly ImportPlan _plan;

    /// <summary>The queues of the cluster and the valid queues of the file.</summary>
    private readonly Dictionary<ImportItem, QueueDeclaration> _queues = [];

    /// <summary>The overrides of the queues of the cluster.</summary>
    private readonly Dictionary<ImportItem, SettingChanges> _overrides = [];

    /// <summary>The exchanges of the cluster and the valid exchanges of the file, without the predefined exchanges.</summary>
    private readonly Dictionary<ImportItem, ExchangeSettings> _exchanges = [];

    private readonly Dictionary<string, ExchangeSettings> _predefined = [];
    private readonly HashSet<(string Host, Binding Binding, string Arguments)> _bindings = [];

    /// <summary>The queues and exchanges that the file names, valid or not.</summary>
    private readonly HashSet<ImportItem> _inFile = [];

    /// <summary>The queues and exchanges that cannot get bindings: unsupported ones, and exclusive queues.</summary>
    private readonly HashSet<ImportItem> _leftOut = [];

    public TopologyReader(ImportPlan plan)
    {
        _plan = plan;
        DefinitionSet cluster = plan.State.Definitions;
        var hosts = cluster.VirtualHosts.ToDictionary(host => host.Id, host => $"{host.Name}");
        foreach (QueueInfo queue in cluster.Queues.Where(queue => hosts.ContainsKey(queue.Name.VirtualHost)))
        {
            var item = new ImportItem(Queue, $"{queue.Name}", hosts[queue.Name.VirtualHost]);
            _queues[item] = queue.Declaration;
            _overrides[item] = queue.Layers.Overrides;
            _leftOut.UnionWith(queue.Owner == 0 ? [] : [item]);
        }

        foreach (ExchangeInfo exchange in cluster.Exchanges.Where(exchange => hosts.ContainsKey(exchange.VirtualHost)))
        {
            if (exchange.Name.Bytes.Span.StartsWith("amq."u8))
            {
                _predefined[$"{exchange.Name}"] = exchange.Settings;
            }
            else
            {
                _exchanges[new(Exchange, $"{exchange.Name}", hosts[exchange.VirtualHost])] = exchange.Settings;
            }
        }

        _bindings.UnionWith(cluster.Bindings.Where(binding => hosts.ContainsKey(binding.VirtualHost))
            .Select(binding => KeyOf(hosts[binding.VirtualHost], Binding.Of(binding))));
    }

    private ImportNotes Notes => _plan.Notes;

    public void Read()
    {
        _plan.ForEach("queues", Queue, QueueFields, ReadQueue, deletesItself: DeletesItself);
        _plan.ForEach("exchanges", Exchange, ExchangeFields, ReadExchange);
        _plan.ForEach(
            "bindings", "binding", BindingFields, ReadBinding,
            fields => $"{fields.Required("source")}' to '{fields.Required("destination")}");
    }

    /// <summary>
    /// Compares arguments as JSON, because a file does not have the AMQP types of its numbers. Sorts the arguments first,
    /// because <c>/v1</c> of release 0.1.0 stored them unsorted.
    /// </summary>
    private static (string, Binding, string) KeyOf(string host, Binding binding) => (
        host, binding with { VirtualHost = 0, Arguments = default },
        binding.Arguments.IsEmpty ? "" : TextOf(BindingArguments.Normalize(binding).Arguments));

    private static string TextOf(FieldTable arguments) => FieldJson.IsTooDeep(arguments)
        ? Convert.ToBase64String(arguments.Encoded.Span) : FieldJson.ToNode(arguments).ToJsonString();

    /// <summary>Takes <see cref="DefinitionJson.DeepArguments"/>, unless somebody has edited the readable arguments.</summary>
    private static FieldTable ArgumentsOf(ManagementFields fields)
    {
        FieldTable readable = fields.Table("arguments");
        if (fields.Utf8(DefinitionJson.DeepArguments) is not { } text)
        {
            return readable;
        }

        bool isBase64 = Base64.DecodeFromUtf8InPlace(text, out int length) == OperationStatus.Done;
        var deep = new FieldTable(text.AsMemory(0, length));
        bool matches = isBase64 && deep.InvalidTail.IsEmpty
            && JsonNode.DeepEquals(DefinitionJson.Importable(FieldJson.ToNode(deep)), FieldJson.ToNode(readable));
        return matches ? deep : throw ImportPlan.Invalid(
            $"{DefinitionJson.DeepArguments} does not match the arguments", "remove that field if you have changed them");
    }

    private static bool AreEqual(FieldTable one, FieldTable other) =>
        JsonNode.DeepEquals(FieldJson.ToNode(one), FieldJson.ToNode(other));

    private void ReadQueue(ImportItem item, ManagementFields fields)
    {
        bool isFirst = _inFile.Add(item);
        PlannedHost host = _plan.HostOf(item);
        ImportPlan.RequireName(item);
        if (ReadDeclaration(item, host, fields) is not { } declaration)
        {
            _leftOut.Add(item);
            return;
        }

        if (isFirst)
        {
            Notes.Count(item);
        }

        bool isNew = _queues.TryAdd(item, declaration);
        var layers = new SettingLayers(_queues[item]) { Overrides = OverridesOf(fields) };
        if (layers.Overrides.Values.FirstOrDefault(each => !each.Row.IsOf(layers.Declaration.Type)).Row is { } row)
        {
            throw new ProblemException(Outcomes.IdleSetting(row, layers.Declaration.Type));
        }

        if (isNew)
        {
            _plan.Limits.Add(item, host, DefinitionSize.Of(QueueName.Of(item.Name), layers));
        }
        else
        {
            WarnOfDifference(
                item, isFirst, _leftOut.Contains(item) ? "it is exclusive" : DifferenceOf(_queues[item], declaration));
        }

        QueueSetting[] removed = RemovedOverrides(item, layers.Overrides);
        if (isNew || (isFirst && (!layers.Overrides.IsEmpty || removed.Length > 0) && !_leftOut.Contains(item)))
        {
            _plan.Add(new ImportStep(
                ImportStage.Queues, item,
                session => session.Queues.ImportAsync(QueueName.Of(item.Name, host.Id), layers, isNew, removed)));
        }
    }

    private static SettingChanges OverridesOf(ManagementFields fields) =>
        SettingValues.ToChanges(fields.NativeObject<QueueSettingValues>(DefinitionJson.Overrides) ?? []);

    /// <summary>
    /// Whether a queue of the file ends by its effective settings. The trash also knows an expiry whose policy is gone.
    /// </summary>
    private bool DeletesItself(ImportItem item, ManagementFields fields)
    {
        try
        {
            PlannedHost host = _plan.HostOf(item);
            var layers = new SettingLayers(DeclarationOf(item, host, fields, out _)) { Overrides = OverridesOf(fields) };
            return _plan.State.Expired.Contains(QueueName.Of(item.Name, host.Id))
                || layers.Under(_plan.FormerPoliciesOf(host), Utf8Text.Of(item.Name)).ToSettings()
                    is { AutoDelete: true } or { ExpiresUnusedMs: > 0 };
        }
        catch (ProblemException)
        {
            // No start can create this queue, and an unchanged item must not stop a start.
            return false;
        }
    }

    private QueueDeclaration DeclarationOf(ImportItem item, PlannedHost host, ManagementFields fields, out string? fault)
    {
        (bool durable, bool autoDelete) = (fields.OptionalFlag("durable") ?? true, fields.OptionalFlag("auto_delete") ?? false);
        return QueueArguments.Read(
            $"queue '{item.Name}'", ArgumentsOf(fields), (durable, autoDelete, 0),
            host.DefaultQueueType ?? _plan.Session.VirtualHosts.DefaultQueueTypeOf(default), out fault);
    }

    /// <summary>A policy or an override may supply what an argument needs, such as a dead-letter exchange.</summary>
    private void WarnOfIdleArguments(ImportItem item, PlannedHost host, ManagementFields fields, QueueDeclaration declaration)
    {
        var layers = new SettingLayers(declaration);
        if (!new EffectiveSettings(layers).Idle.Any())
        {
            return;
        }

        layers = layers.With(OverridesOf(fields)).Under(_plan.PoliciesOf(host).Values, Utf8Text.Of(item.Name));
        if (new EffectiveSettings(layers).Idle.ToArray() is [_, ..] idle)
        {
            Notes.Warn(item, $"no effect: {string.Join(", ", idle)}");
        }
    }

    private QueueSetting[] RemovedOverrides(ImportItem queue, SettingChanges wanted) =>
        _plan.IsExact && _overrides.TryGetValue(queue, out SettingChanges? current)
            ? [.. current.Values.Select(each => each.Row.Setting).Where(setting => !wanted.Names(setting))]
            : [];

    /// <summary>Reads a queue in RabbitMQ's form; null if the queue is left out.</summary>
    private QueueDeclaration? ReadDeclaration(ImportItem item, PlannedHost host, ManagementFields fields)
    {
        string? type = ArgumentsOf(fields).IsEmpty ? null : fields.Object("arguments").Text(QueueDeclaration.TypeArgument);
        if (type?.StartsWith("rabbit_", StringComparison.Ordinal) == true)
        {
            Notes.Unsupported(item, $"the type {type} is not supported; use classic, quorum or stream");
            return null;
        }

        QueueDeclaration declaration = DeclarationOf(item, host, fields, out string? fault);
        if (fault is not null && declaration.Fault() is not null)
        {
            throw ImportPlan.Invalid(fault);
        }

        if (fault is not null)
        {
            // RabbitMQ accepts such a file, and creates everything but this queue.
            string kind = QueueDeclaration.NameOf(declaration.Type);
            Notes.Skip(item, $"not imported, because a {kind} queue must be durable and not auto-delete, as in RabbitMQ");
            return null;
        }

        WarnOfIdleArguments(item, host, fields, declaration);
        if (fields.Text("type") is { } shown && shown != QueueDeclaration.NameOf(declaration.Type))
        {
            Notes.Warn(item, $"the field type has no effect, as in RabbitMQ; use the argument {QueueDeclaration.TypeArgument}");
        }

        return fields.Flag(DefinitionJson.Presets) ? WithPresets(declaration) : declaration;
    }

    /// <summary>Such a queue has RaftMQ's own arguments if an AMQP client has declared it again.</summary>
    private static QueueDeclaration WithPresets(QueueDeclaration declaration)
    {
        SettingLayers layers = new SettingLayers(QueueDeclaration.WithPresets(declaration.Type)).After(declaration, out _);
        if (DifferenceOf(layers.Declaration, declaration) is { } difference)
        {
            throw ImportPlan.Invalid(
                $"a queue with {DefinitionJson.Presets} must be durable, and may have only its type and valid arguments "
                + $"that only RaftMQ knows ({difference})",
                $"use {DefinitionJson.Overrides} for its settings");
        }

        return layers.Declaration;
    }

    private static string? DifferenceOf(QueueDeclaration current, QueueDeclaration wanted) =>
        current.Difference(wanted, comparesOwn: true) switch
        {
            var (name, received, present) => $"{name} is {present}, not {received}",
            _ when wanted.HasPresets && !current.HasPresets => $"it was created without the flag {DefinitionJson.Presets}",
            _ => AreEqual(current.Arguments, wanted.Arguments) ? null : "it has other arguments",
        };

    private void WarnOfDifference(ImportItem item, bool isFirst, string? difference)
    {
        if (difference is not null)
        {
            Notes.Warn(item, isFirst ? $"it exists and stays as it is, but {difference}; delete it first to change it"
                : $"it is in the file more than once, and the first is used: {difference}");
        }
    }

    private void ReadExchange(ImportItem item, ManagementFields fields)
    {
        bool isFirst = _inFile.Add(item);
        PlannedHost host = _plan.HostOf(item);
        if (item.Name.Length == 0 || item.Name.StartsWith(Reserved, StringComparison.Ordinal))
        {
            WarnOfReserved(item, fields);
            return;
        }

        ImportPlan.RequireName(item);
        if (ReadSettings(item, fields) is not { } settings)
        {
            _leftOut.Add(item);
            return;
        }

        if (isFirst)
        {
            Notes.Count(item);
        }

        var name = Utf8Text.Of(item.Name);
        if (_exchanges.TryAdd(item, settings))
        {
            _plan.Limits.Add(item, host, DefinitionSize.Of(name, settings));
            _plan.Add(new ImportStep(
                ImportStage.Exchanges, item, session => session.Exchanges.DeclareAsync(host.Id, name, settings)));
            return;
        }

        ExchangeSettings current = _exchanges[item];
        WarnOfDifference(
            item, isFirst,
            ExchangeArguments.Difference(current, settings) is var (field, wanted, present)
                ? $"{field} is {present}, not {wanted}"
                : AreEqual(current.Arguments, settings.Arguments) ? null
                : "it has other arguments");
    }

    /// <summary>RabbitMQ leaves out the default exchange and all exchanges named <c>amq.*</c>.</summary>
    private void WarnOfReserved(ImportItem item, ManagementFields fields)
    {
        _inFile.Remove(item);
        string? type = item.Name.Length == 0 ? "direct"
            : _predefined.TryGetValue(item.Name, out ExchangeSettings settings) ? ExchangeArguments.TypeOf(settings) : null;
        if (type is null || type != fields.Text("type") || fields.HasContent("arguments"))
        {
            Notes.Warn(item, "not imported, because the name is reserved, as in RabbitMQ");
        }
    }

    /// <summary>Reads an exchange; null if its type belongs to a plugin of RabbitMQ.</summary>
    private ExchangeSettings? ReadSettings(ImportItem item, ManagementFields fields)
    {
        (string type, FieldTable arguments) = (fields.Required("type"), ArgumentsOf(fields));
        ManagementFields written = arguments.IsEmpty ? default : fields.Object("arguments");
        string? routing = type == "x-delayed-message" ? written.Text("x-delayed-type") : type;
        if (routing?.StartsWith("x-", StringComparison.Ordinal) == true && !ExchangeArguments.Types.Contains(routing))
        {
            Notes.Unsupported(item, $"the type {routing} is not supported; {ExchangeArguments.TypeAdvice}");
            return null;
        }

        ExchangeSettings settings = ExchangeArguments.Read(type, arguments, SettingsOf(item)) with
        {
            Durable = fields.OptionalFlag("durable") ?? true,
            AutoDelete = fields.OptionalFlag("auto_delete") ?? false,
            IsInternal = fields.OptionalFlag("internal") ?? false,
        };
        string[] ofType = settings.Type == ExchangeType.ConsistentHash ? [HashKey.HeaderArgument, HashKey.PropertyArgument] : [];
        if (written.Names().Except(KnownExchangeArguments).Except(ofType).ToArray() is [_, ..] idle)
        {
            Notes.Warn(item, $"no effect: {string.Join(", ", idle)}");
        }

        return settings;
    }

    private void ReadBinding(ImportItem item, ManagementFields fields)
    {
        PlannedHost host = _plan.HostOf(item);
        var source = new ImportItem(Exchange, fields.Required("source"), item.Host);
        var target = new ImportItem(fields.Text("destination_type") ?? Queue, fields.Required("destination"), item.Host);
        Binding binding = BindingOf(source, target, fields);
        if (source.Name.Length == 0)
        {
            if (binding.ToExchange || binding.RoutingKey != binding.Target)
            {
                Notes.Warn(item, "not imported, because the default exchange routes only by the name of a queue, as in RabbitMQ");
            }

            return;
        }

        if (!CanBind(item, source) || !CanBind(item, target))
        {
            return;
        }

        ExchangeType type = SettingsOf(source)!.Value.Type;
        if (type == ExchangeType.Headers && BindingArguments.HasInvalidMatch(binding))
        {
            throw ImportPlan.Invalid(BindingArguments.InvalidMatch);
        }

        if (_plan.Session.Exchanges.CheckWeight(type, binding.RoutingKey) is { } invalid)
        {
            throw new ProblemException(invalid);
        }

        Notes.Count(item);
        if (_bindings.Add(KeyOf(host.Name, binding)))
        {
            _plan.Limits.Add(item, host, DefinitionSize.Of(type, binding.RoutingKey, binding.Arguments));
            _plan.Add(new ImportStep(
                ImportStage.Bindings, item, session => session.Exchanges.BindAsync(binding with { VirtualHost = host.Id })));
        }
    }

    private static Binding BindingOf(ImportItem source, ImportItem target, ManagementFields fields)
    {
        var key = Utf8Text.Of(fields.Text("routing_key") ?? "");
        return target.Kind is not (Queue or Exchange)
                ? throw ImportPlan.Invalid("invalid destination_type", "use queue or exchange")
            : key.Bytes.Length > byte.MaxValue
                ? throw ImportPlan.Invalid("the routing_key is too long", $"use at most {byte.MaxValue} bytes")
            : BindingArguments.Normalize(new Binding(0, Utf8Text.Of(source.Name), Utf8Text.Of(target.Name), key)
            {
                ToExchange = target.Kind == Exchange,
                Arguments = ArgumentsOf(fields),
            });
    }

    private ExchangeSettings? SettingsOf(ImportItem exchange) =>
        _exchanges.TryGetValue(exchange, out ExchangeSettings settings) || _predefined.TryGetValue(exchange.Name, out settings)
            ? settings
            : null;

    /// <summary>Whether the source or the target of a binding will exist. If not, the report says why.</summary>
    private bool CanBind(ImportItem binding, ImportItem end)
    {
        if (_leftOut.Contains(end))
        {
            Notes.Skip(binding, $"its {end.Kind} '{end.Name}' is left out");
            return false;
        }

        if (end.Kind == Exchange && end.Name.StartsWith(OfRabbitMq, StringComparison.Ordinal))
        {
            Notes.Unsupported(binding, $"the exchange {end.Name} is not supported; remove the binding");
            return false;
        }

        // An invalid queue or exchange of the file is a problem already.
        bool exists = end.Kind == Queue ? _queues.ContainsKey(end) : SettingsOf(end) is not null;
        if (!exists && !_inFile.Contains(end))
        {
            Notes.RefuseForNow(binding, $"the {end.Kind} '{end.Name}' does not exist; add it to the list {end.Kind}s");
        }

        return exists;
    }
}
