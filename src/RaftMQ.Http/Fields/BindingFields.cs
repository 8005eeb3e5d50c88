using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Fields;

/// <summary>
/// A binding in JSON, for example <c>{"queue": "jobs", "routingKey": "order.*"}</c>.
/// </summary>
internal static class BindingFields
{
    /// <summary>A correct body.</summary>
    public const string Example = """{"queue": "jobs", "routingKey": "order.*"}""";

    private const string Queue = "queue";
    private const string ToExchange = "toExchange";
    private const string RoutingKey = "routingKey";
    private const string Match = "match";
    private const string Headers = "headers";
    private const int MaxBytes = 255;

    /// <summary>The names of all fields.</summary>
    public static IReadOnlyList<string> Names { get; } = [Queue, ToExchange, RoutingKey, Match, Headers];

    /// <summary>AMQP's name for <see cref="Match"/> among the headers.</summary>
    private static ReadOnlySpan<byte> MatchArgument => "x-match"u8;

    /// <summary>Reads the binding that a request adds.</summary>
    /// <exception cref="ProblemException">A field is missing or wrong.</exception>
    public static Bind Read(JsonFields fields, uint virtualHost, string exchange)
    {
        bool toExchange = fields.Has(ToExchange);
        byte[] target = fields.Text(toExchange ? ToExchange : Queue) ?? throw fields.Missing(Queue);
        if (toExchange && fields.Has(Queue))
        {
            throw Refused(ToExchange, "there are both queue and toExchange", "send one of them");
        }

        byte[] routingKey = fields.Text(RoutingKey) ?? [];
        if (target.Length > MaxBytes || routingKey.Length > MaxBytes)
        {
            throw Refused(null, "a name or the routing key is too long", $"{MaxBytes} bytes are allowed");
        }

        return new Bind(virtualHost, Utf8Text.Of(exchange), new Utf8Text(target), new Utf8Text(routingKey))
        {
            ToExchange = toExchange,
            Arguments = ReadArguments(fields),
        };
    }

    /// <summary>Writes a binding.</summary>
    public static void Write(Utf8JsonWriter writer, BindingInfo binding)
    {
        writer.WriteNumber("id", binding.Number);
        writer.WriteString("exchange", binding.Exchange.ToString());
        writer.WriteString(binding.ToExchange ? ToExchange : Queue, binding.Target.ToString());
        writer.WriteString(RoutingKey, binding.RoutingKey.ToString());
        if (!binding.Arguments.IsEmpty)
        {
            WriteArguments(writer, binding.Arguments);
        }
    }

    private static FieldTable ReadArguments(JsonFields fields)
    {
        string? match = fields.Word(Match, "all", "any");
        if (fields.Table(Headers) is not { } headers)
        {
            return match is null ? default : throw Refused(Match, "match needs headers", "send both, or a routingKey");
        }

        FieldTable matching = FieldTable.Of([new(Encoding.ASCII.GetString(MatchArgument), match ?? "all")]);
        var arguments = new FieldTable((byte[])[.. matching.Encoded.Span, .. headers.Encoded.Span]);
        return arguments.Encoded.Length <= Bind.MaxArgumentBytes ? arguments
            : throw Refused(Headers, "the headers are too large", $"{Bind.MaxArgumentBytes} bytes are allowed");
    }

    private static void WriteArguments(Utf8JsonWriter writer, FieldTable arguments)
    {
        string match = "all";
        writer.WriteStartObject(Headers);
        foreach (Field argument in arguments)
        {
            if (argument.Name.Span.SequenceEqual(MatchArgument))
            {
                match = argument.ToObject() as string ?? match;
                continue;
            }

            writer.WritePropertyName(argument.Name.Span);
            FieldJson.Write(writer, argument.ToObject());
        }

        writer.WriteEndObject();
        writer.WriteString(Match, match);
    }

    private static ProblemException Refused(string? field, string what, string advice) =>
        new(Problem.Of(Reason.BadValue, what, advice) with { Field = field });
}
