using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Routing;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// Says why a message has no route, and what its publisher probably meant. The search runs at the first use, so only
/// <see cref="IsNearMiss"/> runs on the replica's thread.
/// </summary>
/// <param name="exchange">Empty for the default exchange.</param>
/// <param name="type">Null if the exchange does not exist.</param>
/// <param name="choices">See <see cref="ExchangeView.Choices"/>.</param>
internal sealed class RouteHint(string exchange, ExchangeType? type, string routingKey, Utf8Text[] choices)
{
    private const int MaxListed = 3;

    /// <summary>The value of a header may have 16 KB in a binding, and six times as much in JSON.</summary>
    private const int MaxQuotedBytes = 100;

    private readonly Lazy<(string? Closest, bool Matches)> _search = new(() => type switch
    {
        null => (Spelling.Closest(exchange, choices.Select(name => $"{name}")), false),
        ExchangeType.Direct or ExchangeType.Topic => Search(routingKey, choices, type == ExchangeType.Topic),
        _ => (null, false),
    });

    /// <summary>For a headers exchange: the headers of the message, if they are known.</summary>
    public FieldTable? Headers { get; init; }

    /// <inheritdoc cref="JournalEvent.HasLargeHeaders"/>
    public bool HasLargeHeaders { get; init; }

    private bool HidesChoices { get; init; }

    /// <summary>The binding key, queue or exchange that was probably meant; null if none is close.</summary>
    public string? Closest => _search.Value.Closest;

    /// <summary>Whether the key is a typo of a binding key, or the headers differ from a binding only in their types.</summary>
    public bool IsNearMiss => type == ExchangeType.Headers ? CompareHeaders() is { DifferOnlyInType: true }
        : Closest is { } closest
            && IsTypo(routingKey, type == ExchangeType.Topic ? ExampleOf(closest.Split('.'), routingKey.Split('.')) : closest);

    /// <summary>How many names <see cref="IsNearMiss"/> compares.</summary>
    public int Comparisons => choices.Length;

    /// <summary>The bindings are those of now. Somebody may have added the missing one, or it leads to no queue.</summary>
    public string Text => field ??= type switch
    {
        null => $"the exchange \"{exchange}\" does not exist{Question}",
        _ when exchange.Length == 0 && _search.Value.Matches => $"the queue \"{routingKey}\" did not exist at that time",
        _ when exchange.Length == 0 => $"no queue has the name \"{routingKey}\"{Question}",
        _ when HidesChoices => $"no binding of \"{exchange}\" has routed \"{routingKey}\" to a queue",
        _ when choices.Length == 0 => $"the exchange \"{exchange}\" has no binding",
        _ when _search.Value.Matches && Utf8Text.Of(exchange) == MqttTopics.Exchange =>
            $"\"{routingKey}\" matched only offline MQTT sessions, or its binding was missing at that time; "
            + "an offline session gets only messages with the delivery mode 2",
        _ when _search.Value.Matches => $"the binding for \"{routingKey}\" was missing at that time, or leads to no queue; "
            + "an auto-delete or exclusive queue loses its bindings when its client leaves",
        ExchangeType.Headers when HasLargeHeaders => $"the headers match no binding of \"{exchange}\"; the closest binding is "
            + $"unknown, because a node remembers only headers of up to {JournalEvent.MaxHeaderBytes} bytes",
        ExchangeType.Headers => $"the headers match no binding of \"{exchange}\"{CompareHeaders()?.Text}",
        ExchangeType.Direct or ExchangeType.Topic => $"\"{routingKey}\" matches nothing{(Closest is null ? Keys : Question)}",
        _ => $"the bindings of \"{exchange}\" did not route the message to any queue",
    };

    private string Question => Closest is null ? "" : $"; did you mean \"{Closest}\"?";

    private string Keys
    {
        get
        {
            string[] keys = [.. choices.Select(key => $"\"{key}\"").Distinct().Order(StringComparer.Ordinal)];
            return $"; the bindings of \"{exchange}\" are {string.Join(", ", keys.Take(MaxListed))}"
                + (keys.Length > MaxListed ? " and more" : "");
        }
    }

    /// <summary>This hint as a client may see it. The choices are the names and bindings of the whole virtual host.</summary>
    public RouteHint For(Caller caller, uint virtualHost) =>
        caller.SeesAllIn(virtualHost) ? this : new(exchange, type, routingKey, []) { HidesChoices = true };

    /// <summary>Whether a binding may have routed a key. Only a direct and a topic exchange compare the keys.</summary>
    public static bool Routes(ExchangeType type, Utf8Text bindingKey, Utf8Text routingKey) => type switch
    {
        ExchangeType.Direct => bindingKey == routingKey,
        ExchangeType.Topic => ExampleOf($"{bindingKey}".Split('.'), $"{routingKey}".Split('.')) == $"{routingKey}",
        _ => true,
    };

    /// <summary>
    /// Whether a binding does not match a key, but was probably meant to: it has a typo, or has only words of the key. An example
    /// is <c>order.*</c> for <c>order.eu.paid</c>.
    /// </summary>
    public static bool IsMeantFor(ExchangeType type, Utf8Text bindingKey, Utf8Text routingKey)
    {
        (string binding, string key) = ($"{bindingKey}", $"{routingKey}");

        // A counted key has a wildcard in the place of an id, and the binding may ask for one id.
        bool mayMatch = Routes(type, bindingKey, routingKey) || Routes(ExchangeType.Topic, routingKey, bindingKey);
        bool hasOnlyWordsOfKey = !KeyWords.Of(binding).Except(KeyWords.Of(key)).Any();
        return !mayMatch && (hasOnlyWordsOfKey || IsTypo(key, ExampleOf(binding.Split('.'), key.Split('.'))));
    }

