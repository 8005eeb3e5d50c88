using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Channels;

/// <summary>The methods of the class exchange.</summary>
internal sealed class ExchangeMethods(AmqpChannel channel)
{
    private const int Passive = 1;
    private const int Durable = 2;
    private const int AutoDelete = 4;
    private const int Internal = 8;
    private const int NoWait = 16;

    private uint Host => channel.Session.VirtualHost.Number;

    public ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload) => method switch
    {
        AmqpMethod.ExchangeDeclare => DeclareAsync(payload),
        AmqpMethod.ExchangeDelete => DeleteAsync(payload),
        AmqpMethod.ExchangeBind => BindAsync(payload, removes: false),
        AmqpMethod.ExchangeUnbind => BindAsync(payload, removes: true),
        _ => throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method}"),
    };

    private async ValueTask DeclareAsync(ReadOnlyMemory<byte> payload)
    {
        (Utf8Text name, string type, byte flags, FieldTable arguments) = ReadDeclaration(payload);
        if ((flags & Passive) != 0)
        {
            await Bindings.RequireExchangeAsync(channel.Session, NotDefault(name));
        }
        else
        {
            ExchangeSettings settings = ExchangeArguments.Read(type, arguments) with
            {
                Durable = (flags & Durable) != 0,
                AutoDelete = (flags & AutoDelete) != 0,
                IsInternal = (flags & Internal) != 0,
            };
            await DeclareAsync(new DeclareExchange(Host, NotDefault(name), settings));
        }

        ReplyUnless(flags, NoWait, AmqpMethod.ExchangeDeclareOk);
    }

    private async ValueTask DeclareAsync(DeclareExchange declare)
    {
        try
        {
            await channel.Session.DoAsync(declare, $"exchange '{declare.Exchange}'");
        }
        catch (AmqpException refused) when (refused.Code is ReplyCode.PreconditionFailed or ReplyCode.AccessRefused)
        {
            // RabbitMQ needs the permissions for the alternate exchange only when it creates the exchange.
            ExchangeInfo? exchange = await channel.Session.ReadAsync(state => state.FindExchange(Host, declare.Exchange));
            if (exchange is null || !channel.Session.Caller.MayConfigureExchange(Host, declare.Exchange))
            {
                throw;
            }

            if (ExchangeArguments.Inequivalence(exchange, declare.Settings, $"{channel.Session.VirtualHost.Name}") is { } text)
            {
                throw new AmqpException(ReplyCode.PreconditionFailed, text);
            }
        }
    }

    private static Utf8Text NotDefault(Utf8Text name) =>
        name.IsEmpty ? throw new AmqpException(ReplyCode.AccessRefused, "operation not permitted on the default exchange") : name;

    private static (Utf8Text Name, string Type, byte Flags, FieldTable Arguments) ReadDeclaration(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        return (new Utf8Text(reader.Name()), reader.ShortText(), reader.Octet(), reader.Table());
    }

    private async ValueTask DeleteAsync(ReadOnlyMemory<byte> payload)
    {
        (Utf8Text name, byte flags) = Read(payload);
        if (name.Bytes.Span.StartsWith("amq."u8))
        {
            throw new AmqpException(ReplyCode.AccessRefused, $"deletion of system exchange '{name}' not allowed");
        }

        var delete = new DeleteExchange(Host, name) { IfUnused = (flags & 1) != 0 };
        await channel.Session.DoIfFoundAsync(delete, $"exchange '{name}'");
        ReplyUnless(flags, 2, AmqpMethod.ExchangeDeleteOk);

        static (Utf8Text, byte) Read(ReadOnlyMemory<byte> payload)
        {
            var reader = new ArgumentReader(payload);
            reader.Short();
            return (new Utf8Text(reader.Name()), reader.Octet());
        }
    }

    private async ValueTask BindAsync(ReadOnlyMemory<byte> payload, bool removes)
    {
        (Bind bind, byte flags) = Read(payload);
        await Bindings.ChangeAsync(channel.Session, bind with { Removes = removes });
        ReplyUnless(flags, 1, removes ? AmqpMethod.ExchangeUnbindOk : AmqpMethod.ExchangeBindOk);

        (Bind, byte) Read(ReadOnlyMemory<byte> payload)
        {
            var reader = new ArgumentReader(payload);
            reader.Short();
            Utf8Text target = new(reader.Name());
            Utf8Text source = new(reader.Name());
            Utf8Text key = new(reader.ShortBytes());
            byte flags = reader.Octet();
            return (new Bind(Host, source, target, key) { ToExchange = true, Arguments = reader.Table() }, flags);
        }
    }

    private void ReplyUnless(byte flags, int noWait, AmqpMethod method)
    {
        if ((flags & noWait) == 0)
        {
            channel.Reply(method);
        }
    }
}
