using Microsoft.AspNetCore.Routing.Patterns;

namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Decodes and checks the names in request paths. Kestrel decodes a path except for <c>%2F</c>, so the names "a/b" and "a%2Fb"
/// would look the same. Therefore the router gets the encoded path, and the route values are decoded once, after routing.
/// </summary>
internal static class RoutePaths
{
    /// <summary>The parameter that names a virtual host, in a path or in a query.</summary>
    public const string VirtualHost = "vhost";

    /// <summary>
    /// Replaces the decoded path of a request with the path as the client sent it. The request target may also be a whole URL or
    /// <c>*</c> (RFC 9112, 3.2).
    /// </summary>
    public static void UseEncodedPath(HttpContext context)
    {
        string target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        int query = target.IndexOf('?');
        string path = query < 0 ? target : target[..query];
        int scheme = path.StartsWith('/') ? -1 : path.IndexOf("://", StringComparison.Ordinal);
        if (scheme > 0)
        {
            int slash = path.IndexOf('/', scheme + 3);
            path = slash < 0 ? "/" : path[slash..];
        }

        // Use the constructor, because the implicit conversion from string would decode the path.
        context.Request.Path = new PathString(path.StartsWith('/') ? path : "/");
    }

    /// <summary>
    /// Decodes the route values. A plus sign means a space only in forms, so a plus sign in a path is not changed (RFC 3986,
    /// 2.1).
    /// </summary>
    /// <exception cref="ProblemException">A value is not percent-encoded UTF-8.</exception>
    public static void DecodeValues(HttpContext context)
    {
        if (context.Request.Path.Value!.Contains('%') && context.GetEndpoint() is RouteEndpoint route)
        {
            foreach (RoutePatternParameterPart parameter in route.RoutePattern.Parameters.Where(each => !each.IsCatchAll))
            {
                context.Request.RouteValues[parameter.Name] = Decode(context.RouteText(parameter.Name));
            }
        }
    }

    /// <summary>Returns a decoded route value, for handlers that take only an <c>HttpContext</c>.</summary>
    public static string RouteText(this HttpContext context, string parameter) => (string)context.Request.RouteValues[parameter]!;

    /// <summary>Checks the name of something that <c>/v1</c> can create. The name must not have a slash.</summary>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static string NewName(string name) =>
        QueueNames.Check(name) is { } problem ? throw new ProblemException(problem) : name;

    /// <summary>Checks the name of a queue or exchange that the request does not create. The name may have slashes.</summary>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static Utf8Text ExistingName(string name) =>
        QueueNames.CheckExisting(name) is { } problem ? throw new ProblemException(problem) : Utf8Text.Of(name);

    /// <summary>A queue in the virtual host of the session. Its name may have slashes.</summary>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static QueueName QueueNamed(this BrokerSession session, string name) =>
        new(ExistingName(name).Bytes, session.VirtualHost.Id);

    /// <summary>Checks the name of a stored user.</summary>
    /// <exception cref="ProblemException">No stored user can have this name.</exception>
    public static string UserName(string name)
    {
        UserRules.RequireName(name);
        return name;
    }

    private static string Decode(string encoded)
    {
        // Kestrel accepts only ASCII in the request line, and limits its length to 4 KiB.
        Span<byte> bytes = new byte[encoded.Length];
        int length = 0;
        for (int i = 0; i < encoded.Length; i++)
        {
            if (encoded[i] != '%')
            {
                bytes[length++] = (byte)encoded[i];
                continue;
            }

            if (i + 2 >= encoded.Length || !char.IsAsciiHexDigit(encoded[i + 1]) || !char.IsAsciiHexDigit(encoded[i + 2]))
            {
                throw new ProblemException(QueueNames.Refused("a percent sign is not followed by two hexadecimal digits"));
            }

            Convert.FromHexString(encoded.AsSpan(i + 1, 2), bytes[length++..], out _, out _);
            i += 2;
        }

        return Utf8.IsValid(bytes[..length]) ? Encoding.UTF8.GetString(bytes[..length])
            : throw new ProblemException(QueueNames.Refused("it is not UTF-8 after percent-decoding"));
    }
}
