using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Tests.Exchanges;

public sealed class BindingMakerTests
{
    [Theory]
    [InlineData(5, UserRole.Operator, "amq.topic", "b c")]
    [InlineData(5, UserRole.Admin, "amq.topic", "")]
    [InlineData(5, UserRole.None, "amq.direct", "")]
    [InlineData(4, UserRole.None, "amq.topic", "")]
    public void A_topic_binding_remembers_the_user_who_has_made_it(int version, UserRole role, string exchange, string made)
    {
        var test = new TestEngine(version);
        test.Declare("q");
        test.Do(new SetUser("ann") { Role = role });
        test.Do(Binding("of another user"));
        test.Sender = "ann";

        Array.ForEach(["of another user", "a", "b", "c"], key => test.Do(Binding(key)));
        test.Do(Binding("a") with { Removes = true });

        string.Join(' ', test.Engine.BindingsMadeBy("ann").Select(each => each.RoutingKey)).ShouldBe(made);

        Bind Binding(string key) => new(0, Utf8Text.Of(exchange), Utf8Text.Of("q"), Utf8Text.Of(key));
    }
}
