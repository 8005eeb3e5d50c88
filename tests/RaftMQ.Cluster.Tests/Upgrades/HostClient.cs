using System.Net;
using System.Text.Json.Nodes;
using RabbitMQ.Client;

namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>A client of one virtual host at one node.</summary>
internal sealed class HostClient(ServeCluster cluster, int node, string host)
{
    private static readonly HttpClient Http = new() { DefaultRequestHeaders = { { "Authorization", "Basic Z3Vlc3Q6Z3Vlc3Q=" } } };

    public Machine Machine => cluster.MachineOf(node);

    /// <param name="request">
    /// The method and the path. A relative path, as in "PUT queues/jobs", belongs to /v1 and to the virtual host.
    /// </param>
    /// <param name="mayBeRefused">Whether a refusal by a limit or a full queue is expected.</param>
    /// <param name="key">The idempotency key.</param>
    /// <exception cref="HttpRequestException">The request has failed.</exception>
    public async Task<JsonNode> SendAsync(string request, object? body = null, bool mayBeRefused = false, string? key = null)
    {
        string[] words = request.Split(' ');
        string path = words[1].StartsWith('/') ? words[1] : $"/v1/{words[1]}?vhost={Uri.EscapeDataString(host)}";
        using var message = new HttpRequestMessage(new HttpMethod(words[0]), new Uri(cluster[node].Url, path));
        message.Content = body is null ? null : JsonContent.Create(body);
        if (key is not null)
        {
            message.Headers.Add("Idempotency-Key", key);
        }

        using HttpResponseMessage response = await Http.SendAsync(message);
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode || (mayBeRefused && (int)response.StatusCode is 409 or 413 or 429 or 507)
            ? JsonNode.Parse(text.Length == 0 ? "{}" : text)!
            : throw new HttpRequestException($"{request} at node {node}: {text}", null, response.StatusCode);
    }

    public Task CreateHostAsync() => SendAsync($"PUT /v1/vhosts/{host}");

    /// <summary>How much of a limit the virtual host uses.</summary>
    public async Task<long> UsedAsync(string limit) =>
        (long)(await SendAsync($"GET /v1/vhosts/{host}/limits"))["limits"]!.AsArray()
            .Single(each => (string?)each!["name"] == limit)!["used"]!;

    public Task<IConnection> ConnectAsync(string user = "guest", string password = "guest")
    {
        IPEndPoint address = Machine.Amqp!;
        var factory = new ConnectionFactory
        {
            HostName = address.Address.ToString(),
            Port = address.Port,
            VirtualHost = host,
            UserName = user,
            Password = password,
            AutomaticRecoveryEnabled = false,
        };
        return factory.CreateConnectionAsync();
    }
}
