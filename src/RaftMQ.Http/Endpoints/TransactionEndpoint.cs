using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// Settles received messages and publishes others, all or none. So a worker replaces its input by
/// its output exactly once.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class TransactionEndpoint(HttpService service)
{
    private const string Example =
        """{"settle": [{"queue": "in", "outcome": "accept", "receipts": ["…"]}], "publish": [{"queue": "out", "body": "…"}]}""";

    private const string Queue = "queue";
    private const string Exchange = "exchange";

    private static readonly string[] _settleFields = [Queue, .. SettleFields.Names];
    private static readonly string[] _publishFields = [Queue, Exchange, .. PublishTarget.ExchangeFields, .. MessageFields.Names];

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/v1/transactions", CommitAsync);

    private async Task CommitAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, ["settle", "publish"]);
        (string Name, Settle Operation)[] settles =
        [
            .. (fields.Objects("settle", Transaction.MaxOperations, _settleFields) ?? [])
                .Select(settle => ReadSettle(settle, host)),
        ];
        (PublishTarget Target, Publish Operation)[] publishes =
        [
            .. (fields.Objects("publish", Transaction.MaxOperations, _publishFields) ?? [])
                .Select(publish => ReadPublish(publish, host)),
        ];
        if (settles.Length + publishes.Length == 0)
        {
            throw fields.Missing("publish");
        }

        int maxBytes = service.Limits.MaxTransactionBytes;
        if (publishes.Length > 1 && publishes.Sum(publish => publish.Operation.Content.EncodedBytes) > maxBytes)
        {
            throw new ProblemException(new Problem(Reason.TransactionTooLarge, $"its messages may have {maxBytes} bytes"));
        }

        var transaction = new Transaction(
            [.. settles.Select(settle => settle.Operation)],
            [.. publishes.Select(publish => RequestTrace.AddTo(publish.Operation, context.Request))]);
        QueueRequest request = QueueRequest.Of(transaction, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        PublishTarget[] targets =
        [
            .. settles.Select(settle => new PublishTarget(host, settle.Name, isExchange: false)),
            .. publishes.Select(publish => publish.Target),
        ];
        PublishTarget cause = targets[Math.Min(result.Reply.First, targets.Length - 1)];
        if (cause.IsExchange
            ? _results.TryAcceptOfExchange(context, result, cause.Name)
            : _results.TryAccept(context, result, cause.Name))
        {
            Answer(context, result);
        }
    }

    private static void Answer(HttpContext context, OperationResult result) =>
        JsonAnswer.Write(context.Response, StatusCodes.Status200OK, result.Index, writer =>
        {
            writer.WriteStartArray("messages");
            foreach (RequestResult reply in result.Published)
            {
                writer.WriteStartObject();
                writer.WriteString("id", $"{reply.Message.Entry}-{reply.Message.Offset}");
                writer.WriteBoolean("duplicate", reply.IsDuplicate);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });

    private static (string Name, Settle Operation) ReadSettle(JsonFields fields, uint host)
    {
        string queue = Encoding.UTF8.GetString(fields.Text(Queue) ?? throw fields.Missing(Queue));
        SettleOutcome outcome = SettleFields.ReadOutcome(fields);
        long? delayMs = SettleFields.ReadDelay(fields, outcome);
        (uint Queue, Receipt Receipt)[] receipts = SettleFields.ReadReceipts(fields, QueueName.Of(queue, host));

        // The messages of a queue that was deleted are gone, and then nothing may happen.
        uint number = receipts.Min(receipt => receipt.Queue);
        ReceiptList list = ReceiptList.Of([.. receipts.Select(receipt => receipt.Receipt)]);
        var settle = new Settle(number, outcome, list) { DelayMs = delayMs };
        return receipts.All(receipt => receipt.Queue == number) ? (queue, settle)
            : throw new ProblemException(new Problem(Reason.StaleReceipt, $"\"{queue}\" was deleted and created again"));
    }

    private (PublishTarget Target, Publish Operation) ReadPublish(JsonFields fields, uint host)
    {
        bool isExchange = fields.Has(Exchange);
        string field = isExchange ? Exchange : Queue;
        string name = Encoding.UTF8.GetString(fields.Text(field) ?? throw fields.Missing(Queue));
        string? unfit = isExchange ? (fields.Has(Queue) ? Queue : null) : PublishTarget.ExchangeFields.FirstOrDefault(fields.Has);
        if (unfit is not null)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"{unfit} conflicts with {field}", "name a queue, or an exchange with a routingKey") with
            {
                Field = unfit,
            });
        }

        if (QueueNames.CheckExisting(name) is { } problem)
        {
            throw new ProblemException(problem with { Field = field });
        }

        var target = new PublishTarget(host, name, isExchange);
        return (target, target.Read(fields, service.Limits.MaxMessageBytes));
    }
}
