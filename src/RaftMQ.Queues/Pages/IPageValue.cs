namespace RaftMQ.Queues.Pages;

/// <summary>A value of a <see cref="SortedPages{TKey,TValue}"/>.</summary>
internal interface IPageValue
{
    /// <summary>How many bytes of the log the value refers to. The collection keeps the sum.</summary>
    uint Bytes { get; }
}
