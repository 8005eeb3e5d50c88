using System.IO.Compression;

namespace RaftMQ.Http.WebConsole;

/// <summary>A file of the console. It is compressed once, when a browser first requests the file.</summary>
/// <param name="name">The path in the folder <c>Site</c>.</param>
internal sealed class SiteFile(string name, byte[] content)
{
    private readonly Lazy<byte[]> _compressed = new(() => Compress(content));

    public byte[] Content => content;

    /// <summary>
    /// The content, compressed with gzip. Brotli is not used, because browsers accept it only over TLS and on localhost.
    /// </summary>
    public byte[] Compressed => _compressed.Value;

    public string MediaType { get; } = Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".json" => "application/json",
        ".svg" => "image/svg+xml",
        _ => "text/plain; charset=utf-8",
    };

    private static byte[] Compress(byte[] content)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Optimal))
        {
            gzip.Write(content);
        }

        return compressed.ToArray();
    }
}
