using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Mqtt.Wire;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>The tables of <see cref="Refusals"/>.</summary>
public sealed class RefusalCodeTests
{
    private static readonly Dictionary<ReasonCode, Reason[]> Expected = new()
    {
        [ReasonCode.NotAuthorized] = [Reason.NotAuthenticated, Reason.NotPermitted, Reason.TooManyFailedLogins],
        [ReasonCode.ServerBusy] =
        [
            Reason.NoLeader, Reason.NotReady, Reason.NotAMember, Reason.Standby, Reason.NotLeader, Reason.Stopping,
            Reason.OutcomeUnknown, Reason.Overloaded, Reason.DiskFull, Reason.NodesFull,
        ],
        [ReasonCode.QuotaExceeded] =
        [
            Reason.QueueFull, Reason.LimitReached, Reason.ClusterFull, Reason.MemoryFull, Reason.IdempotencyKeysFull,
            Reason.TooMuchWork,
        ],
        [ReasonCode.UnspecifiedError] = [Reason.Internal],
        [ReasonCode.AdministrativeAction] = [Reason.NoSuchVirtualHost],
        [ReasonCode.SessionTakenOver] = [Reason.QueueLocked],
        [ReasonCode.PacketTooLarge] = [Reason.MessageTooLarge],
        [ReasonCode.TopicFilterInvalid] = [Reason.BadQueueName],
    };

    [Fact]
    public void Each_problem_has_its_code_also_as_the_cause_of_another_problem()
    {
        foreach (Reason reason in Reason.All)
        {
            ReasonCode code = Expected.Keys.FirstOrDefault(
                each => Expected[each].Contains(reason), ReasonCode.ImplementationSpecificError);

            Refusals.Of(new ProblemException(new Problem(reason)))!.Code.ShouldBe(code, reason.Token);
            Refusals.Of(new Problem(Reason.PartlyDone) { Cause = new Problem(reason) }).Code.ShouldBe(code, reason.Token);
        }
    }

    [Fact]
    public void The_client_learns_nothing_about_an_internal_error()
    {
        Refusals.Of(new Problem(Reason.Internal, "secret")).Message.ShouldNotContain("secret");
        Refusals.Of(new InvalidOperationException()).ShouldBeNull();
    }

    [Fact]
    public void Only_the_codes_that_an_acknowledgement_may_have_leave_the_connection_open() =>
        Enum.GetValues<ReasonCode>().Where(code => !Refusals.EndsConnection(new MqttException(code, "")))
            .Select(code => (int)code).ShouldBe([0x83, 0x87, 0x8F, 0x90, 0x97]);

    [Fact]
    public void The_codes_for_which_a_client_should_try_again_become_Server_Unavailable_in_CONNACK() =>
        Enum.GetValues<ReasonCode>().Where(code => Refusals.ForConnAck(code) != code)
            .Select(code => ((int)code, (int)Refusals.ForConnAck(code)))
            .ShouldBe([(0x89, 0x88), (0x8B, 0x88), (0x8E, 0x88), (0x98, 0x88)]);
}
