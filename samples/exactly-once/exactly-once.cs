// Takes numbers from one queue and puts their squares into another, each exactly once.
// dotnet run [address of a node]
using System.Text.Json;

string node = args.Length > 0 ? args[0] : "http://127.0.0.1:8080";
using var http = new HttpClient();
while (true)
{
    try
    {
        // For 5 seconds nobody else gets these numbers.
        JsonElement received = await PostAsync(
            "queues/numbers/receive", new { maxMessages = 10, waitMs = 20_000, visibilityTimeoutMs = 5_000 });
        JsonElement[] numbers = [.. received.GetProperty("messages").EnumerateArray()];
        if (numbers.Length > 0)
        {
            // Accepts the numbers and publishes the squares, or does nothing.
            IEnumerable<string?> receipts = numbers.Select(number => number.GetProperty("receipt").GetString());
            await PostAsync("transactions", new
            {
                settle = new[] { new { queue = "numbers", outcome = "ack", receipts } },
                publish = numbers.Select(number => new { queue = "squares", body = SquareOf(number) }),
            });
            Console.WriteLine($"{numbers.Length} squares");
        }
    }
    catch (HttpRequestException error)
    {
        // If the transaction was executed, its numbers are gone. Otherwise they come again.
        Console.WriteLine(error.Message);
        await Task.Delay(1_000);
    }
}

static string SquareOf(JsonElement message)
{
    long number = long.Parse(message.GetProperty("body").GetString()!);
    return $"{number * number}";
}

async Task<JsonElement> PostAsync(string path, object request)
{
    using HttpResponseMessage response = await http.PostAsJsonAsync($"{node}/v1/{path}", request);
    string text = await response.Content.ReadAsStringAsync();
    return response.IsSuccessStatusCode ? JsonElement.Parse(text) : throw new HttpRequestException(text);
}
