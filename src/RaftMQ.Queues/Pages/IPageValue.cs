namespace RaftMQ.Queues.Pages;

internal interface IPageValue
{
    /// <summary>How many bytes of the log the value refers to. The collection keeps the sum.</summary>
    uint Bytes { get; }
}
