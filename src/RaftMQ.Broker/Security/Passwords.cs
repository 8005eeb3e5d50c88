namespace RaftMQ.Broker.Security;

/// <summary>
/// Hashes and verifies passwords, one at a time and on a separate thread, so that logins never use more than one core. Verified
/// passwords are cached, so later logins are fast.
/// </summary>
/// <param name="iterations">See <see cref="AccessOptions.PasswordIterations"/>.</param>
internal sealed class Passwords(int iterations)
{
    /// <summary>The name under which all hashes take their turns that are not for a login.</summary>
    private const string NoLogin = "changes of users";

    /// <summary>
    /// Allows one hash computation at a time. Client networks take turns, so an attacker delays others by only one hash. The
    /// limits of connections and of failed logins bound the waiting logins.
    /// </summary>
    private static readonly FairSemaphore Turns = new(permits: 1, permitsOfUser: 1);

    private readonly string _nothing = PasswordHash.OfNothing(iterations);
    private readonly byte[] _salt = RandomNumberGenerator.GetBytes(SHA256.HashSizeInBytes);

    /// <summary>
    /// The cache of verified passwords: maps a stored hash to a fast hash of the password. An entry is evicted when its stored
    /// hash is garbage-collected.
    /// </summary>
    private readonly ConditionalWeakTable<string, byte[]> _verified = [];

    /// <summary>Whether a stored hash is that of the password "guest". Evicted like <see cref="_verified"/>.</summary>
    private readonly ConditionalWeakTable<string, Task<bool>> _isOfGuest = [];

    /// <summary>Whether a password equals the user's cached password; null if no password is cached.</summary>
    public bool? IsVerified(User? user, string password)
    {
        byte[] fast = FastHashOf(password);
        return user is not null && _verified.TryGetValue(user.PasswordHash, out byte[]? known)
            ? CryptographicOperations.FixedTimeEquals(fast, known)
            : null;
    }

    /// <summary>
    /// Verifies a password. Takes the same time for an unknown user, a user without a password, and a wrong password.
    /// </summary>
    /// <param name="user">Null for an unknown user.</param>
    /// <param name="hasFailed">Whether the same attempt has failed while this one has waited for its turn.</param>
    public async Task<bool> VerifyAsync(User? user, string password, string network = NoLogin, Func<bool>? hasFailed = null)
    {
        using IDisposable turn = await Turns.TakeAsync(network, CancellationToken.None);
        if (hasFailed?.Invoke() == true)
        {
            return false;
        }

        if (IsVerified(user, password) == true)
        {
            return true;
        }

        // A wrong password for a hash of RabbitMQ is checked against the dummy, too, so that the time reveals nothing.
        string hash = user?.PasswordHash ?? "";
        bool matches = MatchesWeak(password, hash)
            || await RunAsync(() => PasswordHash.Matches(password, PasswordHash.IsValid(hash) ? hash : _nothing));
        if (matches)
        {
            _verified.AddOrUpdate(hash, FastHashOf(password));
        }

        return matches;
    }

    /// <summary>
    /// Identifies an attempt to log in. Two attempts with the same fingerprint have the same result, because the fingerprint
    /// includes the user's stored hash.
    /// </summary>
    /// <param name="name">The name that the client has sent; null for a token.</param>
    /// <param name="user">Null for an unknown user or a token.</param>
    public UInt128 FingerprintOf(string? name, User? user, string secret) =>
        BitConverter.ToUInt128(FastHashOf($"{name?.Length}:{name}{user?.PasswordHash}\n{secret}"));

    /// <summary>Whether a user has the password "guest". Both results are cached.</summary>
    public Task<bool> HasGuestPasswordAsync(User user) =>
        _isOfGuest.GetValue(user.PasswordHash, _ => VerifyAsync(user, User.Guest));

    public Task<string> HashAsync(string password, CancellationToken cancellation) =>
        RunInTurnAsync(() => PasswordHash.Of(password, iterations), cancellation);

    /// <summary>Makes the hash that replaces a hash of RabbitMQ.</summary>
    public Task<string> ReplaceAsync(RabbitMqHash weak) =>
        RunInTurnAsync(() => PasswordHash.Replacing(weak, iterations), CancellationToken.None);

    /// <summary>Whether a stored hash is the replacement of a hash of RabbitMQ, and so belongs to the same password.</summary>
    public static async Task<bool> ReplacesAsync(string stored, RabbitMqHash weak, CancellationToken cancellation) =>
        weak.IsUsable && PasswordHash.ReplacedSaltOf(stored) == weak.Salt
        && await RunInTurnAsync(() => PasswordHash.Replaces(stored, weak), cancellation);

    private static bool MatchesWeak(string password, string hash) =>
        password.Length > 0 && RabbitMqHash.Parse(hash)?.Of(password) is { } made
        && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(made.Stored), Encoding.UTF8.GetBytes(hash));

    private static async Task<T> RunInTurnAsync<T>(Func<T> work, CancellationToken cancellation)
    {
        using IDisposable turn = await Turns.TakeAsync(NoLogin, cancellation);
        return await RunAsync(work);
    }

    private static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(
        work, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
        TaskScheduler.Default);

    private byte[] FastHashOf(string password) => SHA256.HashData([.. _salt, .. Encoding.UTF8.GetBytes(password)]);
}
