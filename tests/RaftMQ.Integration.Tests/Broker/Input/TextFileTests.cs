using System.Text;
using RaftMQ.Broker.Input;

namespace RaftMQ.Integration.Tests.Broker.Input;

public sealed class TextFileTests
{
    /// <summary>Long enough for many reads, so that some of them end within a character or a line ending.</summary>
    private static readonly string Long = string.Concat(Enumerable.Repeat("é€😀x\n", 200_000));

    [Theory]
    [InlineData("utf-8", false, "\r\n")]
    [InlineData("utf-8", true, "\r")]
    [InlineData("utf-16", true, "\r\n")]
    [InlineData("utf-16BE", true, "\n")]
    [InlineData("utf-32", true, "\r\n")]
    public void A_file_from_another_system_gives_the_same_text(string name, bool hasMark, string lineEnding)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] bytes = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Long.ReplaceLineEndings(lineEnding))];

        Assert.Equal(Long, TextFile.Read(new MemoryStream(bytes), "a.txt", Long.Length));
    }

    [Theory]
    [InlineData("61 0D 0A 62 E9 0A", 2)]
    [InlineData("EF BB BF 61 0D 0D 62 E9 0A", 3)]
    [InlineData("61 0A E2 82", 2)]
    [InlineData("FF FE 61 00 0A 00 00 D8 61 00", 2)]
    [InlineData("61 00 62 00", 1)]
    public void Bytes_that_are_no_text_are_refused_with_their_line(string hex, int line)
    {
        var bytes = new MemoryStream(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal)));

        Should.Throw<TextFileException>(() => TextFile.Read(bytes, "a.txt"))
            .Message.ShouldBe($"line {line} of a.txt is not valid text; save it as UTF-8");
    }

    [Theory]
    [InlineData("61 62 0A 00 E9 FF", "ab")]
    [InlineData("61 62 0D 0D 0A E9", "ab")]
    [InlineData("FF FE 61 00 0A 00 00 D8", "a")]
    [InlineData("61 E9 0A 62", null)]
    public void Only_the_first_line_of_a_secret_must_be_text(string hex, string? line)
    {
        string path = Path.GetTempFileName();
        byte[] start = Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));
        File.WriteAllBytes(path, [.. start, .. new byte[2_000_000]]);
        string? read = null;

        Exception? refusal = Record.Exception(() => read = TextFile.ReadSecret(path));

        File.Delete(path);
        (read, refusal is TextFileException).ShouldBe((line, line is null));
    }

    [Fact]
    public void A_replacement_character_in_valid_text_stays() =>
        TextFile.Read(new MemoryStream([.. "a\uFFFD"u8]), "a.txt").ShouldBe("a\uFFFD");

    [Fact]
    public void A_file_above_the_limit_is_refused() =>
        Should.Throw<TextFileException>(() => TextFile.Read(new MemoryStream([.. "abc"u8]), "a.txt", maxCharacters: 2))
            .Message.ShouldStartWith("a.txt has more than 2 characters");
}
