using RaftMQ.Memory;

namespace RaftMQ.Queues.Tests;

[Collection("memory")]
public sealed class LargeArrayTests
{
    [Fact]
    public void A_failed_allocation_is_repeated_after_a_full_collection()
    {
        List<int> collections = [];

        byte[] array = LargeArray.Allocate(7, isPinned: false, (length, _) =>
        {
            collections.Add(GC.CollectionCount(GC.MaxGeneration));
            return collections.Count < 3 ? throw new InsufficientMemoryException() : new byte[length];
        });

        array.Length.ShouldBe(7);
        collections.Distinct().Count().ShouldBe(3);
    }

    [Fact]
    public void A_heap_that_is_really_full_fails_the_allocation() => Should.Throw<OutOfMemoryException>(
        () => LargeArray.Allocate(7, isPinned: false, (_, _) => throw new InsufficientMemoryException()));
}
