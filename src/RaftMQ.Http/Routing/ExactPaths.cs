using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http.Features;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;

namespace RaftMQ.Http.Routing;

/// <summary>
/// Makes paths exact. The routing of the framework ignores case and a slash at the end, and gets a
/// path that is already decoded in part. So it gets the path as the client sent it, with changes
/// that no fixed part of a route can match.
/// </summary>
internal static partial class ExactPaths
{
    /// <summary>
    /// Stands for an empty name at the end of a path. No client can send it: a space ends the path.
    /// </summary>
    private const string Empty = " ";

    /// <summary>Sets the path that decides the route.</summary>
    public static void Set(HttpContext context)
    {
        string path = PathOf(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        if (path.AsSpan().ContainsAnyInRange('A', 'Z'))
        {
            path = Capital().Replace(path, match => match.Length == 1 ? $"%{(int)match.Value[0]:x2}" : match.Value);
        }

        // Only the constructor takes the text as it is.
        context.Request.Path = new PathString(path.Length > 1 && path.EndsWith('/') ? path + Empty : path);
    }

    /// <summary>
    /// A name in the path, decoded once. A plus sign stays one: it means a space in forms only (RFC
    /// 3986, section 2.1).
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="parameter">The parameter of the route.</param>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static string NameOf(HttpContext context, string parameter)
    {
        string name = TextOf(context, parameter);
        return QueueNames.Check(name) is { } problem ? throw new ProblemException(problem) : name;
    }

    /// <summary>
    /// As <see cref="NameOf"/>, for a queue or exchange that the request does not create. The route
    /// is chosen before the name is decoded, so a slash in it cannot lead to another route.
    /// </summary>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static string ExistingNameOf(HttpContext context, string parameter)
    {
        string name = TextOf(context, parameter);
        return QueueNames.CheckExisting(name) is { } problem ? throw new ProblemException(problem) : name;
    }

    /// <summary>As <see cref="NameOf"/>, for a text that may also have slashes.</summary>
    /// <exception cref="ProblemException">It is not percent-encoded UTF-8.</exception>
    public static string TextOf(HttpContext context, string parameter)
    {
        var encoded = (string)context.Request.RouteValues[parameter]!;
        return encoded == Empty ? "" : Decode(encoded);
    }

    /// <summary>The stored user that the path names.</summary>
    /// <exception cref="ProblemException">No stored user can have this name.</exception>
    public static string UserOf(HttpContext context)
    {
        string name = TextOf(context, "user");
        UserRules.RequireName(name);
        return name;
    }

    private static string Decode(string encoded)
    {
        if (!encoded.Contains('%'))
        {
            return encoded;
        }

        byte[] bytes = ArrayPool<byte>.Shared.Rent(encoded.Length);
        try
        {
            int length = 0;
            for (int i = 0; i < encoded.Length; i++)
            {
                if (encoded[i] != '%')
                {
                    // The server lets only ASCII through in a request's first line.
                    bytes[length++] = (byte)encoded[i];
                    continue;
                }

                if (i + 2 >= encoded.Length || !char.IsAsciiHexDigit(encoded[i + 1]) || !char.IsAsciiHexDigit(encoded[i + 2]))
                {
                    throw new ProblemException(QueueNames.Refused("a percent sign is not followed by two hexadecimal digits"));
                }

                bytes[length++] = Convert.FromHexString(encoded.AsSpan(i + 1, 2))[0];
                i += 2;
            }

            return Utf8.IsValid(bytes.AsSpan(0, length)) ? Encoding.UTF8.GetString(bytes, 0, length)
                : throw new ProblemException(QueueNames.Refused("percent-decoded it is not UTF-8"));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }

    /// <summary>
    /// The path of a target, which may also be a whole URL, as a proxy sends it, or <c>*</c> for
    /// the server (RFC 9112, section 3.2).
    /// </summary>
    private static string PathOf(string target)
    {
        int query = target.IndexOf('?');
        string path = query < 0 ? target : target[..query];
        int scheme = path.StartsWith('/') ? -1 : path.IndexOf("://", StringComparison.Ordinal);
        if (scheme > 0)
        {
            int slash = path.IndexOf('/', scheme + 3);
            path = slash < 0 ? "/" : path[slash..];
        }

        return path.StartsWith('/') ? path : "/";
    }

    /// <summary>A capital letter. What follows a percent sign stays as it is.</summary>
    [GeneratedRegex("%..|[A-Z]")]
    private static partial Regex Capital();
}
