using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.Tests.Pages;

/// <summary>
/// Random changes against a <see cref="SortedDictionary{TKey,TValue}"/>, with captures that are read while the collection
/// changes.
/// </summary>
public sealed class SortedPagesTests
{
    private const int Changes = 4_000;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, Effort.Of(quick: 3, gate: 12, full: 60))];

    public static TheoryData<KeyOrder> Orders => [.. Enum.GetValues<KeyOrder>()];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void It_holds_what_a_sorted_dictionary_holds(int seed)
    {
        var random = new Random(seed);
        var pair = new PagesWithModel();
        for (int i = 0; i < Changes; i++)
        {
            // Phases of growth and shrinkage reach trees of several levels, and empty ones.
            bool grows = random.Next(100) < ((i / 700) % 2 == 0 ? 75 : 20);
            if (grows || pair.Model.Count == 0)
            {
                pair.Add(PickNewKey(random, seed % 5, pair.Model), random.Next());
            }
            else if (random.Next(5) == 0)
            {
                pair.Replace(PickKey(random, pair.Model), random.Next());
            }
            else
            {
                pair.Remove(seed % 2 == 0 ? pair.Model.Keys.First() : PickKey(random, pair.Model));
            }

            pair.CheckAround((ulong)random.Next(20_000));
            if (random.Next(60) == 0)
            {
                pair.Capture();
            }

            if (random.Next(60) == 0)
            {
                pair.EndCapture(random.Next(8));
            }
        }

        pair.CheckAll();
    }

    [Fact]
    public void A_queue_has_full_leaves()
    {
        var pages = NewPages(out _);
        for (ulong i = 0; i < 6_400; i++)
        {
            pages.Add(i, new Value(1));
        }

        pages.LeafSizes().ShouldAllBe(size => size == Page<ulong, Value>.MaxItems);
    }

    [Fact]
    public void Messages_that_return_to_the_front_fill_leaves_too()
    {
        var pages = NewPages(out _);
        for (ulong i = 6_400; i > 0; i--)
        {
            pages.Add(i, new Value(1));
        }

        pages.LeafSizes().Average().ShouldBeGreaterThan(60);
    }

    [Fact]
    public void Leaves_are_merged_after_most_items_were_removed()
    {
        var pages = NewPages(out _);
        for (ulong i = 0; i < 64_000; i++)
        {
            pages.Add(i, new Value(1));
        }

        for (ulong i = 0; i < 64_000; i++)
        {
            if (i % 64 != 0)
            {
                pages.Remove(i);
            }
        }

        pages.Count.ShouldBe(1_000);
        pages.LeafSizes().Average().ShouldBeGreaterThan(24);
    }

    [Theory, Slow]
    [MemberData(nameof(Orders))]
    public void Pages_stay_four_fifths_full_in_any_order_of_inserts_and_removals(KeyOrder order)
    {
        var pages = NewPages(out CaptureVersions versions);
        int[] keys = order.Keys(40_000);
        Change(keys, key => pages.Add(key, new Value(1)));
        versions.Begin();
        CapturedPages<ulong, Value> captured = pages.Capture();

        Change(keys.Where(key => key % 3 == 0), key => pages.Remove(key));
        Change(keys.Where(key => key % 3 != 0 && key % 64 != 0), key => pages.Remove(key));
        Change(keys.Where(key => key % 3 == 0).Reverse(), key => pages.Add(key, new Value(1)));

        captured.Items().Select(item => (int)item.Key).SequenceEqual(keys.Order()).ShouldBeTrue("a capture does not change");
        keys.ShouldAllBe(key => Contains(pages, key) == (key % 3 == 0 || key % 64 == 0));

        void Change(IEnumerable<int> changed, Action<ulong> change)
        {
            foreach (int[] chunk in changed.Chunk(97))
            {
                Array.ForEach(chunk, key => change((ulong)key));
                ShouldBeFilled(pages.Capture().Root!);
            }
        }
    }

    /// <summary>Ranges are thinned out and filled again, so that sparse leaves meet at the ends of merged branches.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Pages_stay_four_fifths_full_when_ranges_come_and_go(int seed)
    {
        var random = new Random(seed);
        var pages = NewPages(out _);
        bool[] isThere = new bool[60_000];
        for (int round = 0; round < 120; round++)
        {
            int[] keys = ((KeyOrder)random.Next(Orders.Count)).Keys(random.Next(1, 9_000));
            (int first, int spared, bool adds) = (random.Next(50_000), random.Next(2, 3_000), round < 20 || round % 3 == 0);
            foreach (int key in keys.Select(key => first + key).Where(key => key % spared != 0 && isThere[key] != adds))
            {
                isThere[key] = adds;
                if (adds)
                {
                    pages.Add((ulong)key, new Value(1));
                }
                else
                {
                    pages.Remove((ulong)key);
                }
            }

            ShouldBeFilled(pages.Capture().Root!);
        }

        Enumerable.Range(0, isThere.Length).ShouldAllBe(key => Contains(pages, key) == isThere[key]);
    }

    [Fact]
    public void The_same_items_have_the_same_hash_in_any_order_of_changes()
    {
        var one = NewPages(out _);
        var other = NewPages(out _);
        for (ulong i = 0; i < 500; i++)
        {
            one.Add(i, new Value((uint)i));
            other.Add(499 - i, new Value((uint)(499 - i)));
        }

        other.Hash.ShouldBe(one.Hash);
        other.Replace(7, new Value(8));
        other.Hash.ShouldNotBe(one.Hash);
    }

    [Fact]
    public void Items_count_until_their_collection_is_cleared()
    {
        var store = new PageStore<ulong, Value>(new CaptureVersions(), maxFreeItems: 0);
        var pages = new SortedPages<ulong, Value>(store, seed: 7);
        var other = new SortedPages<ulong, Value>(store, seed: 8);
        other.Add(1, new Value(5));
        var random = new Random(1);
        for (int i = 0; i < 20_000; i++)
        {
            ulong key = (ulong)random.Next(5_000);
            if (pages.TryGet(key, out _))
            {
                pages.Remove(key);
            }
            else
            {
                pages.Add(key, new Value(1));
            }
        }

        store.Items.ShouldBe(pages.Count + 1);
        store.LogBytes.ShouldBe(pages.Count + 5);

        pages.Clear();

        (store.Items, store.LogBytes).ShouldBe((1, 5));
    }

    [Fact]
    public void Steady_traffic_allocates_nothing()
    {
        var pages = NewPages(out _);
        long allocated = 0;
        for (ulong i = 0; i < 300_000; i++)
        {
            if (i == 100_000)
            {
                allocated = GC.GetAllocatedBytesForCurrentThread();
            }

            pages.Add(i, new Value(1));
            if (i >= 1_000)
            {
                pages.Remove(i - 1_000);
            }
        }

        (GC.GetAllocatedBytesForCurrentThread() - allocated).ShouldBeLessThan(10_000);
    }

    [Fact]
    public void A_change_of_a_missing_item_is_a_broken_invariant()
    {
        var pages = NewPages(out _);
        pages.Add(1, new Value(1));

        Should.Throw<InvalidOperationException>(() => pages.Add(1, new Value(2)));
        Should.Throw<InvalidOperationException>(() => pages.Remove(2));
        Should.Throw<InvalidOperationException>(() => pages.Replace(0, new Value(2)));
    }

    private static SortedPages<ulong, Value> NewPages(out CaptureVersions versions)
    {
        versions = new CaptureVersions();
        return new SortedPages<ulong, Value>(new PageStore<ulong, Value>(versions, 100_000), seed: 7);
    }

    private static bool Contains(SortedPages<ulong, Value> pages, int key) => pages.TryGet((ulong)key, out _);

    /// <summary>Asserts for each branch that no six neighbouring children would fit into five, with eight places left.</summary>
    private static void ShouldBeFilled(Page<ulong, Value> page)
    {
        if (page.Children is null)
        {
            return;
        }

        Page<ulong, Value>[] children = page.Children[..page.Count];
        int width = Math.Min(6, children.Length);
        Enumerable.Range(0, children.Length - width + 1).Min(first => children[first..(first + width)].Sum(child => child.Count))
            .ShouldBeGreaterThan(((width - 1) * 64) - 8);
        Array.ForEach(children, ShouldBeFilled);
    }

    private static ulong PickKey(Random random, SortedDictionary<ulong, Value> model) =>
        model.Keys.ElementAt(random.Next(model.Count));

    private static ulong PickNewKey(Random random, int shape, SortedDictionary<ulong, Value> model)
    {
        ulong last = model.Count == 0 ? 10_000 : model.Keys.Last();
        ulong first = model.Count == 0 ? 10_000 : model.Keys.First();
        ulong key = shape switch
        {
            0 => last + 1,
            1 => first - 1,
            2 => random.Next(3) == 0 ? first - 1 : last + 1,
            _ => (ulong)random.Next(20_000),
        };
        while (model.ContainsKey(key))
        {
            key++;
        }

        return key;
    }

    internal readonly record struct Value(uint Bytes) : IPageValue;

    /// <summary>The collection, its model, and captures with copies of the model.</summary>
    private sealed class PagesWithModel
    {
        private readonly CaptureVersions _versions;
        private readonly SortedPages<ulong, Value> _pages;
        private readonly List<(CapturedPages<ulong, Value> Captured, KeyValuePair<ulong, Value>[] Model)> _captures = [];

        public PagesWithModel() => _pages = NewPages(out _versions);

        public SortedDictionary<ulong, Value> Model { get; } = [];

        public void Add(ulong key, int value)
        {
            _pages.Add(key, new Value((uint)value));
            Model.Add(key, new Value((uint)value));
        }

        public void Replace(ulong key, int value)
        {
            _pages.Replace(key, new Value((uint)value));
            Model[key] = new Value((uint)value);
        }

        public void Remove(ulong key)
        {
            _pages.Remove(key).ShouldBe(Model[key]);
            Model.Remove(key);
        }

        public void Capture()
        {
            _versions.Begin();
            _captures.Add((_pages.Capture(), [.. Model]));
        }

        /// <summary>Ends a capture; not always the oldest.</summary>
        public void EndCapture(int index)
        {
            if (index < _captures.Count)
            {
                CheckCaptures();
                _captures.RemoveAt(index);
                _versions.End();
            }
        }

        public void CheckAround(ulong key)
        {
            _pages.Count.ShouldBe(Model.Count);
            _pages.TryGet(key, out Value value).ShouldBe(Model.TryGetValue(key, out Value expected));
            value.ShouldBe(expected, $"the value of {key}");
            if (Model.Count < 200)
            {
                bool isThere = _pages.TryGetFrom(key, out ulong next, out _);
                isThere.ShouldBe(Model.Keys.Any(other => other >= key));
                next.ShouldBe(Model.Keys.FirstOrDefault(other => other >= key));
                _pages.TryGetFirst(out ulong first, out _).ShouldBe(Model.Count > 0);
                first.ShouldBe(Model.Keys.FirstOrDefault());
            }
        }

        public void CheckAll()
        {
            _pages.Capture().Items().ShouldBe(Model.Select(item => (item.Key, item.Value)));
            _pages.Hash.ShouldBe(_pages.ComputeHash());
            _pages.Bytes.ShouldBe(Model.Values.Sum(value => (long)value.Bytes));
            CheckCaptures();
        }

        private void CheckCaptures()
        {
            foreach ((CapturedPages<ulong, Value> captured, KeyValuePair<ulong, Value>[] model) in _captures)
            {
                captured.Count.ShouldBe(model.Length);
                captured
                    .Items()
                    .SequenceEqual(model.Select(item => (item.Key, item.Value)))
                    .ShouldBeTrue("a capture does not change");
            }
        }
    }
}
