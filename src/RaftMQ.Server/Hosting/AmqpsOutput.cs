using System.IO.Pipelines;
using System.Net.Security;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftMQ.Server.Security;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// The output of an AMQP connection with TLS. A flush reports whether the socket has ended, so that
/// no more messages are taken for that client. The writer of TLS alone never reports that.
/// </summary>
/// <param name="tls">The output above TLS.</param>
/// <param name="socket">The output below it.</param>
internal sealed class AmqpsOutput(PipeWriter tls, PipeWriter socket) : PipeWriter
{
    /// <summary>Adds TLS to a port for AMQP.</summary>
    public static void Use(ListenOptions listen, ClientTls tls)
    {
        listen.Use(next => connection =>
        {
            connection.Features.Set(new Pipes(connection.Transport.Input, connection.Transport.Output));
            return next(connection);
        });
        tls.Use(listen, new SslApplicationProtocol("amqp"));
        listen.Use(next => connection =>
        {
            var output = new AmqpsOutput(connection.Transport.Output, connection.Features.Get<Pipes>()!.Output);
            connection.Transport = new Pipes(connection.Transport.Input, output);
            return next(connection);
        });
    }

    public override async ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        await tls.WriteAsync(source, cancellationToken);
        return await socket.FlushAsync(cancellationToken);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        WriteAsync(default, cancellationToken);

    public override Memory<byte> GetMemory(int sizeHint = 0) => tls.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => tls.GetSpan(sizeHint);

    public override void Advance(int bytes) => tls.Advance(bytes);

    public override void CancelPendingFlush() => tls.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => tls.Complete(exception);

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
