using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

public sealed class ClientSocketsTests
{
    [Theory]
    [InlineData(0, 700)]
    [InlineData(100, 700)]
    [InlineData(300, 500)]
    [InlineData(700, 100)]
    [InlineData(732, 100)]
    public void One_kind_of_client_gets_what_the_other_leaves_and_always_an_eighth(int ofOtherKind, int room) =>
        new ClientSockets(maxOfEach: 700, maxTogether: 800).RoomBeside(ofOtherKind).ShouldBe(room);

    [Fact]
    public void With_enough_open_files_the_kinds_do_not_limit_each_other() =>
        new ClientSockets(maxOfEach: 700, maxTogether: int.MaxValue).RoomBeside(700).ShouldBe(700);
}
