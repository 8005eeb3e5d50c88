using System.Globalization;
using RaftMQ.Broker.Exchanges;
using RaftMQ.Queues.Exchanges;

namespace RaftMQ.Amqp10.Management;

/// <summary>
/// The forms of a binding: a map, the query <c>src=X&amp;dstq=Q&amp;key=K</c>, and the location
/// <c>/bindings/src=X;dstq=Q;key=K;args=A</c>. An exchange as the target is <c>dste</c>. A is empty for a binding without
/// arguments, and otherwise the binding's id.
/// </summary>
internal static class Bindings
{
    public static Binding Read(in Value body, uint virtualHost)
    {
        var fields = new RequestFields(
            body, "binding field", "source", "destination_queue", "destination_exchange", "binding_key", "arguments");
        (Utf8Text? queue, Utf8Text? exchange) = (fields.Name("destination_queue"), fields.Name("destination_exchange"));
        return fields.Name("source") is { } source && (queue is null) != (exchange is null)
            ? new Binding(virtualHost, source, queue ?? exchange!.Value, fields.Name("binding_key") ?? default)
            {
                ToExchange = queue is null,
                Arguments = fields.Table("arguments"),
            }
            : throw RequestFields.Invalid("a binding needs a source, and either destination_queue or destination_exchange");
    }

    /// <summary>In a query, a plus is a space, and a slash needs no escape.</summary>
    public static Binding ParseQuery(string query, uint virtualHost) =>
        Parse(query.Replace('+', ' ').Replace("/", "%2F", StringComparison.Ordinal).Split('&', 4), virtualHost)
            ?? throw RequestFields.Invalid($"bad query '{Amqp10Exception.Quote(query)}'; use src, key, and dstq or dste");

    /// <param name="id">Null for a binding without arguments.</param>
    public static Binding ParseLocation(string segment, uint virtualHost, out uint? id)
    {
        if (segment.Split(';', 5) is [_, _, _, var last] parts && last.Split('=', 2) is ["args", var args]
            && Parse(parts[..^1], virtualHost) is { } binding)
        {
            // No binding has the id 0, so another text names a missing binding.
            _ = uint.TryParse(args, NumberStyles.None, CultureInfo.InvariantCulture, out uint number);
            id = args.Length == 0 ? null : number;
            return binding;
        }

        throw RequestFields.Invalid(
            $"bad binding path segment '{Amqp10Exception.Quote(segment)}'; use src=X;dstq=Q;key=K;args=");
    }

    public static void Write(ValueWriter writer, BindingInfo[] bindings)
    {
        writer.BeginList();
        foreach (BindingInfo binding in bindings)
        {
            writer.BeginMap();
            writer.Key("source").String(binding.Exchange.Bytes.Span);
            writer.Key(binding.ToExchange ? "destination_exchange" : "destination_queue").String(binding.Target.Bytes.Span);
            writer.Key("binding_key").String(binding.RoutingKey.Bytes.Span);
            FieldTables.WriteMap(writer.Key("arguments"), binding.Arguments, symbolKeys: false);
            writer.Key("location").String(
                $"/bindings/src={Escape(binding.Exchange)};dst{(binding.ToExchange ? 'e' : 'q')}={Escape(binding.Target)}"
                + $";key={Escape(binding.RoutingKey)};args={(binding.Arguments.IsEmpty ? null : binding.Id)}");
            writer.End();
        }

        writer.End();
    }

    private static string Escape(Utf8Text name) => Address.Encode(name.Bytes.Span);

    /// <returns>Null unless the pairs are exactly a source, a target and a key, in any order.</returns>
    private static Binding? Parse(string[] pairs, uint virtualHost) =>
        pairs.Order(StringComparer.Ordinal).Select(pair => pair.Split('=', 2)).ToArray()
            is [[("dstq" or "dste") and var kind, var target], ["key", var key], ["src", var source]]
            ? new Binding(virtualHost, RequestFields.Decode(source), RequestFields.Decode(target), RequestFields.Decode(key))
            {
                ToExchange = kind == "dste",
            }
            : null;
}
