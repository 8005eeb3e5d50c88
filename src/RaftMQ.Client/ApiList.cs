using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftMQ.Client;

/// <summary>Reads a list that the API sends in pages.</summary>
internal static class ApiList
{
    private const int PageSize = 1_000;

    /// <summary>Reads all pages.</summary>
    /// <param name="api">The node.</param>
    /// <param name="name">The path of the list, and its name in the answers.</param>
    /// <param name="search">A part of the names; null for all.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>One answer with everything, without <c>next</c>.</returns>
    public static async Task<JsonElement> ReadAsync(ApiClient api, string name, string? search, CancellationToken cancellation)
    {
        var items = new JsonArray();
        string? after = null;
        do
        {
            string path = $"{name}?limit={PageSize}{Parameter("search", search)}{Parameter("after", after)}";
            JsonElement page = await api.SendAsync(HttpMethod.Get, path, null, cancellation);
            foreach (JsonElement item in page.GetProperty(name).EnumerateArray())
            {
                items.Add(JsonObject.Create(item));
            }

            after = page.GetProperty("next").GetString();
        }
        while (after is not null);

        return ApiJson.ElementOf(new JsonObject { [name] = items });
    }

    private static string Parameter(string name, string? value) =>
        value is null ? "" : $"&{name}={Uri.EscapeDataString(value)}";
}
