using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Http.Tests.Pipeline;

/// <summary>The memory for request bodies is limited, for each body and for all together.</summary>
public sealed class LargeBodyTests
{
    private const int MaxBytes = 300_000;

    private readonly RequestReader _reader = new(maxLargeBytes: 500_000, timeout: TimeSpan.MaxValue, TimeProvider.System);

    [Fact]
    public async Task A_body_beyond_the_budget_is_refused_until_memory_is_released()
    {
        var first = new Upload(contentLength: 300_000);
        await first.WriteAsync(200_000);
        ValueTask<RequestBody> receiving = _reader.ReadAsync(first.Request, MaxBytes);
        receiving.IsCompleted.ShouldBeFalse();

        var second = new Upload(contentLength: 300_000);
        await second.WriteAsync(200_000);
        (await RefusalOfAsync(second)).ShouldBe(Reason.Overloaded);

        await first.WriteAsync(100_000, last: true);
        using (RequestBody whole = await receiving)
        {
            whole.Bytes.Length.ShouldBe(300_000);
        }

        var third = new Upload(contentLength: 300_000);
        receiving = _reader.ReadAsync(third.Request, MaxBytes);
        await third.WriteAsync(300_000, last: true);
        using RequestBody taken = await receiving;
        taken.Bytes.Length.ShouldBe(300_000);
    }

    [Fact]
    public async Task A_body_larger_than_the_budget_is_accepted_alone_and_blocks_others()
    {
        var large = new Upload(contentLength: 600_000);
        await large.WriteAsync(500_000);
        ValueTask<RequestBody> receiving = _reader.ReadAsync(large.Request, 600_000);
        var second = new Upload(contentLength: 70_000);
        await second.WriteAsync(1);
        (await RefusalOfAsync(second)).ShouldBe(Reason.Overloaded);

        await large.WriteAsync(100_000, last: true);
        using RequestBody whole = await receiving;
        whole.Bytes.Length.ShouldBe(600_000);
    }

    [Fact]
    public async Task An_announced_length_takes_no_memory_and_some_of_many_bodies_come_whole()
    {
        Upload[] uploads = [.. Enumerable.Range(0, 19).Select(_ => new Upload(contentLength: MaxBytes))];
        await Task.WhenAll(uploads.Select(upload => upload.WriteAsync(4_000)));
        Task<RequestBody>[] receiving = [.. uploads.Select(upload => _reader.ReadAsync(upload.Request, MaxBytes).AsTask())];

        receiving.ShouldAllBe(body => !body.IsCompleted);
        _reader.LargeBytes.ShouldBe(19 * 2 * 4_000);

        await Task.WhenAll(uploads.Select(upload => upload.WriteAsync(MaxBytes - 4_000, last: true)));
        await Should.ThrowAsync<ProblemException>(Task.WhenAll(receiving));
        receiving.Count(body => body.IsCompletedSuccessfully).ShouldBe(1);
        _reader.LargeBytes.ShouldBe(MaxBytes);
    }

    [Fact]
    public async Task A_large_body_of_unknown_length_comes_whole()
    {
        byte[] bytes = [.. Enumerable.Range(0, 250_000).Select(i => (byte)i)];
        var upload = new Upload(contentLength: null);
        ValueTask<RequestBody> receiving = _reader.ReadAsync(upload.Request, MaxBytes);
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
            var upload = new Upload(contentLength: 4_000);
            await upload.WriteAsync(3_000);
            ValueTask<RequestBody> receiving = _reader.ReadAsync(upload.Request, MaxBytes);
            await upload.WriteAsync(1_000, last: true);
            (await receiving).Bytes.Length.ShouldBe(4_000, "never disposed, and still nothing is taken");
        }
    }

    [Fact]
    public async Task A_body_of_unknown_length_is_cut_at_the_limit()
    {
        var upload = new Upload(contentLength: null);
        ValueTask<RequestBody> receiving = _reader.ReadAsync(upload.Request, MaxBytes);
        await upload.WriteAsync(MaxBytes + 1);

        (await Should.ThrowAsync<ProblemException>(receiving.AsTask())).Problem.Reason.ShouldBe(Reason.BodyTooLarge);
    }

    [Fact]
    public async Task The_memory_of_a_refused_body_is_released()
    {
        for (int i = 0; i < 10; i++)
        {
            var upload = new Upload(contentLength: null);
            await upload.WriteAsync(200_000);
            ValueTask<RequestBody> receiving = _reader.ReadAsync(upload.Request, MaxBytes);
            await upload.WriteAsync(MaxBytes);

            (await Should.ThrowAsync<ProblemException>(receiving.AsTask())).Problem.Reason.ShouldBe(Reason.BodyTooLarge);
        }
    }

    private async Task<Reason> RefusalOfAsync(Upload upload) =>
        (await Should.ThrowAsync<ProblemException>(_reader.ReadAsync(upload.Request, MaxBytes).AsTask())).Problem.Reason;

    private sealed class Upload : IRequestBodyPipeFeature
    {
        private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 0));

        public Upload(long? contentLength)
        {
            var context = new DefaultHttpContext();
            context.Features.Set<IRequestBodyPipeFeature>(this);
            context.Request.ContentLength = contentLength;
            Request = context.Request;
        }

        public HttpRequest Request { get; }

        public PipeReader Reader => _pipe.Reader;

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
