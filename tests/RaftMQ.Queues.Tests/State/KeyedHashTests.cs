using System.IO.Hashing;
using System.Runtime.InteropServices;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Groups;

namespace RaftMQ.Queues.Tests.State;

/// <summary>A client chooses names that have the same XXH3 hash, in both its forms of 64 and 128 bits.</summary>
public sealed class KeyedHashTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void The_names_of_this_class_collide_without_a_key()
    {
        XxHash3.HashToUInt64(Name(1)).ShouldBe(XxHash3.HashToUInt64(Name(2)));
        XxHash128.HashToUInt128(Name(1)).ShouldBe(XxHash128.HashToUInt128(Name(2)));
    }

    [Fact]
    public void Chosen_names_are_spread_over_the_buckets_of_a_table()
    {
        ShouldSpread(i => new Utf8Text(Name(i)).GetHashCode());
        ShouldSpread(i => new QueueName(Name(i)).GetHashCode());
        ShouldSpread(i => FieldTable.Join([new Field(Name(i), 'V', default)]).GetHashCode());
    }

    [Fact]
    public void Every_byte_of_a_name_of_odd_length_counts() =>
        ShouldSpread(i => new Utf8Text(new byte[] { 0, (byte)(i >> 8), (byte)i }).GetHashCode());

    [Fact]
    public void Chosen_numbers_are_spread_over_the_buckets_of_a_table()
    {
        ShouldSpread(i => KeyedHash.ComparerOf<uint>().GetHashCode((uint)i * 1_103));
        ShouldSpread(i => KeyedHash.ComparerOf<long>().GetHashCode(((long)i << 32) + i));
    }

    [Fact]
    public void Chosen_deduplication_ids_do_not_count_as_equal()
    {
        _engine.Declare("q", QueueSettings.Default with { DeduplicationWindowMs = 60_000 });

        _engine.Do(TestEngine.Message("q", "a") with { Id = Name(1) });
        _engine.Do(TestEngine.Message("q", "b") with { Id = Name(2) });

        _engine.Engine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void Chosen_request_keys_do_not_count_as_equal()
    {
        _engine.Declare("q");
        Publish publish = TestEngine.Message("q", "a");

        _engine.DoTogether(Request.Encode(publish, Name(1)), Request.Encode(publish, Name(2)));

        _engine.Engine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void Chosen_groups_do_not_block_each_other()
    {
        _engine.Declare("q", QueueSettings.Default with { MaxPerGroup = 1 });

        _engine.Do(GroupingTests.Grouped("a", Name(1)));
        _engine.Do(GroupingTests.Grouped("b", Name(2)));

        _engine.Receive("q", max: 2).Length.ShouldBe(2);
    }

    /// <summary>Asserts that 1,000 keys leave no long chain in a table of 1,103 buckets.</summary>
    private static void ShouldSpread(Func<int, int> hashOf) =>
        Enumerable.Range(0, 1_000).CountBy(i => (uint)hashOf(i) % 1_103).Max(bucket => bucket.Value).ShouldBeLessThan(16);

    /// <summary>The constants are words of XXH3's public secret. They make each of its multiplications 0.</summary>
    private static byte[] Name(int number)
    {
        const ulong First = 0xBE4BA423396CFEB8;
        const ulong Second = 0x78E5C0CC4EE679CB;
        ulong[] words =
            [First, (ulong)number - First, Second, (ulong)number - Second, 0x8E2443F7744608B8, 0, 0xDB979083E96DD4DE, 0];
        return MemoryMarshal.AsBytes(words.AsSpan()).ToArray();
    }
}
