using System.Globalization;
using System.Security.Cryptography;

namespace RaftMQ.Broker.Security;

/// <summary>Hashes passwords with PBKDF2 (RFC 8018). A hash has the form <c>pbkdf2-sha256$iterations$salt$hash</c>.</summary>
public static class PasswordHash
{
    /// <summary>The iteration count that OWASP's "Password Storage Cheat Sheet" recommends for SHA-256.</summary>
    public const int Iterations = 600_000;

    private const string Algorithm = "pbkdf2-sha256";
    private const int MaxIterations = 10_000_000;
    private const int SaltBytes = 16;
    private const int HashBytes = 32;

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

    /// <summary>Whether a text has the form of a hash.</summary>
    public static bool IsValid(string hash) => Parse(hash) is not null;

    /// <summary>Whether a password matches a hash. Takes as long as <see cref="Of"/>.</summary>
    public static bool Matches(string password, string hash) =>
        Parse(hash) is var (iterations, salt, expected)
        && CryptographicOperations.FixedTimeEquals(Derive(password, salt, iterations), expected);

    private static byte[] Derive(string password, byte[] salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA256, HashBytes);

    private static string Format(int iterations, byte[] salt, byte[] hash) => string.Create(
        CultureInfo.InvariantCulture, $"{Algorithm}${iterations}${Convert.ToBase64String(salt)}${Convert.ToBase64String(hash)}");

    private static (int Iterations, byte[] Salt, byte[] Hash)? Parse(string text) =>
        text.Split('$') is [Algorithm, var count, var salt, var hash]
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
