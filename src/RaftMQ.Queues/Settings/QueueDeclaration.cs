using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues;

/// <summary>
/// The declaration of a queue: its type, the arguments as they were written, and the settings that were set through <c>/v1</c>. A
/// queue stores only this declaration, and <see cref="EffectiveSettings"/> derives everything else. Immutable.
/// </summary>
public sealed class QueueDeclaration : IEquatable<QueueDeclaration>
{
    /// <summary>The maximum size of <see cref="Arguments"/>, in bytes.</summary>
    public const int MaxArgumentBytes = 16 * 1024;

    /// <summary>The argument that names the type.</summary>
    public const string TypeArgument = "x-queue-type";

    private QueueDeclaration(QueueType type, bool? durable, FieldTable arguments, SettingChanges changes) =>
        (Type, Durable, Arguments, Changes) = (type, durable, arguments, changes);

    /// <summary>A native queue with the default settings.</summary>
    public static QueueDeclaration Default { get; } = new(QueueType.Native, null, default, new SettingChanges());

    /// <summary>The type of the queue, which selects the defaults.</summary>
    public QueueType Type { get; }

    /// <summary>
    /// AMQP's durable flag. The flag has no effect, except that later declarations must have the same value. Null if no RabbitMQ
    /// client declared the queue.
    /// </summary>
    public bool? Durable { get; }

    /// <summary>The arguments as the client wrote them.</summary>
    public FieldTable Arguments { get; }

    /// <summary>The settings without any policy.</summary>
    public QueueSettings Settings => field ??= EffectiveSettings.Merge(this, null, null);

    /// <summary>The settings of a queue of this type without arguments.</summary>
    public QueueSettings Defaults => new QueueDeclaration(Type, Durable, default, new SettingChanges()).Settings;

    /// <summary>The arguments with the changes that were made through <c>/v1</c>. RabbitMQ clients see these arguments.</summary>
    public FieldTable CurrentArguments
    {
        get
        {
            HashSet<string> replaced = [.. SettingTable.Rows.Where(row => Changes.Names(row.Setting))
                .SelectMany(row => row.Keys).Select(key => key.Argument)];
            FieldTable declared =
                Type == QueueType.Stream && Durable is null ? FieldTable.Of([new(TypeArgument, "stream")]) : Arguments;
            if (replaced.Count == 0)
            {
                return declared;
            }

            List<Field> written = [.. declared];
            SettingChanges changes =
                Type != QueueType.Native && Own.Names(QueueSetting.Overflow) ? Changes : Changes.ForRabbitMq();
            FieldTable changed = FieldTable.Of(RabbitKey.Write(changes, Type)
                .Select(pair => KeyValuePair.Create(pair.Key.Argument, (object?)pair.Value)));
            return FieldTable.Join([.. written.Where(each => !replaced.Contains($"{new Utf8Text(each.Name)}")), .. changed]);
        }
    }

    /// <summary>
    /// The settings of a native queue with the same arguments. Used to compare declarations from different protocols.
    /// </summary>
    public QueueSettings AsNative
    {
        get
        {
            if (Durable is null || Type == QueueType.Stream)
            {
                return Settings;
            }

            SettingChanges own = Own.Then(new SettingChanges());
            own.Put(QueueSetting.Overflow, (long)(EffectiveSettings.HasLimit(own) ? Settings.Overflow : QueueOverflow.Reject));
            return own.ApplyTo(QueueSettings.Default);
        }
    }

    /// <summary>The settings that were set through <c>/v1</c>, and AMQP's auto-delete flag. Never modify this object.</summary>
    internal SettingChanges Changes { get; }

    /// <summary>
    /// The values that the queue sets explicitly, through arguments or <c>/v1</c>. A policy always overrides a default, but it
    /// overrides these values only as the merge rule of each setting allows.
    /// </summary>
    internal SettingChanges Own => field ??= Durable is null ? Changes : ReadArguments().Then(Changes).WithoutNulls(Type);

    /// <summary>The bytes of the arguments and of the names in the dead-letter target.</summary>
    internal int TextBytes => Arguments.Encoded.Length
        + (Changes.DeadLetters is { } target ? target.Exchange.Bytes.Length + (target.RoutingKey?.Bytes.Length ?? 0) : 0);

    /// <summary>
    /// The steps of <see cref="Work"/> for reading or comparing the arguments. One step per byte is enough, because a field has
    /// at least 2 bytes.
    /// </summary>
    internal int WorkToRead => Durable is null ? 0 : Work.Definition + Arguments.Encoded.Length;

