using System.Buffers.Binary;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>Which definitions of its files a start imports.</summary>
public enum StartImport
{
    /// <summary>Those whose fingerprint is not known.</summary>
    Changed,

    All,

    /// <summary>
    /// Nobody knows what was imported before. So only virtual hosts, queues, exchanges and bindings are added. A user, a
    /// permission or a policy that differs from the file may have been changed or deleted on purpose.
    /// </summary>
    MissingTopology,

    /// <summary>Only the fingerprints are taken.</summary>
    Nothing,
}

/// <summary>
/// Chooses the definitions that a node imports at its start. A definition that has not changed in its file is left out, because
/// an operator may have changed it in the cluster since, for example a leaked password. One object serves all files of a start.
/// </summary>
/// <param name="known">The fingerprints of earlier imports.</param>
public sealed class ChangedDefinitions(StartImport mode, IReadOnlySet<ulong> known)
{
    /// <summary>
    /// A backup has the fingerprints, so that of a clear password must not be a quick way to guess it. But each start pays
    /// this for each such password, and a file may have thousands.
    /// </summary>
    private const int PasswordIterations = 10_000;

    private const string User = "user";
    private const string Host = "vhost";
    private const string Queue = "queue";
    private const string Exchange = "exchange";
    private const string Binding = "binding";

    private static readonly string[] PasswordFields = ["password", "password_hash", "hashing_algorithm", "raftmq_password_hash"];

    private readonly HashSet<ulong> _fingerprints = [];

    /// <summary>The fingerprints of the current file that count only if its import succeeds.</summary>
    private readonly HashSet<ulong> _pending = [];

    /// <summary>The items that the current file imports, and those that earlier files have imported.</summary>
    private readonly HashSet<ImportItem> _ofThisFile = [];
    private readonly HashSet<ImportItem> _ofEarlierFiles = [];

    /// <summary>The users, virtual hosts, queues and exchanges of the cluster.</summary>
    private readonly HashSet<ImportItem> _existing = [];

    /// <summary>What this start creates. It gets all its permissions, bindings or contents, changed or not.</summary>
    private readonly HashSet<ImportItem> _created = [];

    /// <summary>What the files have, but stays deleted.</summary>
    private readonly HashSet<ImportItem> _deleted = [];

    /// <summary>Whether an older release has imported the files last. It has recorded nothing, and has ignored more.</summary>
    public bool IsUpgrade { get; init; }

    /// <summary>
    /// Whether the current file is the one that the cluster had at its upgrade. Such a file never stops a start: the node would
    /// fail at some restart long after the upgrade, although nobody has changed anything.
    /// </summary>
    public bool IsFileInherited { get; private set; }

    /// <summary>The virtual hosts whose protection from deletion an older release has ignored.</summary>
    public HashSet<string> HostsToProtect { get; } = [];

    /// <summary>Whether an earlier start has accepted the item that <see cref="Includes"/> has just seen.</summary>
    internal bool IsItemKnown { get; private set; }

    /// <summary>What the next start need not import.</summary>
    public IReadOnlySet<ulong> Fingerprints => _fingerprints;

    /// <summary>How many definitions of the current file are left out.</summary>
    public int Unchanged { get; private set; }

    /// <summary>Whether the user that <see cref="Includes"/> has just accepted has the same password as before.</summary>
    internal bool HasSamePassword { get; private set; }

    /// <summary>Call this once for each file, before its import.</summary>
    public void Open(ReadOnlySpan<byte> document)
    {
        // The file may have clear passwords.
        ulong fingerprint = BinaryPrimitives.ReadUInt64LittleEndian(Rfc2898DeriveBytes.Pbkdf2(
            SHA256.HashData(document), "file"u8, PasswordIterations, HashAlgorithmName.SHA256, sizeof(ulong)));
        IsFileInherited = IsUpgrade || known.Contains(fingerprint);
        _fingerprints.UnionWith(IsFileInherited ? [fingerprint] : []);
    }

    /// <summary>Call this before each attempt to import a file.</summary>
    internal void Begin(ImportState state)
    {
        Unchanged = 0;
        _pending.Clear();
        _ofThisFile.Clear();
        _existing.Clear();
        var hosts = state.Definitions.VirtualHosts.Where(host => !host.IsDeleted)
            .ToDictionary(host => host.Id, host => $"{host.Name}");
        _existing.UnionWith(hosts.Values.Select(name => new ImportItem(Host, name)));
        _existing.UnionWith(state.Accounts.Users.Select(user => new ImportItem(User, user.Name)));
        _existing.UnionWith(state.Definitions.Queues.Select(
            queue => new ImportItem(Queue, $"{queue.Name}", hosts.GetValueOrDefault(queue.Name.VirtualHost))));
        _existing.UnionWith(state.Definitions.Exchanges.Select(
            exchange => new ImportItem(Exchange, $"{exchange.Name}", hosts.GetValueOrDefault(exchange.VirtualHost))));
    }

    /// <summary>Call this when the file is imported.</summary>
    internal void Complete()
    {
        _fingerprints.UnionWith(_pending);
        _ofEarlierFiles.UnionWith(_ofThisFile);
    }

