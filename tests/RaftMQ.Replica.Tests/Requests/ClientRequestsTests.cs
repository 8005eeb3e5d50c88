using RaftMQ.Consensus;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>How requests on a follower end, without the rest of the replica.</summary>
public sealed class ClientRequestsTests
{
    private readonly FollowerContext _node = new(commands: [[], [], [], []]);
    private readonly ReadTracker _reads;
    private readonly ClientRequests _requests;

    public ClientRequestsTests()
    {
        ReplicaContext context = _node.Replica;
        context.UpdateTime(new TickInput(1_000, 1_700_000_000_000));
        var capacity = new DiskCapacity(context);
        var contents = new ContentLoader(context);
        var deadlines = new Deadlines();
        _reads = new ReadTracker(context, deadlines, contents);
        var sender = new BatchSender(context, new BatchIntake(context, capacity));
        _requests = new ClientRequests(context, deadlines, _reads, sender, contents, new SpaceAdmission(context, capacity));
    }

    private int LeaderWaitMs => _node.Replica.Options.LeaderWaitMilliseconds;

    [Fact]
    public void A_read_that_finds_no_leader_ends_at_its_deadline()
    {
        PendingRead<int> read = StartRead();

        Pass(LeaderWaitMs - 1);
        read.HasEnded.ShouldBeFalse();

        Pass(1);
        ShouldHaveOneResponse(read, RequestOutcome.NoLeader);
    }

    [Fact]
    public void A_read_whose_index_is_not_applied_in_time_ends_as_not_ready()
    {
        PendingRead<int> read = StartConfirmedRead(index: 5);

        Pass(LeaderWaitMs);
        Apply(5);

        ShouldHaveOneResponse(read, RequestOutcome.NotReady);
    }

    [Fact]
    public void A_cancelled_read_ends_at_once_and_gets_no_second_response()
    {
        PendingRead<int> read = StartConfirmedRead(index: 5);

        _requests.Cancel(read);
        ShouldHaveOneResponse(read, RequestOutcome.Cancelled);

        _requests.Cancel(read);
        Apply(5);
        Pass(LeaderWaitMs);
        ShouldHaveOneResponse(read, RequestOutcome.Cancelled);
    }

    [Fact]
    public void A_served_read_gets_no_second_response()
    {
        PendingRead<int> read = StartConfirmedRead(index: 5);
        Apply(5);

        _requests.Cancel(read);
        Pass(LeaderWaitMs);
        _requests.EndAll(RequestOutcome.Stopping);

        ShouldHaveOneResponse(read, RequestOutcome.Replied);
        read.Result.Value.ShouldBe(42);
    }

    [Fact]
    public void A_stopping_node_refuses_a_read_at_once()
    {
        _node.Replica.IsStopping = true;

        ShouldHaveOneResponse(StartRead(), RequestOutcome.Stopping);
    }

    [Fact]
    public void All_requests_end_with_the_oldest_first()
    {
        PendingRead<int>[] reads = [StartRead(), StartRead(), StartRead(), StartRead(), StartRead()];

        // This changes the order of the others in the heap of deadlines.
        _requests.Cancel(reads[0]);
        _requests.EndAll(RequestOutcome.Stopping);
        Pass(LeaderWaitMs);

        _node.Completed.ShouldBe(reads.Cast<PendingRequest>());
        reads.Skip(1).ShouldAllBe(read => read.Result.Outcome == RequestOutcome.Stopping);
    }

    private PendingRead<int> StartRead()
    {
        var read = new PendingRead<int>(_ => 42);
        _reads.Start(read);
        return read;
    }

    private PendingRead<int> StartConfirmedRead(ulong index)
    {
        _node.HearFromLeader();
        PendingRead<int> read = StartRead();
        var output = new RaftOutput();
        output.ReadsReady.Add(new ReadReady(read.Read!.Value, new LogIndex(index)));
        _reads.Update(output);
        return read;
    }

    private void Apply(ulong index)
    {
        _node.HearFromLeader();
        _node.Replica.Applied = new LogPosition(new LogIndex(index), new Term(1));
        _requests.ServeReads();
    }

    private void Pass(int milliseconds)
    {
        _node.Replica.UpdateTime(new TickInput(_node.Replica.NowMs + milliseconds, _node.Replica.WallMs + milliseconds));
        _requests.OnTick();
    }

    private void ShouldHaveOneResponse(PendingRead<int> read, RequestOutcome outcome)
    {
        _node.Completed.ShouldHaveSingleItem().ShouldBeSameAs(read);
        read.Result.Outcome.ShouldBe(outcome);
    }
}
