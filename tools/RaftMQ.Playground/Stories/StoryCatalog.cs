namespace RaftMQ.Playground.Stories;

/// <summary>All stories, in the order in which they are best read.</summary>
internal static class StoryCatalog
{
    public static IEnumerable<Story> All() =>
    [
        ElectionStories.Election(), ElectionStories.SplitVote(), LogStories.Replication(), LogStories.Partition(),
        FigureEight.Story(), QueueStories.LostConfirmation(), QueueStories.DeadConsumer(), UpkeepStories.Compaction(),
        UpkeepStories.Members(),
    ];

    /// <exception cref="FormatException">There is no such story.</exception>
    public static Story Find(string name) => All().FirstOrDefault(story => story.Name == name) ?? throw new FormatException(
        $"there is no story \"{name}\"; use one of {string.Join(", ", All().Select(story => story.Name))}");

    /// <summary>Returns the story for free play, which has no steps.</summary>
    public static Story FreePlay(Address address) => new(string.Empty, string.Empty, address.Nodes) { Seed = address.Seed };
}
