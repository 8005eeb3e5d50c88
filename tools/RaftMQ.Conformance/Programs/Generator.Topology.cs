namespace RaftMQ.Conformance.Programs;

// This part of the generator makes the steps for queues, exchanges, bindings and policies, and the invalid requests.
internal sealed partial class Generator
{
    private readonly List<Method> _queues = [];
    private readonly List<Method> _exchanges = [];
    private readonly List<Method> _bindings = [];
    private readonly int _quorumPercent;

    private string NewQueue => $"odd{_steps.Count}";

    private static string NameOf(Method queue) => queue.Fields.Text("alias") + queue.Queue;

    private void DeclareAll()
    {
        int exchanges = Has(Feature.Chains) || Has(Feature.Alternates) ? Pick(2, 3)
            : Has(Feature.Exchanges) || Has(Feature.DeadLetters) ? Pick(1, 2)
            : Pick(0, 0, 1);
        for (int index = 0; index < exchanges; index++)
        {
            string type = Has(Feature.Chains) && index < 2 && Chance(60) ? (index == 0 ? "topic" : "headers") : AnyType();
            Add(Spare, $"exchange.declare exchange=e{index} type={type} {ExchangeOptions()}");
            _steps[^1] = Has(Feature.Hashes) && Chance(70) ? AsHashExchange(_steps[^1]) : _steps[^1];
            _exchanges.Add(_steps[^1]);
        }

        if (Has(Feature.Policies) && Chance(50))
        {
            ChangePolicy(Places.Policy);
        }

        for (int index = 0, count = exchanges > 0 ? Pick(2, 2, 3) : Pick(1, 1, 2); index < count; index++)
        {
            Method queue = Method.Parse($"{Spare} {QueueDeclaration($"q{index}")}");
            if (Has(Feature.DeadLetterRing) && Chance(85))
            {
                queue.Arguments["x-dead-letter-exchange"] = "";
                queue.Arguments["x-dead-letter-routing-key"] = $"q{(index + 1) % count}";
            }

            _steps.Add(queue);
            _queues.Add(queue);
        }

        if (Has(Feature.Chains))
        {
            Bind("exchange.bind destination=e1 source", _exchanges[0]);
        }

        if (Has(Feature.DeadLetters) && !IsHash(_exchanges[0]) && Chance(60))
        {
            // This binding matches the dead letters of the first queue, whatever the type of the exchange is.
            string key = _exchanges[0].Fields.Text("type") == "topic" ? "#" : "q0";
            Add(Spare, $"queue.bind queue={NameOf(_queues[^1])} exchange=e0 routing-key={key}");
            _bindings.Add(_steps[^1]);
        }

        foreach (Method exchange in _exchanges)
        {
            for (int count = Pick(1, 1, 2, 2) - (Has(Feature.Alternates) ? Pick(0, 1) : 0); count > 0; count--)
            {
                Bind($"queue.bind queue={(Chance(50) ? NameOf(_queues[^1]) : AnyQueue())} exchange", exchange);
            }
        }
    }

