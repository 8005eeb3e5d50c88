using System.Collections;
using System.Reflection;
using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.Tests;

internal static class PagesInspection
{
    /// <summary>How many items each leaf has.</summary>
    public static IReadOnlyList<int> LeafSizes<TKey, TValue>(this SortedPages<TKey, TValue> pages)
        where TKey : unmanaged, IComparable<TKey>
        where TValue : unmanaged, IPageValue => [.. pages.Capture().Leaves().Select(leaf => leaf.Count)];

    /// <summary>The size of each paged collection of an engine. Reflection finds them, so that none is forgotten.</summary>
    public static List<(Type Type, long Items, int Leaves)> CollectionsIn(QueueEngine engine)
    {
        const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        List<(Type, long, int)> found = [];
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var waiting = new Stack<object?>([engine.State, .. engine.State.Queues.InOrder]);
        while (waiting.TryPop(out object? next))
        {
            if (next?.GetType() is not { IsValueType: false } type || !seen.Add(next))
            {
                continue;
            }

            if (type.Name == typeof(SortedPages<,>).Name)
            {
                object captured = type.GetMethod("Capture")!.Invoke(next, null)!;
                var leaves = (IEnumerable<object>)captured.GetType().GetMethod("Leaves")!.Invoke(captured, null)!;
                found.Add((type, (long)type.GetProperty("Count")!.GetValue(next)!, leaves.Count()));
            }
            else if (type.Assembly == typeof(QueueEngine).Assembly)
            {
                Array.ForEach(type.GetFields(Fields), field => waiting.Push(field.GetValue(next)));
            }
            else if (next is IList list)
            {
                list.Cast<object?>().ToList().ForEach(waiting.Push);
            }
        }

        return found;
    }
}
