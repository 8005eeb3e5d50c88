namespace RaftMQ.Amqp.Wire;

/// <summary>
/// Why a channel or a connection is closed (AMQP 0-9-1, section 1.2 of the reference). The codes from 311 to 406 close only the
/// channel, except for 320 and 402.
/// </summary>
internal enum ReplyCode : ushort
{
    NoRoute = 312,
    ConnectionForced = 320,
    InvalidPath = 402,
    AccessRefused = 403,
    NotFound = 404,
    ResourceLocked = 405,
    PreconditionFailed = 406,
    FrameError = 501,
    SyntaxError = 502,
    CommandInvalid = 503,
    ChannelError = 504,
    UnexpectedFrame = 505,
    ResourceError = 506,
    NotAllowed = 530,
    NotImplemented = 540,
    InternalError = 541,
}