    /// <summary>Whether two different names differ only by a typo, or in their separators and plurals.</summary>
    public static bool IsMisspelled(string one, string other) =>
        one != other && (IsTypo(one, other) || string.Concat(KeyWords.Of(one)) == string.Concat(KeyWords.Of(other)));

    /// <summary>Names one header of the binding that differs least. A header of the wrong type is the usual cause.</summary>
    private (string Text, bool DifferOnlyInType)? CompareHeaders()
    {
        Dictionary<Utf8Text, Field> sent = [];
        foreach (Field header in Headers ?? default)
        {
            sent.TryAdd(new(header.Name), header);
        }

        Field[]? closest = Headers is null ? null : choices
            .Select(arguments => HeadersPattern.ConditionsOf(new(arguments.Bytes)).Where(IsUnmet).ToArray())
            .MinBy(unmet => (unmet.Length, unmet.Count(DiffersInText)));
        if (closest is not [var wanted, ..])
        {
            return null;
        }

        var name = new Utf8Text(wanted.Name);
        string found = HeaderFor(wanted) switch
        {
            null => "no such header",
            { } other when TextOf(other) != TextOf(wanted) => $"{name} = {TextOf(other)}",
            { } other when other.Type != wanted.Type =>
                $"this value with the AMQP type {other.Type} instead of {wanted.Type}",
            _ => "this header with different contents",
        };
        return (
            $"; the closest binding wants {name} = {TextOf(wanted)}, and the message has {found}", !closest.Any(DiffersInText));

        Field? HeaderFor(Field condition) => sent.TryGetValue(new(condition.Name), out Field found) ? found : null;

        bool IsUnmet(Field condition) =>
            HeaderFor(condition) is not { } header || !HeadersPattern.IsMet(condition, header, ClusterFeatures.Newest);

        bool DiffersInText(Field condition) =>
            HeaderFor(condition) is not { } header || TextOf(header).Trim('"') != TextOf(condition).Trim('"');
    }

    /// <summary>
    /// Whether two keys differ only in case, in one character, or in the order of two characters. "account.unlocked" is not a
    /// typo of "account.locked", and "tenant-18" is not a typo of "tenant-17".
    /// </summary>
    private static bool IsTypo(string sent, string meant)
    {
        (sent, meant) = (sent.ToUpperInvariant(), meant.ToUpperInvariant());
        int start = sent.AsSpan().CommonPrefixLength(meant);
        int end = sent[start..].Reverse().Zip(meant[start..].Reverse()).TakeWhile(pair => pair.First == pair.Second).Count();
        (string wrong, string right) = (sent[start..^end], meant[start..^end]);
        bool isSwapped = wrong is [var first, var second] && right == $"{second}{first}";
        return (Math.Max(wrong.Length, right.Length) <= 1 || isSwapped) && !(wrong + right).Any(char.IsAsciiDigit);
    }

    /// <summary>Texts are in quotes, so that 12 and "12" differ.</summary>
    private static string TextOf(Field field) => field.Type switch
    {
        'S' when field.Value.Length > MaxQuotedBytes =>
            $"\"{new Utf8Text(field.Value[..MaxQuotedBytes]).ToString().TrimEnd('\uFFFD')}…\"",
        'S' => $"\"{new Utf8Text(field.Value)}\"",
        'V' => "null",
        'x' => "a byte array",
        'A' => "an array",
        'F' => "a table",
        _ => Convert.ToString(field.ToObject(), CultureInfo.InvariantCulture)!.ToLowerInvariant(),
    };

    private static (string? Closest, bool Matches) Search(string key, Utf8Text[] bindings, bool arePatterns)
    {
        string[] words = key.Split('.');
        Dictionary<string, string> byExample = [];
        foreach (string binding in bindings.Select(each => $"{each}").Order(StringComparer.Ordinal))
        {
            byExample.TryAdd(arePatterns ? ExampleOf(binding.Split('.'), words) : binding, binding);
        }

        if (byExample.ContainsKey(key) || Spelling.Closest(key, byExample.Keys) is not { } closest)
        {
            return (null, byExample.ContainsKey(key));
        }

        // The words that differ must be similar by themselves. A long common part does not make "user" a typo of "order".
        string[] others = closest.Split('.');
        (string sent, string meant) = (string.Join('.', words.Except(others)), string.Join('.', others.Except(words)));
        return (Spelling.Closest(sent, [meant]) is null ? null : byExample[closest], false);
    }

    /// <summary>
    /// Fills the wildcards of a topic pattern with the words that the key has in their places. So <c>order.*.paid</c> and the key
    /// <c>order.eu.piad</c> give <c>order.eu.paid</c>, and only the typo is left as a difference.
    /// </summary>
    private static string ExampleOf(string[] pattern, string[] key)
    {
        List<string> words = [];
        int spare = Math.Max(0, key.Length - pattern.Count(word => word != "#"));
        foreach (string word in pattern)
        {
            if (word == "#")
            {
                words.AddRange(key.Skip(words.Count).Take(spare));
                spare = 0;
            }
            else
            {
                words.Add(word == "*" ? key.ElementAtOrDefault(words.Count) ?? word : word);
            }
        }

        return string.Join('.', words);
    }
}
