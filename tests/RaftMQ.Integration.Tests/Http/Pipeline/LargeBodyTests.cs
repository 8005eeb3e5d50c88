using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Pipeline.Input;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>The memory for request bodies is limited, for each body and for all together.</summary>
public sealed class LargeBodyTests
{
    private const int MaxBytes = 300_000;

    /// <summary>A body counts twice. One of the largest bodies fits into the share, and a second one does not.</summary>
    private readonly ByteBudget _budget = new(1_800_000, TimeProvider.System);

    [Fact]
    public async Task A_body_beyond_the_budget_and_the_permit_waits_until_memory_is_released()
    {
        Upload[] uploads = [.. Enumerable.Range(0, 3).Select(_ => new Upload(_budget, contentLength: MaxBytes))];
        await Task.WhenAll(uploads.Select(upload => upload.WriteAsync(MaxBytes, last: true)));

        Task<RequestBody>[] receiving = [.. uploads.Select(upload => upload.ReadAsync(MaxBytes))];

        await Task.WhenAll(receiving[..2]);
        receiving[2].IsCompleted.ShouldBeFalse();
        await uploads[0].EndAsync();
        using RequestBody last = await receiving[2].WaitAsync(TestCluster.Patience);
        last.Bytes.Length.ShouldBe(MaxBytes);
    }

    [Fact]
    public async Task A_body_larger_than_the_budget_is_accepted_and_lets_smaller_ones_pass()
    {
        var large = new Upload(_budget, contentLength: 1_000_000);
        await large.WriteAsync(900_000);
        Task<RequestBody> receiving = large.ReadAsync(1_000_000);
        var second = new Upload(_budget, contentLength: 70_000);
        await second.WriteAsync(70_000, last: true);
        using RequestBody small = await second.ReadAsync(MaxBytes).WaitAsync(TestCluster.Patience);

        await large.WriteAsync(100_000, last: true);
        using RequestBody whole = await receiving;
        whole.Bytes.Length.ShouldBe(1_000_000);
    }

    [Fact]
    public async Task An_announced_length_takes_no_memory_and_all_of_many_bodies_come_whole()
    {
        Upload[] uploads = [.. Enumerable.Range(0, 19).Select(_ => new Upload(_budget, contentLength: MaxBytes))];
        await Task.WhenAll(uploads.Select(upload => upload.WriteAsync(4_000)));
        Task<RequestBody>[] receiving = [.. uploads.Select(upload => upload.ReadAsync(MaxBytes))];

        receiving.ShouldAllBe(body => !body.IsCompleted);
        _budget.UsedBytes.ShouldBe(0);

        for (int part = 1; part <= 8; part++)
        {
            await Task.WhenAll(uploads.Select(upload => upload.WriteAsync((MaxBytes - 4_000) / 8, last: part == 8)));
        }

        await Task.WhenAll(uploads.Select(async (upload, i) =>
        {
            using RequestBody body = await receiving[i].WaitAsync(TestCluster.Patience);
            body.Bytes.Length.ShouldBe(MaxBytes);
            await upload.EndAsync();
        }));
        _budget.UsedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task A_large_body_of_unknown_length_comes_whole()
    {
        byte[] bytes = [.. Enumerable.Range(0, 250_000).Select(i => (byte)i)];
        var upload = new Upload(_budget, contentLength: null);
        Task<RequestBody> receiving = upload.ReadAsync(MaxBytes);
        foreach (byte[] part in bytes.Chunk(70_000))
        {
            await upload.WriteAsync(part);
        }

        await upload.WriteAsync(0, last: true);

        using RequestBody body = await receiving;
        body.Bytes.ToArray().ShouldBe(bytes);
    }

    [Fact]
    public async Task Small_bodies_are_not_counted()
    {
        for (int i = 0; i < 1_000; i++)
        {
            var upload = new Upload(_budget, contentLength: 4_000);
            await upload.WriteAsync(3_000);
            Task<RequestBody> receiving = upload.ReadAsync(MaxBytes);
            await upload.WriteAsync(1_000, last: true);
            (await receiving).Bytes.Length.ShouldBe(4_000, "never disposed, and still nothing is taken");
        }

        _budget.UsedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task A_body_of_unknown_length_is_cut_at_the_limit()
    {
        var upload = new Upload(_budget, contentLength: null);
        Task<RequestBody> receiving = upload.ReadAsync(MaxBytes);
        await upload.WriteAsync(MaxBytes + 1);

        (await Should.ThrowAsync<ProblemException>(receiving)).Problem.Reason.ShouldBe(Reason.BodyTooLarge);
    }

    [Fact]
    public async Task The_memory_of_a_refused_body_is_released()
    {
        for (int i = 0; i < 10; i++)
        {
            var upload = new Upload(_budget, contentLength: null);
            await upload.WriteAsync(200_000);
            Task<RequestBody> receiving = upload.ReadAsync(MaxBytes);
            await upload.WriteAsync(MaxBytes - 190_000);

            (await Should.ThrowAsync<ProblemException>(receiving)).Problem.Reason.ShouldBe(Reason.BodyTooLarge);
            await upload.EndAsync();
        }

        _budget.UsedBytes.ShouldBe(0);
    }

    /// <summary>A request whose handler keeps its body until <see cref="EndAsync"/>.</summary>
    private sealed class Upload : IRequestBodyPipeFeature, IHttpRequestBodyDetectionFeature
    {
        private readonly Pipe _pipe = new(
            new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));

        private readonly DefaultHttpContext _context = new();
        private readonly TaskCompletionSource _end = new();
        private Task _handling = Task.CompletedTask;

        public Upload(ByteBudget budget, long? contentLength)
        {
            _context.Features.Set<IRequestBodyPipeFeature>(this);
            _context.Features.Set<IHttpRequestBodyDetectionFeature>(this);
            _context.Features.Set(new MeteredConnection(
                new ConnectionGate().TryEnter(null)!, new ConnectionGate().BeginHandshake(null, () => { }), budget, _ => { }));
            _context.Request.ContentLength = contentLength;
        }

        public PipeReader Reader => _pipe.Reader;

        public bool CanHaveBody => true;

        public Task<RequestBody> ReadAsync(int maxBytes)
        {
            Task<RequestBody> body = null!;
            _handling = MeteredConnection.HandleAsync(_context, async context =>
            {
                await (body = RequestReader.ReadAsync(context.Request, maxBytes).AsTask()).ConfigureAwait(false);
                await _end.Task;
            });
            return body;
        }

        public async Task EndAsync()
        {
            _end.SetResult();
            await Task.WhenAny(_handling);
        }

        public Task WriteAsync(int bytes, bool last = false) => WriteAsync(new byte[bytes], last);

        public async Task WriteAsync(byte[] bytes, bool last = false)
        {
            await _pipe.Writer.WriteAsync(bytes);
            if (last)
            {
                await _pipe.Writer.CompleteAsync();
            }
        }
    }
}
