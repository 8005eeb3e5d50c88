using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Contracts;

public sealed class SpellingTests
{
    [Theory]
    [InlineData("ordrs", "jobs orders", "orders")]
    [InlineData("oredrs", "jobs orders", "orders")]
    [InlineData("ORDERS", "borders orders", "orders")]
    [InlineData("lsit", "set list", "list")]
    [InlineData("order.creatd", "order.cleared order.created order.creates", "order.created")]
    [InlineData("payments", "jobs orders", null)]
    [InlineData("q1", "q2", null)]
    [InlineData("", "a", null)]
    [InlineData("a-very-long-name-1234", "a-very-long-name-1678", "a-very-long-name-1678")]
    [InlineData("a-very-long-name-1234", "a-very-long-name-5678", null)]
    public void The_closest_candidate_is_found_if_it_is_close(string word, string candidates, string? expected) =>
        Spelling.Closest(word, candidates.Split(' ')).ShouldBe(expected);
}
