using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>
/// A token as a client has it: <c>rmq_</c>, the id, <c>_</c> and the secret. The secret has 256
/// random bits, so a fast hash is enough.
/// </summary>
public static class TokenText
{
    private const string Prefix = "rmq_";
    private const int IdLength = 16;
    private const int SecretLength = 64;

    /// <summary>Makes a token.</summary>
    /// <param name="user">Its user.</param>
    /// <param name="expiresAt">When it ends.</param>
    /// <param name="description">What it is for.</param>
    /// <returns>What the cluster stores, and what the client gets.</returns>
    public static (Token Stored, string Text) Create(string user, DateTimeOffset expiresAt, string description)
    {
        string id = RandomNumberGenerator.GetHexString(IdLength, lowercase: true);
        string text = $"{Prefix}{id}_{RandomNumberGenerator.GetHexString(SecretLength, lowercase: true)}";
        return (new Token(id, user, HashOf(text), expiresAt.ToUnixTimeMilliseconds(), description), text);
    }

    /// <summary>Whether a text has the form of a token.</summary>
    internal static bool IsToken(string text) =>
        text.Length == Prefix.Length + IdLength + 1 + SecretLength && text.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>The stored token of a text that has the right form, or null.</summary>
    internal static Token? Find(string text, Accounts accounts)
    {
        string hash = HashOf(text);
        return accounts.FindToken(text.Substring(Prefix.Length, IdLength)) is { } token
            && CryptographicOperations.FixedTimeEquals(
                MemoryMarshal.AsBytes(hash.AsSpan()), MemoryMarshal.AsBytes(token.Hash.AsSpan()))
                ? token
                : null;
    }

    /// <summary>Whether a text has the form of a JWT (RFC 7519, section 3).</summary>
    internal static bool IsJwt(string text) => text.StartsWith("eyJ", StringComparison.Ordinal) && text.AsSpan().Count('.') == 2;

    private static string HashOf(string text) => Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
