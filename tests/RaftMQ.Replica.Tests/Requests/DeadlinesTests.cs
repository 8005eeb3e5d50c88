using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>Compares the deadlines with a sorted list after random changes.</summary>
public sealed class DeadlinesTests
{
    [Fact]
    public void Requests_are_returned_when_they_are_due_but_not_after_they_were_removed()
    {
        for (int seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var deadlines = new Deadlines();
            var expected = new List<(long DueMs, int Age, PendingRequest Request)>();
            for (int i = 0; i < 200; i++)
            {
                int which = expected.Count == 0 ? 0 : random.Next(expected.Count);
                switch (random.Next(5))
                {
                    case 0 when expected.Count > 0:
                        deadlines.Remove(expected[which].Request);
                        deadlines.Remove(expected[which].Request);
                        expected.RemoveAt(which);
                        break;
                    case 1 when expected.Count > 0:
                        expected[which] = expected[which] with { DueMs = random.Next(50) };
                        deadlines.Set(expected[which].Request, expected[which].DueMs);
                        break;
                    case 2:
                        long now = random.Next(20);
                        (long DueMs, int Age, PendingRequest Request) first = expected.OrderBy(
                            item => (item.DueMs, item.Age)).FirstOrDefault(item => item.DueMs <= now);
                        deadlines.TakeDue(now).ShouldBe(first.Request);
                        expected.Remove(first);
                        break;
                    default:
                        expected.Add((random.Next(50), i, new PendingOperation(Ask.Pop("orders"))));
                        deadlines.Set(expected[^1].Request, expected[^1].DueMs);
                        break;
                }
            }

            deadlines.ByAge().ShouldBe(expected.OrderBy(item => item.Age).Select(item => item.Request));
        }
    }
}
