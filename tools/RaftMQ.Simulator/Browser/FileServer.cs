using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Simulator.Browser;

/// <summary>Serves the files of a folder on a free port of the loopback address.</summary>
internal sealed class FileServer : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly Dictionary<string, string> _files;

    public FileServer(string folder)
    {
        _files = Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories)
            .ToDictionary(file => "/" + Path.GetRelativePath(folder, file).Replace('\\', '/'));
        _files["/"] = _files["/index.html"];
        Url = $"http://127.0.0.1:{FreePort()}/";
        _listener.Prefixes.Add(Url);
        _listener.Start();
    }

    public string Url { get; }

    /// <summary>Serves requests one after the other, until the token is cancelled.</summary>
    public void Serve(CancellationToken stop)
    {
        while (true)
        {
            IAsyncResult request = _listener.BeginGetContext(null, null);
            if (WaitHandle.WaitAny([stop.WaitHandle, request.AsyncWaitHandle]) == 0)
            {
                return;
            }

            Respond(_listener.EndGetContext(request));
        }
    }

    public void Dispose() => _listener.Close();

    private static int FreePort()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }

    private void Respond(HttpListenerContext context)
    {
        HttpListenerResponse response = context.Response;
        string? file = _files.GetValueOrDefault(context.Request.Url!.AbsolutePath);
        response.StatusCode = file is null ? 404 : 200;
        response.ContentType = Path.GetExtension(file) switch
        {
            ".html" => "text/html",
            ".css" => "text/css",
            ".js" => "text/javascript",
            ".wasm" => "application/wasm",
            _ => "application/octet-stream",
        };
        try
        {
            response.Close(file is null ? [] : File.ReadAllBytes(file), willBlock: true);
        }
        catch (Exception e) when (e is HttpListenerException or IOException or ObjectDisposedException)
        {
            // The browser has closed the connection, for example because the visitor left the page.
            response.Abort();
        }
    }
}
