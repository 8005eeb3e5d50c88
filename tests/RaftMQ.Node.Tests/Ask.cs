using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>The usual requests of a client.</summary>
internal static class Ask
{
    private const int LeaseMs = 60_000;

    public static QueueRequest Declare(string queue, string key = "") =>
        QueueRequest.Of(new DeclareQueue(QueueName.Of(queue), QueueSettings.Default), Encoding.UTF8.GetBytes(key));

    public static QueueRequest Publish(string queue, ReadOnlyMemory<byte> body) =>
        QueueRequest.Of(new Publish(MessageContent.For(QueueName.Of(queue), body)) { MustRoute = true });

    public static ReceiveRequest Receive(string queue, string key = "") =>
        QueueRequest.Of(new Receive(QueueName.Of(queue), 1, LeaseMs), Encoding.UTF8.GetBytes(key));

    /// <summary>Receives and accepts a message, and returns its body.</summary>
    public static async Task<byte[]> ConsumeAsync(this RaftNode node, string queue)
    {
        OperationResult received = await node.SubmitAsync(Receive(queue), CancellationToken.None);
        received.Outcome.ShouldBe(RequestOutcome.Replied);
        ReceivedMessage message = received.Messages.ShouldHaveSingleItem();
        await node.SubmitAsync(
            QueueRequest.Of(new Settle(message.Delivery.Queue, SettleOutcome.Accept, ReceiptList.Of(message.Receipt))),
            CancellationToken.None);
        return message.Content.Body.ToArray();
    }
}
