using RaftMQ.Memory;

namespace RaftMQ.Queues.Tests;

[Collection("memory")]
public sealed class LargeArrayTests
{
    private readonly List<int> _collectionsAtAttempts = [];

    [Fact]
    public void A_failed_allocation_is_repeated_after_a_full_collection()
    {
        byte[] array = LargeArray.WithRetries(7, length => Allocate(length, failures: 2));

        array.Length.ShouldBe(7);
        _collectionsAtAttempts.Distinct().Count().ShouldBe(3);
    }

    [Fact]
    public void An_allocation_fails_after_three_attempts()
    {
        Should.Throw<OutOfMemoryException>(() => LargeArray.WithRetries(7, length => Allocate(length, failures: 3)));

        _collectionsAtAttempts.Count.ShouldBe(3);
    }

    [Fact]
    public void A_heap_that_is_really_full_is_not_collected_again()
    {
        Should.Throw<OutOfMemoryException>(
            () => LargeArray.WithRetries(7, length => Allocate(length, failures: 1), limitBytes: 1_000));

        _collectionsAtAttempts.Count.ShouldBe(1);
    }

    private byte[] Allocate(int length, int failures)
    {
        _collectionsAtAttempts.Add(GC.CollectionCount(GC.MaxGeneration));
        return _collectionsAtAttempts.Count <= failures ? throw new InsufficientMemoryException() : new byte[length];
    }
}
