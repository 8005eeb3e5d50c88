using RaftMQ.Embedded;
using RaftMQ.Storage.Files;

namespace RaftMQ.Integration.Tests.Embedded;

public sealed class MemoryFileSystemTests
{
    [Fact]
    public void A_file_reads_like_a_stream_with_the_same_writes()
    {
        var random = new Random(1);
        using IFile file = new MemoryFileSystem().Create("log");
        using var expected = new MemoryStream();
        for (int i = 0; i < 300; i++)
        {
            byte[] bytes = new byte[random.Next(1, 150_000)];
            if (i % 3 > 0)
            {
                random.NextBytes(bytes);
            }

            expected.Position = random.Next(10_000 * i);
            file.Write(expected.Position, bytes);
            expected.Write(bytes);

            expected.Position = random.Next((int)expected.Length + 10);
            byte[] read = [.. Enumerable.Repeat((byte)0xff, bytes.Length)];
            int count = file.Read(expected.Position, read);
            read.AsSpan(0, count).SequenceEqual(bytes.AsSpan(0, expected.Read(bytes))).ShouldBeTrue($"read {i}");
            file.Length.ShouldBe(expected.Length);
        }
    }
}
