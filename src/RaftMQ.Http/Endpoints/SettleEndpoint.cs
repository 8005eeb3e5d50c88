using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Says what became of received messages. Each has its own result.</summary>
/// <param name="service">The node.</param>
internal sealed class SettleEndpoint(HttpService service)
{
    private const string Example = """{"outcome": "accept", "receipts": ["…"]}""";

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/v1/queues/{queue}/settle", SettleAsync);

    private async Task SettleAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, SettleFields.Names);
        SettleOutcome outcome = SettleFields.ReadOutcome(fields);
        long? delayMs = SettleFields.ReadDelay(fields, outcome);
        (uint Queue, Receipt Receipt)[] receipts = SettleFields.ReadReceipts(fields, VirtualHost.QueueOf(context, queue));

        // A queue that is deleted and created again gets a higher number. So messages with a lower
        // one are gone.
        uint newest = receipts.Max(receipt => receipt.Queue);
        Receipt[] current = [.. receipts.Where(receipt => receipt.Queue == newest).Select(receipt => receipt.Receipt)];
        var settle = new Settle(newest, outcome, ReceiptList.Of(current)) { DelayMs = delayMs };
        OperationResult result = await context.SubmitAsync(QueueRequest.Of(settle));
        if (_results.TryAccept(context, result, queue))
        {
            using IEnumerator<SettleResult> settled = result.Settled.GetEnumerator();
            Answer(
                context,
                [
                    .. receipts.Select(receipt =>
                        receipt.Queue == newest && settled.MoveNext() ? settled.Current : SettleResult.Gone),
                ],
                outcome,
                result.Index);
        }
    }

    /// <summary>A message that is gone was accepted before, if somebody accepts it again.</summary>
    private static void Answer(HttpContext context, SettleResult[] settled, SettleOutcome outcome, ulong index)
    {
        int failed = settled.Count(result => result != SettleResult.Done
            && !(result == SettleResult.Gone && outcome == SettleOutcome.Accept));
        Problem? problem = failed == 0 ? null : new Problem(Reason.StaleReceipt, $"{failed} of {settled.Length} receipts");
        ProblemAnswer.WriteParts(context, problem, index, writer =>
        {
            writer.WriteStartArray("results");
            foreach (SettleResult result in settled)
            {
                writer.WriteStringValue(JsonNamingPolicy.CamelCase.ConvertName(result.ToString()));
            }

            writer.WriteEndArray();
        });
    }
}
