namespace RaftMQ.Queues.Settings;

/// <summary>
/// The type, the flags and the arguments with which a queue was declared. Immutable. Only a declaration without a
/// <see cref="Fault"/> may create a queue.
/// </summary>
public sealed class QueueDeclaration(QueueType type, FieldTable arguments, bool durable, bool autoDelete)
    : IEquatable<QueueDeclaration>
{
    /// <summary>The maximum size of <see cref="Arguments"/>, in bytes.</summary>
    public const int MaxArgumentBytes = 16 * 1024;

    public const string TypeArgument = "x-queue-type";

    private static readonly QueueDeclaration[] PresetsByType = Array.ConvertAll(
        Enum.GetValues<QueueType>(),
        type => new QueueDeclaration(type, FieldTable.Of([new(TypeArgument, NameOf(type))]), durable: true, autoDelete: false)
        {
            HasPresets = true,
        });

    public QueueType Type => type;

    /// <summary>The arguments as the client wrote them, with the type; at most <see cref="MaxArgumentBytes"/>.</summary>
    public FieldTable Arguments => arguments;

    /// <summary>AMQP's flag. It has no effect, except that later declarations must have the same value.</summary>
    public bool Durable => durable;

    /// <summary>AMQP's flag, which sets <see cref="QueueSettings.AutoDelete"/>.</summary>
    public bool AutoDelete => autoDelete;

    /// <summary>Whether the <see cref="SettingTable.Presets"/> replace the defaults of the type.</summary>
    public bool HasPresets { get; private init; }

    /// <summary>The settings without policies and overrides.</summary>
    public QueueSettings Settings => field ??= new EffectiveSettings(new SettingLayers(this)).Values;

    /// <summary>What the arguments and flags set.</summary>
    internal KeySettings Keys => field ??= ReadKeys();

    /// <summary>Whether this object is from <see cref="WithPresets"/>. All queues share it, so it counts as no memory.</summary>
    internal bool IsShared => ReferenceEquals(this, WithPresets(type));

    /// <summary>The bytes of the arguments that are stored for each queue.</summary>
    internal int TextBytes => IsShared ? 0 : arguments.Encoded.Length;

    /// <summary>
    /// The steps of <see cref="Work"/> for reading or comparing the arguments. One step per byte is enough, because a field has
    /// at least 2 bytes.
    /// </summary>
    internal int WorkToRead => Work.Definition + TextBytes;

    /// <summary>A durable queue with the presets, and with no argument but its type.</summary>
    public static QueueDeclaration WithPresets(QueueType type) => PresetsByType[(int)type];

    public static string NameOf(QueueType type) => $"{type}".ToLowerInvariant();

    /// <summary>The type with a name; null if there is none.</summary>
    public static QueueType? TypeNamed(string? name) => Array.Find(PresetsByType, each => NameOf(each.Type) == name)?.Type;

    /// <summary>The names of the arguments that no setting of this type reads.</summary>
    public IEnumerable<string> ArgumentsWithoutEffect() => RabbitKey.Index(arguments).Keys.Except(
        SettingTable.Keys.Select(each => each.Key).Except(SettingTable.KeysWithoutEffect).Where(key => key.IsArgumentOf(type))
            .Select(key => key.Argument).Append(TypeArgument));

    /// <summary>
    /// RaftMQ's own arguments whose values are not valid, each with advice for the user. They have no effect. They are no
    /// <see cref="Fault"/>, because RabbitMQ ignores them, and programs use the same names for purposes of their own.
    /// </summary>
    public IEnumerable<string> OwnArgumentsWithInvalidValues()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(arguments);
        foreach ((RabbitKey key, _) in SettingTable.Keys)
        {
            if (key.IsOwn && key.IsArgumentOf(type) && fields.TryGetValue(key.Argument, out Field field)
                && AdviceOn(key, field) is { } advice)
            {
                yield return $"{key.Argument} ({advice})";
            }
        }
    }

    /// <summary>
    /// The first argument that RabbitMQ refuses for a new queue of this type, with advice for the user; null if all arguments are
    /// valid.
    /// </summary>
    public (string Argument, string Advice)? Fault()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(arguments);
        foreach ((RabbitKey key, _) in SettingTable.Keys)
        {
            if (!key.IsOwn && fields.TryGetValue(key.Argument, out Field field) && AdviceOn(key, field) is { } advice)
            {
                return (key.Argument, advice);
            }
        }

        return null;
    }

    /// <summary>
    /// The first flag or argument in which a second declaration differs, as RabbitMQ compares them. Presets, and arguments that
    /// this type does not have, are not compared.
    /// </summary>
    /// <param name="comparesOwn">Whether the arguments that only RaftMQ knows are compared, too.</param>
    /// <returns>The name of the flag or argument, and both values as text; null if the declarations are equivalent.</returns>
    public (string Name, string Received, string Current)? Difference(QueueDeclaration received, bool comparesOwn)
    {
        if (durable != received.Durable)
        {
            return ("durable", Show(received.Durable), Show(durable));
        }

        if (autoDelete != received.AutoDelete)
        {
            return ("auto_delete", Show(received.AutoDelete), Show(autoDelete));
        }

        (Dictionary<string, Field> own, Dictionary<string, Field> other) =
            (RabbitKey.Index(arguments), RabbitKey.Index(received.Arguments));
        foreach ((RabbitKey key, _) in SettingTable.Keys)
        {
            bool isOwn = own.TryGetValue(key.Argument, out Field one);
            bool isOther = other.TryGetValue(key.Argument, out Field two);
            if (key.IsArgumentOf(type) && !key.Use.HasFlag(KeyUse.NotCompared) && (comparesOwn || !key.IsOwn)
                && (isOwn != isOther || (isOwn && !Equals(KeyValues.Of(one), KeyValues.Of(two)))))
            {
                return (key.Argument, isOther ? KeyValues.Show(two) : "none", isOwn ? KeyValues.Show(one) : "none");
            }
        }

        return type == received.Type ? null : (TypeArgument, $"'{NameOf(received.Type)}'", $"'{NameOf(type)}'");

        static string Show(bool flag) => flag ? "'true'" : "'false'";
    }

    /// <summary>Declarations are equal if they are stored as the same bytes.</summary>
    public bool Equals(QueueDeclaration? other) => other is not null && Identity.Equals(other.Identity);

    public override bool Equals(object? obj) => Equals(obj as QueueDeclaration);

    public override int GetHashCode() => Identity.GetHashCode();

    public override string ToString() => $"{type}: {(HasPresets ? "presets " : "")}{Keys.Settings}".TrimEnd();

    /// <summary>The valid arguments that only RaftMQ knows, each with the value that it gives to its setting.</summary>
    internal IEnumerable<(SettingRow Row, Field Argument, long? Value)> OwnArguments()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(arguments);
        foreach ((RabbitKey key, SettingRow? row) in SettingTable.Keys)
        {
            if (row is not null && key.IsOwn && key.IsArgumentOf(type) && fields.TryGetValue(key.Argument, out Field field)
                && AdviceOn(key, field) is null && Keys.Settings.TryGet(row.Setting, out long? value))
            {
                yield return (row, field, value);
            }
        }
    }

    internal QueueDeclaration With(FieldTable other) => new(type, other, durable, autoDelete) { HasPresets = HasPresets };

    internal void Write(PayloadWriter writer)
    {
        writer.Byte((byte)type);
        writer.Flags(HasPresets, HasPresets && !IsShared);
        if (!IsShared)
        {
            writer.Table(arguments);
        }

        if (!HasPresets)
        {
            writer.Flag(durable);
            writer.Flag(autoDelete);
        }
    }

    internal static QueueDeclaration Read(ref PayloadReader reader)
    {
        var type = (QueueType)reader.Number((long)QueueType.Stream);
        (bool hasPresets, bool hasOwnArguments) = reader.Flags();
        reader.Require(hasPresets || !hasOwnArguments);
        if (!hasPresets)
        {
            return new(type, reader.Table(MaxArgumentBytes), reader.Flag(), reader.Flag());
        }

        return hasOwnArguments ? WithPresets(type).With(reader.Table(MaxArgumentBytes)) : WithPresets(type);
    }

    private object Identity => (type, HasPresets, durable, autoDelete, new Utf8Text(arguments.Encoded));

    private static KeyValues ValuesOf(RabbitKey key) => key.Values.ForArgument ?? key.Values;

    private string? AdviceOn(RabbitKey key, Field field)
    {
        if (key.IsArgumentOf(type) || (type == QueueType.Stream && key == SettingTable.FilterSize))
        {
            return !ValuesOf(key).Accepts(KeyValues.Of(field)) ? $"use {ValuesOf(key).Allowed}, not {KeyValues.Show(field)}"
                : key == SettingTable.DeadLetterRoutingKey && Keys.Settings.DeadLetters is null ? "add x-dead-letter-exchange"
                : null;
        }

        return (key.Use & (KeyUse.Argument | KeyUse.IgnoredByOtherTypes), key.Types, type) switch
        {
            (not KeyUse.Argument, _, _) => null,
            (_, Targets.Stream, _) => "it is for streams, so leave it out",
            (_, _, QueueType.Stream) =>
                "streams do not support this argument; limit a stream with x-max-age or x-max-length-bytes",
            _ => $"only a {(type == QueueType.Quorum ? "classic" : "quorum")} queue supports this argument",
        };
    }

    private KeySettings ReadKeys()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(arguments);
        var keys = KeySettings.Read(key =>
            key.IsArgumentOf(type) && fields.TryGetValue(key.Argument, out Field field)
            && ValuesOf(key).Accepts(KeyValues.Of(field)) ? field : null);
        return autoDelete ? keys with { Settings = keys.Settings.Set(QueueSetting.AutoDelete, 1) } : keys;
    }
}
