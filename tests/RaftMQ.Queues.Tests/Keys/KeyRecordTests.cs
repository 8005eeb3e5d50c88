using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Keys;

namespace RaftMQ.Queues.Tests.Keys;

public sealed class KeyRecordTests
{
    [Fact]
    public void A_new_kind_gets_a_free_code_and_the_old_kinds_keep_theirs()
    {
        OperationKind[] keyed = [(OperationKind)1, (OperationKind)2, (OperationKind)31, (OperationKind)33, (OperationKind)200];

        byte[] codes = KeyRecord.CodesOf(keyed);

        keyed.Select(kind => (int)codes[(int)kind]).ShouldBe([1, 2, 31, 0, 3]);
    }
}
