namespace RaftMQ.Queues.Routing;

/// <summary>
/// The bindings of a headers exchange. A hash index finds the candidates for a message, and each candidate is then compared with
/// the message. So a collision costs time, but never changes a route.
/// </summary>
/// <remarks>
/// A binding is stored under the sum of the hashes of the headers that it needs together (<see cref="HeadersPattern.Terms"/>).
/// A message looks up each of its headers, and each combination of names that some binding needs. The bindings of an exchange
/// usually differ in their values, and have few such combinations.
/// </remarks>
internal sealed class HeadersBindings : IBindingIndex
{
    /// <summary>Comparing so many bindings is faster than looking up the headers of a usual message.</summary>
    private const int MaxScanned = 8;

    private readonly Dictionary<Binding, HeadersPattern> _patterns = [];
    private readonly SortedSet<Entry> _byKey = [];

    /// <summary>The number of bindings for each combination of two or more names. The key is a table of these names.</summary>
    private readonly Dictionary<Utf8Text, int> _combinations = [];
    private int _termsOfOneHeader;

    /// <summary>How the keys of <see cref="_byKey"/> are computed; see <see cref="HeadersPattern.HashOf"/>.</summary>
    private bool _hashesBytes = true;

    public void Add(Binding binding)
    {
        var pattern = new HeadersPattern(binding.Arguments);
        _patterns.Add(binding, pattern);
        foreach (Field[] term in pattern.Terms())
        {
            _byKey.Add(new Entry(KeyOf(term), binding.Id, binding));
            Count(term, 1);
        }
    }

    public void Remove(Binding binding)
    {
        foreach (Field[] term in _patterns[binding].Terms())
        {
            _byKey.Remove(new Entry(KeyOf(term), binding.Id));
            Count(term, -1);
        }

        _patterns.RemoveAndShrink(binding);
    }

    public void Find(RouteSearch search)
    {
        bool usesIndex = search.Features.IndexesHeaders && _patterns.Count > MaxScanned;
        if (usesIndex && _hashesBytes != search.Features.MatchesHeadersByContent)
        {
            Rehash(search.Features.MatchesHeadersByContent);
        }

        foreach (Binding binding in usesIndex ? CandidatesOf(search).Distinct() : _patterns.Keys)
        {
            if (!search.TrySpend(Work.Comparison))
            {
                return;
            }

            if (_patterns[binding].Matches(search))
            {
                search.Found.Add(binding);
            }
        }
    }

    /// <summary>The candidates count as work, so an old log must find the same candidates as the release that wrote it.</summary>
    private void Rehash(bool hashesBytes)
    {
        _hashesBytes = hashesBytes;
        _byKey.Clear();
        foreach ((Binding binding, HeadersPattern pattern) in _patterns)
        {
            foreach (Field[] term in pattern.Terms())
            {
                _byKey.Add(new Entry(KeyOf(term), binding.Id, binding));
            }
        }
    }

    private ulong KeyOf(Field[] term) => term.Aggregate(0UL, (sum, field) => sum + HeadersPattern.HashOf(field, _hashesBytes));

    /// <summary>Null if the message lacks one of the headers.</summary>
    private ulong? KeyOf(FieldTable names, RouteSearch search)
    {
        ulong sum = 0;
        foreach (Field name in names)
        {
            if (!search.TrySpend(Work.Visit) || !search.Headers.TryGetValue(new Utf8Text(name.Name), out Field header))
            {
                return null;
            }

            sum += HeadersPattern.HashOf(header, _hashesBytes);
        }

        return sum;
    }

    private IEnumerable<Binding> CandidatesOf(RouteSearch search)
    {
        foreach (ulong key in KeysOf(search))
        {
            foreach (Entry entry in _byKey.GetViewBetween(new Entry(key, 0), new Entry(key, uint.MaxValue)))
            {
                if (!search.TrySpend(Work.Comparison))
                {
                    yield break;
                }

                yield return entry.Binding!;
            }
        }
    }

    /// <summary>Reads the headers only if a binding has a condition, because a dead letter must first load them.</summary>
    private IEnumerable<ulong> KeysOf(RouteSearch search)
    {
        yield return KeyOf([]);
        foreach (Field header in _termsOfOneHeader > 0 ? search.Headers.Values : Enumerable.Empty<Field>())
        {
            if (!search.TrySpend(Work.Seek))
            {
                yield break;
            }

            yield return HeadersPattern.HashOf(header, _hashesBytes);
        }

        foreach (Utf8Text names in _combinations.Keys)
        {
            ulong? key = KeyOf(new FieldTable(names.Bytes), search);
            if (!search.TrySpend(key is null ? 0 : Work.Seek))
            {
                yield break;
            }

            if (key is not null)
            {
                yield return key.Value;
            }
        }
    }

    private void Count(Field[] term, int change)
    {
        _termsOfOneHeader += term.Length == 1 ? change : 0;
        if (term.Length < 2)
        {
            return;
        }

        var names = new Utf8Text(FieldTable.Join(term.Select(field => new Field(field.Name, 'V', default))).Encoded);
        if ((CollectionsMarshal.GetValueRefOrAddDefault(_combinations, names, out _) += change) == 0)
        {
            _combinations.RemoveAndShrink(names);
        }
    }

    /// <param name="Binding">Null in the bound of a search.</param>
    private readonly record struct Entry(ulong Key, uint BindingId, Binding? Binding = null) : IComparable<Entry>
    {
        public int CompareTo(Entry other) => (Key, BindingId).CompareTo((other.Key, other.BindingId));
    }
}
