using System.Text;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;

namespace RaftMQ.Queues.Tests;

/// <summary>Steps of tests near the limit of the memory. The engine checks its promises after each entry.</summary>
internal static class TightEngine
{
    extension(TestEngine engine)
    {
        public void Limit(EngineLimit limit, long value) => engine.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

        /// <summary>Sets the limit of the memory so that the queues and the trash use this part of it.</summary>
        public void FillTo(int percent) =>
            engine.Limit(EngineLimit.MaxMemoryBytes, engine.Engine.MemoryBytesWithTrash * 100 / percent);

        /// <summary>Publishes messages whose bodies are their numbers, and lets packing finish.</summary>
        public void PublishMany(string queue, int count, Func<int, Publish, Publish>? change = null)
        {
            foreach (int[] numbers in Enumerable.Range(0, count).Chunk(500))
            {
                engine.DoTogether([.. numbers.Select(number => Request.Encode(MessageOf(number)))]);
                engine.Results.Requests.ShouldAllBe(result => !result.IsRefused);
                engine.Wait(0);
            }

            Publish MessageOf(int number)
            {
                Publish publish = TestEngine.Message(queue, $"{number}");
                return change is null ? publish : change(number, publish);
            }
        }

        public void Accept(IReadOnlyList<Delivery> deliveries) => engine.Do(
            new Settle(deliveries[0].Queue, SettleOutcome.Accept, ReceiptList.Of([.. deliveries.Select(ReceiptOf)])));

        public QueueMessages MessagesOf(string queue) => engine.Engine.State.Queues.Find(QueueName.Of(queue))!.Messages;

        public int[] NumbersIn(string queue) =>
            [.. engine.Engine.Messages(QueueName.Of(queue)).Select(stored => int.Parse(engine.BodyOf(stored.Message), null))];

        /// <summary>The messages that a consumer holds.</summary>
        public Delivery[] HeldBy(ulong consumer, string queue)
        {
            uint id = engine.Queue(queue).Id;
            IEnumerable<StoredMessage> held = engine.MessagesOf(queue).HeldBy(consumer);
            return [.. held.Select(each => new Delivery(consumer, id, each.Position, each.Message))];
        }
    }

    public static Publish Routed(string exchange, string key, string body) =>
        new(new MessageContent(Encoding.UTF8.GetBytes(exchange), Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(body)));

    private static Receipt ReceiptOf(Delivery delivery) => TestEngine.ReceiptOf(delivery);
}