    /// <summary>Creates the declaration of a queue that has exactly these settings while no policy applies.</summary>
    public static QueueDeclaration Of(QueueSettings settings)
    {
        SettingChanges changes = SettingChanges.To(settings);
        if (settings.Type != QueueType.Native)
        {
            // Store these two settings explicitly. Otherwise they would be derived from other settings.
            changes.Put(QueueSetting.Overflow, (long)settings.Overflow);
            changes.Put(QueueSetting.CountedFailures, (long)settings.CountedFailures);
        }

        return changes.IsEmpty ? Default : new QueueDeclaration(settings.Type, null, default, changes);
    }

    /// <summary>
    /// Creates the declaration of a native queue or a stream that explicitly <see cref="Sets"/> these values, even values that
    /// equal the default.
    /// </summary>
    public static QueueDeclaration Of(SettingChanges changes)
    {
        QueueType type = changes.ApplyTo(QueueSettings.Default).Type;
        return type == QueueType.Stream ? new(type, null, default, changes.WithoutNulls(type))
            : Default.Having(changes.WithoutNulls(type));
    }

    /// <summary>
    /// Creates a declaration from the values that a RabbitMQ client sends. Only a declaration without a <see cref="Fault"/> may
    /// create a queue.
    /// </summary>
    /// <param name="type">Classic, quorum or stream.</param>
    /// <param name="arguments">At most <see cref="MaxArgumentBytes"/>.</param>
    public static QueueDeclaration Of(QueueType type, FieldTable arguments, bool durable, bool autoDelete) =>
        new(type, durable, arguments, autoDelete ? new SettingChanges().Set(QueueSetting.AutoDelete, 1) : new SettingChanges());

    /// <summary>Whether the queue has its own value for a setting.</summary>
    public bool Sets(QueueSetting setting) => setting == QueueSetting.Stream ? Type == QueueType.Stream : Own.Names(setting);

    /// <summary>
    /// The first argument that RabbitMQ refuses for a new queue of this type, with advice for the user; null if all arguments are
    /// valid.
    /// </summary>
    public (string Argument, string Advice)? Fault()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(Arguments);
        foreach ((RabbitKey key, _) in SettingTable.Keys)
        {
            bool isOwn = key.IsArgumentOf(Type) || (Type == QueueType.Stream && key == SettingTable.FilterSize);
            if ((isOwn || key.Use.HasFlag(KeyUse.Argument)) && fields.TryGetValue(key.Argument, out Field field))
            {
                string? advice = !isOwn ? AdviceOnForeign(key)
                    : !Accepts(key, field) ? $"use {(key.Values.ForArgument ?? key.Values).Allowed}, not {KeyValues.Show(field)}"
                    : key == SettingTable.DeadLetterRoutingKey && Own.DeadLetters is null ? "add x-dead-letter-exchange"
                    : null;
                if (advice is not null)
                {
                    return (key.Argument, advice);
                }
            }
        }

