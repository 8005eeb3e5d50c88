using System.Text;

namespace RaftMQ.Amqp.Wire;

/// <summary>Closes the channel, or the connection if the code says so.</summary>
/// <param name="code">The code for the client.</param>
/// <param name="message">What is wrong, and what is allowed.</param>
internal sealed class AmqpException(ReplyCode code, string message) : Exception(message)
{
    /// <summary>Whether the request only needs another consumer id. The client then sees no error.</summary>
    public bool IsIdInUse { get; init; }

    public ReplyCode Code => code;

    /// <summary>The method that has caused it, if any.</summary>
    public AmqpMethod Method { get; set; }

    public bool ClosesConnection =>
        code is ReplyCode.ConnectionForced or ReplyCode.InvalidPath or >= ReplyCode.FrameError;

    /// <summary>The text as clients know it, for example "NOT_FOUND - no queue 'a'".</summary>
    public string ReplyText
    {
        get
        {
            var name = new StringBuilder();
            foreach (char letter in code.ToString())
            {
                name.Append(char.IsUpper(letter) && name.Length > 0 ? "_" : "").Append(char.ToUpperInvariant(letter));
            }

            return $"{name} - {Message}";
        }
    }
}
