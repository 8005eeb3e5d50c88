namespace RaftMQ.Broker.Security;

/// <summary>
/// Hashes passwords with PBKDF2 (RFC 8018). A hash has the form <c>pbkdf2-sha256$iterations$salt$hash</c>. The replacement of a
/// <see cref="RabbitMqHash"/> has a fifth part, the <see cref="RabbitMqHash.Salt"/>. Its PBKDF2 input is then RabbitMQ's hash,
/// not the password. So a repeated import can recognize that the password is the same.
/// </summary>
public static class PasswordHash
{
    /// <summary>The iteration count that OWASP's "Password Storage Cheat Sheet" recommends for SHA-256.</summary>
    public const int Iterations = 600_000;

    private const string Algorithm = "pbkdf2-sha256";
    private const int MaxIterations = 10_000_000;
    private const int SaltBytes = 16;
    private const int HashBytes = 32;
    private const int Parts = 4;

    /// <summary>Hashes a password with a new salt. Takes 0.1 s or more.</summary>
    /// <param name="iterations">Only tests use fewer than the default.</param>
    public static string Of(string password, int iterations = Iterations)
    {
        byte[] salt = RandomNumberGenerator.GetBytes(SaltBytes);
        return Format(iterations, salt, Derive(password, salt, iterations));
    }

    /// <summary>A dummy hash that no password matches. Checking it takes as long as checking a real hash.</summary>
    /// <param name="iterations">As in <see cref="Of"/>.</param>
    public static string OfNothing(int iterations = Iterations) =>
        Format(iterations, RandomNumberGenerator.GetBytes(SaltBytes), RandomNumberGenerator.GetBytes(HashBytes));

    public static bool IsValid(string hash) => Parse(hash) is not null;

    /// <summary>Whether a password matches a hash. Takes as long as <see cref="Of"/>.</summary>
    public static bool Matches(string password, string hash) =>
        MatchesInput(ReplacedSaltOf(hash)?.Of(password)?.Stored ?? password, hash);

    /// <summary>Makes the hash that replaces a usable hash of RabbitMQ. Takes as long as <see cref="Of"/>.</summary>
    internal static string Replacing(RabbitMqHash weak, int iterations) => $"{Of(weak.Stored, iterations)}${weak.Salt.Stored}";

    /// <summary>The salt of the RabbitMQ hash that a hash has replaced; null for other hashes.</summary>
    internal static RabbitMqHash? ReplacedSaltOf(string hash) =>
        hash.Split('$', Parts + 1) is [Algorithm, _, _, _, var rest] ? RabbitMqHash.Parse(rest) : null;

    /// <summary>Whether a hash was made by <see cref="Replacing"/> from this hash. Takes as long as <see cref="Of"/>.</summary>
    internal static bool Replaces(string hash, RabbitMqHash weak) => MatchesInput(weak.Stored, hash);

    private static bool MatchesInput(string input, string hash) =>
        Parse(hash) is var (iterations, salt, expected)
        && CryptographicOperations.FixedTimeEquals(Derive(input, salt, iterations), expected);

    private static byte[] Derive(string password, byte[] salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA256, HashBytes);

    private static string Format(int iterations, byte[] salt, byte[] hash) => string.Create(
        CultureInfo.InvariantCulture, $"{Algorithm}${iterations}${Convert.ToBase64String(salt)}${Convert.ToBase64String(hash)}");

    private static (int Iterations, byte[] Salt, byte[] Hash)? Parse(string text) =>
        text.Split('$', Parts + 1) is [Algorithm, var count, var salt, var hash, .. var rest]
        && (rest is [] || ReplacedSaltOf(text)?.Of("") is not null)
        && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out int iterations)
        && iterations is > 0 and <= MaxIterations
        && Decode(salt, SaltBytes) is { } saltBytes && Decode(hash, HashBytes) is { } hashBytes
            ? (iterations, saltBytes, hashBytes)
            : null;

    private static byte[]? Decode(string base64, int length)
    {
        byte[] bytes = new byte[length];
        return Convert.TryFromBase64String(base64, bytes, out int written) && written == length ? bytes : null;
    }
}