        return null;
    }

    /// <summary>
    /// The first flag or argument in which a second declaration differs, as RabbitMQ compares them. Arguments that this type does
    /// not have are not compared.
    /// </summary>
    /// <returns>The name of the flag or argument, and both values as text; null if the declarations are equivalent.</returns>
    public (string Name, string Received, string Current)? Difference(QueueDeclaration received)
    {
        if (Durable is { } durable && received.Durable is { } wanted && durable != wanted)
        {
            return ("durable", Show(wanted), Show(durable));
        }

        // Read the flag as it was sent, because the settings of a stream never have it.
        bool autoDelete = received.Changes.ApplyTo(received.Settings).AutoDelete;
        if (Settings.AutoDelete != autoDelete)
        {
            return ("auto_delete", Show(autoDelete), Show(Settings.AutoDelete));
        }

        (Dictionary<string, Field> own, Dictionary<string, Field> other) =
            (RabbitKey.Index(CurrentArguments), RabbitKey.Index(received.Arguments));
        IEnumerable<string> names = SettingTable.Keys
            .Where(each => each.Key.IsArgumentOf(Type) && !each.Key.Use.HasFlag(KeyUse.NotCompared))
            .Select(each => each.Key.Argument);
        bool namesType = Durable is not null || Settings.IsStream != received.Settings.IsStream;
        foreach (string name in namesType ? names.Append(TypeArgument) : names)
        {
            (bool isOwn, bool isOther) = (own.TryGetValue(name, out Field one), other.TryGetValue(name, out Field two));
            if (isOwn != isOther || (isOwn && !Equals(KeyValues.Of(one), KeyValues.Of(two))))
            {
                return (name, isOther ? KeyValues.Show(two) : "none", isOwn ? KeyValues.Show(one) : "none");
            }
        }

        return null;

        static string Show(bool flag) => flag ? "'true'" : "'false'";
    }

    /// <summary>Declarations are equal if they are stored as the same bytes.</summary>
    public bool Equals(QueueDeclaration? other) => other is not null && Encode() == other.Encode();

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as QueueDeclaration);

    /// <inheritdoc/>
    public override int GetHashCode() => Encode().GetHashCode();

    /// <summary>The type and the explicit values, for logs and tests.</summary>
    public override string ToString() => $"{Type}: {Own}";

    /// <summary>
    /// Returns this declaration with the changes of a <see cref="ChangeQueue"/>. A new value is not stored in two cases. If the
    /// value equals what the arguments and defaults give, the earlier change of that setting is removed instead. If the value is
    /// already in effect, nothing changes, so that a value from a policy does not become the queue's own value.
    /// </summary>
    public QueueDeclaration With(SettingChanges changes, Policy? policy = null, Policy? operatorPolicy = null)
    {
        // The dead-letter target comes first, because the derived overflow mode depends on the target.
        IEnumerable<QueueSetting> named = SettingTable.Rows.Select(row => row.Setting).Where(changes.Names)
            .OrderBy(setting => setting != QueueSetting.DeadLetters);
        QueueDeclaration next = this;
        foreach (QueueSetting setting in named)
        {
            SettingChanges change = changes.Where(each => each == setting);
            QueueDeclaration without = Having(next.Changes.Where(each => each != setting));

            // If a policy sets another overflow mode, store the new mode even if it equals the default. The client's choice must
            // win, because the overflow mode decides whether messages are lost. The same holds for a stream's retention, because
            // a policy replaces that argument.
            bool mustWin = setting == QueueSetting.Overflow || EffectiveSettings.IsRetention(setting, Type);
            bool isUndone = Has(without.Settings) && (!mustWin || Has(EffectiveSettings.Of(without, policy, operatorPolicy)));
            next = isUndone ? without
                : Has(EffectiveSettings.Of(next, policy, operatorPolicy)) ? next
                : Having(next.Changes.Then(change));

            bool Has(QueueSettings settings) => change.ApplyTo(settings) == settings;
        }

        return next;
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Byte((byte)Type);
        writer.Flag(Durable is not null);
        if (Durable is { } durable)
        {
            writer.Flag(durable);
            writer.Table(Arguments);
        }

        Changes.Write(writer);
    }

    internal static QueueDeclaration Read(ref PayloadReader reader)
    {
        var type = (QueueType)reader.Byte();
        bool? durable = reader.Flag() ? reader.Flag() : null;
        reader.Require(type <= QueueType.Stream && (durable is null || type != QueueType.Native));
        FieldTable arguments = durable is null ? default : reader.Table(MaxArgumentBytes);
        SettingChanges changes = SettingChanges.Read(ref reader);
        return type == QueueType.Native && changes.IsEmpty ? Default : new QueueDeclaration(type, durable, arguments, changes);
    }

    private static bool Accepts(RabbitKey key, Field field) =>
        (key.Values.ForArgument ?? key.Values).Accepts(KeyValues.Of(field));

    private string AdviceOnForeign(RabbitKey key) => key.Types == Targets.Stream ? "it is for streams, so leave it out"
        : Type == QueueType.Stream ? "a stream does not have it; x-max-age and x-max-length-bytes limit a stream"
        : $"only a {(Type == QueueType.Quorum ? "classic" : "quorum")} queue has it";

    private QueueDeclaration Having(SettingChanges changes) =>
        Type == QueueType.Native && changes.IsEmpty ? Default : new QueueDeclaration(Type, Durable, Arguments, changes);

    /// <summary>
    /// Translates the arguments to settings. Arguments that belong only to the other RabbitMQ queue type are included, because
    /// they matter when this declaration is compared with that of a native queue.
    /// </summary>
    private SettingChanges ReadArguments()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(Arguments);
        return RabbitKey.Read(key => fields.TryGetValue(key.Argument, out Field field) && Accepts(key, field) ? field : null);
    }

    private Utf8Text Encode()
    {
        var writer = new PayloadWriter();
        Write(writer);
        return new Utf8Text(writer.Written);
    }
}
