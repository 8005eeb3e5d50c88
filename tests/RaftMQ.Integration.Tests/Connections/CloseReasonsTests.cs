using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Session;
using RaftMQ.Connections;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Connections;

public sealed class CloseReasonsTests : ConnectionTest
{
    [Fact]
    public void Each_problem_of_the_node_has_its_text_and_a_problem_of_the_request_has_none()
    {
        (Reason Reason, string Part)[] ofNode =
        [
            (Reason.NoLeader, "no leader"), (Reason.NotReady, "no leader"), (Reason.NotAMember, "no leader"),
            (Reason.Standby, "standby"), (Reason.NotLeader, "cannot do this now"), (Reason.Stopping, "stopping"),
            (Reason.OutcomeUnknown, "may have been executed"), (Reason.Overloaded, "overloaded"),
            (Reason.DiskFull, "disk is full"), (Reason.NodesFull, "disk is full"),
        ];

        foreach ((Reason reason, string part) in ofNode)
        {
            CloseReasons.OfNode(new Problem(reason)).ShouldNotBeNull().ShouldContain(part);
            CloseReasons.IsNoLeader(new Problem(reason)).ShouldBe(part == "no leader");
        }

        CloseReasons.OfNode(new Problem(Reason.QueueFull)).ShouldBeNull();
    }

    [Fact]
    public void Each_end_of_a_session_has_its_text()
    {
        Dictionary<SessionEnd, string> parts = new()
        {
            [SessionEnd.Lost] = "no leader",
            [SessionEnd.CutOff] = "cut off",
            [SessionEnd.LoginEnded] = "user 'guest' has ended",
            [SessionEnd.VirtualHostDeleted] = "vhost '/' is deleted",
            [SessionEnd.TakenOver] = "same client id",
        };

        foreach (SessionEnd end in Enum.GetValues<SessionEnd>())
        {
            CloseReasons.Of(end, Connection.Session).ShouldContain(parts[end]);
        }
    }
}
