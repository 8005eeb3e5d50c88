using System.Text;
using System.Text.Json;

namespace RaftMQ.Cli.Messages;

/// <summary>The body of a received message. Only text is a string in JSON.</summary>
internal static class MessageBody
{
    /// <summary>The bytes of the body.</summary>
    public static byte[] Of(JsonElement message) =>
        message.TryGetProperty("bodyBase64", out JsonElement bytes) ? bytes.GetBytesFromBase64()
            : Encoding.UTF8.GetBytes(TextOf(message));

    /// <summary>The body for a table; other bytes than text stay in base 64.</summary>
    public static string TextOf(JsonElement message) =>
        message.GetProperty(message.TryGetProperty("body", out _) ? "body" : "bodyBase64").GetString()!;
}