    private string ExchangeOptions() => string.Join(
        ' ',
        Maybe(50, "durable"),
        Maybe(Feature.Lifetimes, 40, "auto-delete"),
        Maybe(Feature.Chains, 6, "internal"),
        Maybe(Feature.Inert, 20, "arguments={x-unknown=1}"),
        Maybe(Feature.Alternates, 55, $"arguments={{alternate-exchange={Word("e0 e1 e1 e2 missing \"\"")}}}"));

    private string QueueDeclaration(string name)
    {
        if (Chance(_quorumPercent))
        {
            return $"queue.declare queue={name} durable arguments={{x-queue-type=quorum {Settings(Places.QuorumArgument)}}}";
        }

        return string.Join(
            ' ',
            Has(Feature.Lifetimes) && Chance(15) ? $"queue.declare alias={name}" : $"queue.declare queue={name}",
            Maybe(75, "durable"),
            Maybe(Feature.Lifetimes, 30, "exclusive"),
            Maybe(Feature.Lifetimes, 50, "auto-delete"),
            $"arguments={{{Maybe(25, "x-queue-type=classic")} {Settings(Places.ClassicArgument)}}}");
    }

    /// <summary>
    /// Chooses valid settings for the features of the program. Returns the settings as queue arguments or as the definition of a
    /// policy.
    /// </summary>
    private string Settings(Places place)
    {
        bool isArgument = (place & Places.Argument) != 0;
        Dictionary<string, string> chosen = [];
        foreach (Setting setting in Setting.All.Where(setting => Has(setting.Feature) && setting.Places.HasFlag(place)))
        {
            int percent = setting.Feature == Feature.Inert ? 22
                : setting.Key == "dead-letter-routing-key" ? (chosen.ContainsKey("dead-letter-exchange") || !isArgument ? 45 : 0)
                : isArgument && !Has(Feature.Policies) ? 70
                : 50;
            if (Chance(percent))
            {
                chosen[setting.Key] = Word(setting.Valid);
            }
        }

        if (chosen.GetValueOrDefault("dead-letter-strategy") == "at-least-once" && Chance(75))
        {
            chosen["overflow"] = "reject-publish";
        }

        // Use a short expiry only without quorum queues, because RabbitMQ looks for unused quorum queues only every five seconds.
        if (chosen.ContainsKey("expires") && _quorumPercent == 0 && Chance(isArgument ? 15 : 50))
        {
            chosen["expires"] = $"{Setting.ShortTimeMs}";
        }

        return string.Join(' ', chosen.Select(setting => $"{(isArgument ? "x-" : "")}{setting.Key}={setting.Value}"));
    }

    private void ChangePolicy(Places place)
    {
        string kind = place == Places.Policy ? "policy" : "operator-policy";
        if (Chance(20) && _steps.FindLast(step => step.Name == $"{kind}.put") is { } earlier)
        {
            Add(0, $"{kind}.delete name={earlier.Fields.Text("name")}");
            return;
        }

        // Policies with different names never get the same priority, because RabbitMQ does not define which policy wins a tie.
        int name = _random.Next(3);
        string definition = Settings(place) is { Length: > 0 } some ? some : $"max-length={Word("1 2 3")}";

        // Choose only patterns whose match does not depend on the random name of a server-named queue. Such a name never ends
        // with a digit.
        string pattern = Word(@".* .* .* """" ^q ^q0$ q1$ ""^q[01]$"" ^(q0|q2|e0)$ ^(?!q1).* \d$ ^e ^(?!amq\.) ^Q 0$");
        string applyTo = Maybe(70, $"apply-to={Word("all queues queues classic_queues quorum_queues exchanges streams")}");
        int priority = name + Pick(-3, 0, 3);
        Add(0, $"{kind}.put name=p{name} pattern={pattern} {applyTo} priority={priority} definition={{{definition}}}");
    }

    private void Bind() => Bind(
        Has(Feature.Chains) && Chance(50)
            ? $"exchange.bind destination={AnyExchange()} source"
            : $"queue.bind queue={AnyQueue()} exchange",
        Pick(_exchanges));

    private void Bind(string beginning, Method source)
    {
        if (IsHash(source))
        {
            BindToHashExchange(beginning, source.Fields.Text("exchange"));
            return;
        }

        string match = source.Fields.Text("type") switch
        {
            "topic" => $"routing-key={Word("# # * a a a.* a.# #.b *.b *.* a.#.b #.# \"\" #.a.# *.#")}",
            "headers" => $"arguments={{{Word("x-match=all x-match=any x-match=all-with-x x-match=any-with-x  ")} {AnyHeaders()} "
                + $"{Maybe(Feature.DeadLetters, 20, Word("x-first-death-reason=rejected x-last-death-queue=q0"))}}}",
            _ => $"routing-key={Pick(AnyKey(), AnyKey(), AnyQueue())} {Maybe(Feature.Inert, 30, "arguments={x-unknown=1}")}",
        };
        Add(Spare, $"{beginning}={source.Fields.Text("exchange")} {match}");
        _bindings.Add(_steps[^1]);
    }

    private void Delete()
    {
        switch (_random.Next(_exchanges.Count == 0 ? 6 : 10))
        {
            case < 3:
                Add(Spare, $"queue.purge queue={AnyQueue()}");
                break;
            case < 6:
                Method queue = Pick(_queues);
                Add(Spare, $"queue.delete queue={NameOf(queue)} {Maybe(25, "if-empty")} {Maybe(25, "if-unused")}");
                _steps.AddRange(Chance(70) ? [queue] : []);
                break;
            case < 9 when _bindings.Count > 0:
                Method binding = Pick(_bindings);
                _steps.Add(new Method(Spare, binding.Name.Replace("bind", "unbind"), binding.Fields));
                break;
            default:
                Method exchange = Pick(_exchanges);
                Add(Spare, $"exchange.delete exchange={exchange.Fields.Text("exchange")} {Maybe(40, "if-unused")}");
                _steps.AddRange(Chance(70) ? [exchange] : []);
                break;
        }
    }

    /// <summary>Declares an existing queue or exchange again, often with one changed flag or argument.</summary>
    private void Redeclare()
    {
        bool isQueue = _exchanges.Count == 0 || Chance(70);
        Method first = Pick(isQueue ? _queues : _exchanges);
        Table fields = isQueue ? first.Fields.Without("alias").With("queue", NameOf(first)) : first.Fields;
        Table arguments = first.Arguments;
        string flag = Word(isQueue ? "durable exclusive auto-delete passive" : "durable auto-delete internal passive");
        Setting setting = Pick(first.DeclaresStream && Chance(70) ? Setting.OfStreams : Setting.All);
        string argument = isQueue
            ? Pick($"x-{setting.Key}={Word(setting.Valid)}", $"x-queue-type={Word("classic quorum")}")
            : Word("alternate-exchange=e1 alternate-exchange=e2 x-unknown=2");
        (string key, object? value) = Table.Parse(argument).GetAt(0);
        string present = arguments.Count > 0 ? Pick([.. arguments.Keys]) : "";
        object? retyped = arguments.GetValueOrDefault(present) is long number and < int.MaxValue
            ? new TypedInteger('I', number + Pick(0, 0, 1))
            : arguments.GetValueOrDefault(present);
        fields = (Has(Feature.Redeclarations) ? _random.Next(7) : 0) switch
        {
            1 => fields.With(flag, !fields.Flag(flag)),
            2 or 3 => fields.With("arguments", arguments.With(key, value)),
            4 => fields.With("arguments", arguments.Without(present)),
            5 when present != "" => fields.With("arguments", arguments.With(present, retyped)),
            6 when !isQueue => fields.With("type", IsHash(first) && Chance(50) ? AnyHashType() : AnyType()),
            _ => fields,
        };
        _steps.Add(new Method(Has(Feature.Lifetimes) ? Pick(Spare, 3) : Spare, first.Name, fields));
    }

    private void MakeMistake()
    {
        Setting setting = Pick(Setting.All);
        string value = Word(Chance(70) ? setting.Odd : setting.Valid);
        string type = Word("x-queue-type=classic x-queue-type=quorum x-queue-type=quorum ");
        string exchange = Maybe(60, setting.Feature == Feature.DeadLetters ? "x-dead-letter-exchange=e0" : "");
        switch (_random.Next(10))
        {
            case < 3:
                Add(Spare, $"queue.declare queue={NewQueue} durable arguments={{{type} {exchange} x-{setting.Key}={value}}}");
                break;
            case 3:
                string kind = Word("policy policy operator-policy");
                Add(0, $"{kind}.put name=odd pattern=^none$ definition={{{setting.Key}={value}}}");
                break;
            case 4 when Chance(50):
                Add(0, $"{Word("policy operator-policy")}." + Pick(
                    "put name=odd pattern=( definition={max-length=1}", "put name=odd pattern=^none$ definition={}",
                    "put name=odd pattern=^none$ apply-to=nonsense definition={max-length=1}", "delete name=missing",
                    "put name=odd pattern=^none$ priority=high definition={max-length=1}", "put name=odd pattern=^none$",
                    "put name=odd pattern=^none$ definition={ha-mode=all}", "put name=odd definition={max-length=1}",
                    @"put name=odd pattern=^(n)\1$ definition={max-length=1}"));
                break;
            default:
                Add(Chance(70) ? Spare : Pick(_channels), Chance(50) ? OddDeclaration() : OddUse());
                break;
        }
    }

    private string OddDeclaration() => Pick(
        $"queue.declare queue={NewQueue} {Word("exclusive auto-delete passive")} durable arguments={{x-queue-type=quorum}}",
        $"queue.declare queue={NewQueue} {Maybe(50, "durable")} arguments={{x-queue-type={Word("quorum nonsense \"\" 1")}}}",
        $"queue.declare queue={NewQueue} durable arguments={{{Word("x-queue-type=stream x-max-age=1h")}}}",
        $"queue.declare queue={Word("amq.mine missing")} {Maybe(50, "passive")}",
        "queue.declare alias=odd durable arguments={x-queue-type=quorum}",
        $"exchange.declare exchange={Word("odd amq.mine amq.direct \"\"")} {Word("durable passive ")} "
            + $"type={Word("direct topic nonsense x-local-random")}",
        $"exchange.declare exchange=odd type=direct arguments={{alternate-exchange={Word("1 true null [e0]")}}}",
        $"exchange.delete exchange={Word("missing amq.direct amq.missing \"\"")}",
        $"queue.{Word("delete purge")} queue=missing",
        $"queue.{Word("bind unbind")} queue={Pick(AnyQueue(), "missing")} exchange={Word("missing \"\" amq.topic amq.fanout")}",
        $"exchange.{Word("bind unbind")} destination={Word("missing \"\" amq.direct")} source={Word("missing \"\" amq.direct")}",
        $"queue.bind queue={AnyQueue()} exchange={Word("amq.headers amq.match")} "
            + $"arguments={{x-match={Word("some 1 null any")}}}");

    private string OddUse() => Pick(
        $"basic.publish exchange={Word("missing amq.direct amq.fanout")} body=odd {Maybe(50, "mandatory")}",
        $"basic.publish routing-key={AnyQueue()} body=odd expiration=\"{Word("soon -1 1.5  4294967296 315360000001 +3600000")}\"",
        $"basic.publish routing-key={AnyQueue()} body=odd " + Word(
            "user-id=other immediate headers={CC=q0} headers={BCC=1} headers={CC=null} delivery-mode=0 delivery-mode=3"),
        $"basic.{Word("ack nack reject")} delivery-tag={Word("0 999")} {Maybe(40, "multiple")}",
        $"basic.{Word("get consume")} queue=missing consumer-tag=odd",
        $"basic.consume queue={AnyQueue()} consumer-tag=odd arguments={{x-priority={Word("high 1.5 true null")}}}",
        $"basic.consume queue={AnyQueue()} consumer-tag={(_consumers.Count > 0 ? Pick(_consumers).Tag : "odd")} exclusive",
        "basic.cancel consumer-tag=missing",
        Word("tx.commit tx.rollback tx.select confirm.select"),
        Pick("basic.recover", "basic.qos prefetch-size=1", "channel.flow", "channel.flow active"));

    private string AnyQueue() => NameOf(Chance(35) ? _queues[0] : Pick(_queues));

    private string AnyExchange() => Pick(_exchanges).Fields.Text("exchange");

    private string AnyType() => Word("direct fanout topic headers");

    private string AnyKey() => Word("a a a a b b a.b a.b a.c.b \"\" a..b");

    private string AnyHeaders() =>
        $"{Maybe(70, Word("h=1 h=1 h=2 h=1:I h=\"1\" h=null h=1.0"))} {Maybe(30, Word("g=x g=y g"))} {Maybe(15, "x-h=1")}";
}