    /// <summary>Whether to import an item. Call this for each item, and for its virtual host, user or ends before it.</summary>
    /// <param name="deletesItself">Whether the item may be missing although nobody has decided to delete it. Its clients expect
    /// it after a restart.</param>
    internal bool Includes(ImportItem item, ManagementFields fields, ImportNotes notes, Func<bool> deletesItself)
    {
        ulong[] fingerprints = FingerprintsOf(item, fields);
        bool isMissing = item.Kind is User or Host or Queue or Exchange && !_existing.Contains(item);
        IsItemKnown = fingerprints.All(known.Contains);
        bool isChanged = mode switch
        {
            StartImport.Changed => !IsItemKnown || (isMissing && deletesItself()),
            StartImport.MissingTopology => item.Kind == Binding || (isMissing && item.Kind != User),
            _ => mode == StartImport.All,
        };

        // A later definition of the same item overrides an earlier one, so it must follow that one.
        bool isRepeated = item.Kind != Binding && (_ofThisFile.Contains(item) || _ofEarlierFiles.Contains(item));
        HasSamePassword = mode == StartImport.Changed && !isRepeated && known.Contains(fingerprints[^1]);

        ImportItem[] owners = [.. OwnersOf(item, fields)];
        ImportItem[] deleted = Array.FindAll(owners, owner => _deleted.Contains(owner) && !_created.Contains(owner));
        bool isWanted = isChanged || isRepeated || owners.Any(_created.Contains);
        if (isWanted && deleted.Length == 0 && !IsImpliedByUnchangedUser(fields))
        {
            _ofThisFile.Add(item);
            _created.UnionWith(isMissing ? [item] : []);
            _pending.UnionWith(fingerprints);
            _fingerprints.UnionWith(fingerprints.Where(known.Contains));
            return true;
        }

        _deleted.UnionWith(isMissing ? [item] : []);
        if (isChanged && deleted is [var owner, ..])
        {
            notes.Skip(item, $"its {owner.Kind} '{owner.Name}' was deleted after an earlier import; create that again first");
            return false;
        }

        if (mode == StartImport.MissingTopology && isMissing)
        {
            notes.Skip(item, "it may have been deleted on purpose");
        }

        Unchanged++;
        _fingerprints.UnionWith(fingerprints);
        return false;
    }

    private static IEnumerable<ImportItem> OwnersOf(ImportItem item, ManagementFields fields)
    {
        if (item.Host is not null)
        {
            yield return new(Host, item.Host);
        }

        if (item.Kind == Binding)
        {
            yield return new(Exchange, fields.Required("source"), item.Host);
            yield return new(fields.Text("destination_type") ?? Queue, fields.Required("destination"), item.Host);
        }

        if (item.Kind.EndsWith("permission", StringComparison.Ordinal))
        {
            yield return new(User, fields.Required("user"));
        }
    }

    /// <summary>Alone, such a permission would be stored, and outlast the role of its administrator.</summary>
    private bool IsImpliedByUnchangedUser(ManagementFields fields) =>
        mode != StartImport.All && fields.Flag(DefinitionJson.Implied)
        && !_ofThisFile.Contains(new ImportItem(User, fields.Required("user")));

    /// <summary>
    /// The password of a user has a second fingerprint, so that new tags do not bring back an old password. Clusters store the
    /// fingerprints, so this function must never change.
    /// </summary>
    private static ulong[] FingerprintsOf(ImportItem item, ManagementFields fields)
    {
        ILookup<bool, JsonProperty> isOfPassword =
            fields.Json.EnumerateObject().ToLookup(field => item.Kind == User && PasswordFields.Contains(field.Name));
        ulong ofItem = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Canonical(item, isOfPassword[false])));
        if (item.Kind != User)
        {
            return [ofItem];
        }

        byte[] ofPassword = Rfc2898DeriveBytes.Pbkdf2(
            Canonical(item, isOfPassword[true]), Encoding.UTF8.GetBytes(item.Name),
            fields.HasContent("password") ? PasswordIterations : 1, HashAlgorithmName.SHA256, sizeof(ulong));
        return [ofItem, BinaryPrimitives.ReadUInt64LittleEndian(ofPassword)];
    }

    /// <summary>The fields in a form that does not depend on their order, on white space or on escapes.</summary>
    private static byte[] Canonical(ImportItem item, IEnumerable<JsonProperty> fields)
    {
        var text = new StringBuilder(item.Kind);
        AppendObject(fields);
        return Encoding.UTF8.GetBytes(text.ToString());

        void AppendObject(IEnumerable<JsonProperty> properties)
        {
            text.Append('{');
            foreach (JsonProperty property in properties.OrderBy(each => each.Name, StringComparer.Ordinal))
            {
                AppendText(property.Name);
                Append(property.Value);
            }

            text.Append('}');
        }

        void AppendText(string value) => text.Append('"').Append(value.Length).Append(':').Append(value);

        void Append(JsonElement value)
        {
            switch (value.ValueKind)
            {
                case JsonValueKind.Object:
                    AppendObject(value.EnumerateObject());
                    break;
                case JsonValueKind.Array:
                    text.Append('[');
                    value.EnumerateArray().ToList().ForEach(Append);
                    text.Append(']');
                    break;
                case JsonValueKind.String:
                    AppendText(value.GetString()!);
                    break;
                default:
                    text.Append(value.GetRawText()).Append(',');
                    break;
            }
        }
    }
}
