using System.Collections;

namespace RaftMQ.Replica.Events;

/// <summary>
/// A list in an event. It equals every list with the same items in the same order, so that events can be compared.
/// </summary>
/// <param name="items">The items. They are copied.</param>
public sealed class EventList<T>(IEnumerable<T> items) : IReadOnlyList<T>, IEquatable<EventList<T>>
{
    private readonly T[] _items = [.. items];

    public int Count => _items.Length;

    public T this[int index] => _items[index];

    public IEnumerator<T> GetEnumerator() => ((IEnumerable<T>)_items).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    public bool Equals(EventList<T>? other) => other is not null && _items.SequenceEqual(other._items);

    public override bool Equals(object? obj) => Equals(obj as EventList<T>);

    public override int GetHashCode() => _items.Length;

    public override string ToString() => string.Join(", ", _items);
}
