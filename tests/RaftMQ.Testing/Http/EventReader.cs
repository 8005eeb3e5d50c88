using System.Net.ServerSentEvents;
using System.Text.Json;

namespace RaftMQ.Testing.Http;

/// <summary>Reads an event stream with the parser of .NET.</summary>
internal sealed class EventReader(Stream stream) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly IAsyncEnumerator<SseItem<string>> _events = SseParser.Create(stream).EnumerateAsync().GetAsyncEnumerator();

    /// <summary>Skips events until an event has this name and matches the condition.</summary>
    public Task<JsonElement> NextAsync(string name, Func<JsonElement, bool>? matches = null) =>
        FindAsync(name, matches).WaitAsync(Patience);

    /// <summary>The names of the next events.</summary>
    public async Task<List<string>> NamesAsync(int count)
    {
        var names = new List<string>();
        while (names.Count < count && await _events.MoveNextAsync().AsTask().WaitAsync(Patience))
        {
            names.Add(_events.Current.EventType);
        }

        return names;
    }

    public async Task ShouldEndAsync(string reason)
    {
        (await NextAsync("end")).GetProperty("reason").GetString().ShouldBe(reason);
        (await _events.MoveNextAsync().AsTask().WaitAsync(Patience)).ShouldBeFalse();
    }

    public void Dispose() => stream.Dispose();

    private async Task<JsonElement> FindAsync(string name, Func<JsonElement, bool>? matches)
    {
        while (true)
        {
            (await _events.MoveNextAsync()).ShouldBeTrue($"the stream has ended before the event {name}");
            var data = JsonElement.Parse(_events.Current.Data);
            if (_events.Current.EventType == name && (matches?.Invoke(data) ?? true))
            {
                return data;
            }
        }
    }
}
