using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>
/// What a user may do at one moment. Each check returns the missing right as text for the client, or null if permitted.
/// </summary>
internal readonly record struct Rights(string User, UserRole Role, Accounts Accounts) : IRights
{
    /// <summary>The timeout of a pattern match. A match that times out denies access.</summary>
    private static readonly TimeSpan _matchTime = TimeSpan.FromMilliseconds(250);

    /// <summary>Caches compiled patterns. An entry is evicted when its pattern is garbage-collected.</summary>
    private static readonly ConditionalWeakTable<string, Regex> _compiled = [];

    /// <summary>Resolves the id of a queue in which the checked operation settles messages; see <see cref="QueueIds"/>.</summary>
    public Func<uint, QueueName?>? SettledQueues { get; init; }

    public bool MayPublishWithQueuePermission => Accounts.FindUser(User)?.Tags is null;

    /// <summary>Compiles a pattern.</summary>
    /// <exception cref="ArgumentException">The pattern is not a valid regular expression.</exception>
    public static Regex Compile(string pattern) => new(pattern, RegexOptions.CultureInvariant, _matchTime);

    public QueueName? NameOfSettledQueue(uint id) => SettledQueues!(id);

    public string? MissingRole(UserRole role) => Role >= role ? null : $"\"{User}\" needs the role {UserRules.NameOf(role)}";

    public string? MissingVirtualHost(uint virtualHost) =>
        Role == UserRole.Admin || Accounts.FindPermission(User, virtualHost) is not null ? null
            : $"\"{User}\" has no permission in this virtual host";

    public string? Missing(Access access, string kind, uint virtualHost, ReadOnlyMemory<byte> utf8Name)
    {
        if (Role == UserRole.Admin)
        {
            return null;
        }

        if (Accounts.FindPermission(User, virtualHost) is not { } permission)
        {
            return MissingVirtualHost(virtualHost);
        }

        string name = Encoding.UTF8.GetString(utf8Name.Span);
        (string verb, string pattern) = access switch
        {
            Access.Configure => ("configure", permission.Configure),
            Access.Write => ("write", permission.Write),
            _ => ("read", permission.Read),
        };
        return Matches(pattern, name) ? null : $"\"{User}\" has no {verb} permission for the {kind} \"{name}\"";
    }

    private static bool Matches(string pattern, string name)
    {
        try
        {
            return pattern.Length > 0 && _compiled.GetValue(pattern, Compile).IsMatch(name);
        }
        catch (Exception unusable) when (unusable is RegexMatchTimeoutException or ArgumentException)
        {
            return false;
        }
    }
}
