using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Broker;

/// <summary>The type and the settings of an exchange as the clients of RabbitMQ write
/// them.</summary>
public static class ExchangeArguments
{
    /// <summary>AMQP's name for <see cref="ExchangeSettings.Alternate"/>.</summary>
    public const string Alternate = "alternate-exchange";

    /// <summary>Reads a type and arguments.</summary>
    /// <param name="type">The type.</param>
    /// <param name="arguments">The arguments. Those that we do not know are ignored, as in
    /// RabbitMQ.</param>
    /// <exception cref="ProblemException">The type is not known.</exception>
    public static ExchangeSettings Read(string type, FieldTable arguments)
    {
        (string alternate, string delayedType) = ("", "");
        foreach (Field argument in arguments)
        {
            string value = argument.ToObject() as string ?? "";
            alternate = argument.Name.Span.SequenceEqual("alternate-exchange"u8) ? value : alternate;
            delayedType = argument.Name.Span.SequenceEqual("x-delayed-type"u8) ? value : delayedType;
        }

        // All exchanges know the header x-delay. So an exchange for delayed messages is a usual
        // one.
        string routing = type == "x-delayed-message" ? delayedType : type;
        return new ExchangeSettings(routing switch
        {
            "direct" => ExchangeType.Direct,
            "fanout" => ExchangeType.Fanout,
            "topic" => ExchangeType.Topic,
            "headers" => ExchangeType.Headers,
            _ => throw new ProblemException(Problem.Of(
                Reason.BadValue, $"unknown exchange type '{routing}'", "use direct, fanout, topic or headers")),
        })
        {
            Alternate = Utf8Text.Of(QueueArguments.Name(Alternate, alternate)!),
        };
    }

    /// <summary>The name of a type.</summary>
    public static string NameOf(ExchangeType type) => type.ToString().ToLowerInvariant();
}
