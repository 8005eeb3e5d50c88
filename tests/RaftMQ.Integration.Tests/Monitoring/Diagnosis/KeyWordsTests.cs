using RaftMQ.Monitoring.Diagnosis;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

public sealed class KeyWordsTests
{
    [Theory]
    [InlineData("minibar.7.sale", ".minibar.7.sale", true)]
    [InlineData("minibar.7.sale", "v2.minibar.7.sales", true)]
    [InlineData("minibar.7.sale", "minibar.7.purchase", true)]
    [InlineData("minibar.7.sale", "minibar.8.sale", false)]
    [InlineData("hotel.minibar.sale", "hotel.elevator.alarm", false)]
    [InlineData("minibar", "elevator", false)]
    public void A_topic_replaces_another_only_if_at_most_one_word_has_changed(string before, string after, bool replaces) =>
        KeyWords.AreNearlyEqual(before, after).ShouldBe(replaces);
}
