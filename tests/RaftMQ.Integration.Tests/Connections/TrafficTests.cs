using Microsoft.Extensions.Time.Testing;
using RaftMQ.Connections;

namespace RaftMQ.Integration.Tests.Connections;

public sealed class TrafficTests
{
    /// <summary>The client publishes 2 and receives 6 messages in each of its first ten seconds.</summary>
    [Theory]
    [InlineData(1, 2, 6)]
    [InlineData(5, 2, 6)]
    [InlineData(10, 2, 6)]
    [InlineData(14, 1.1, 3.3)]
    [InlineData(15, 0, 0)]
    public void The_rates_cover_the_last_five_to_ten_seconds(int seconds, double published, double delivered)
    {
        var clock = new FakeTimeProvider();
        var traffic = new Traffic(clock);
        for (int second = 0; second < seconds; second++)
        {
            for (int i = 0; i < 2 && second < 10; i++)
            {
                traffic.OnPublished();
                traffic.OnDelivered();
                traffic.OnDelivered();
                traffic.OnDelivered();
            }

            clock.Advance(TimeSpan.FromSeconds(1));
            traffic.OnTick();
        }

        traffic.Rates.ShouldBe((published, delivered));
    }

    [Fact]
    public void A_new_connection_divides_by_one_second()
    {
        var traffic = new Traffic(new FakeTimeProvider());
        traffic.OnPublished();
        traffic.Rates.ShouldBe((1d, 0d));
    }
}
