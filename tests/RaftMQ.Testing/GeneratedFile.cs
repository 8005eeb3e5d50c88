namespace RaftMQ.Testing;

/// <summary>
/// A committed file that comes from the code. Give its test the trait <c>Category=Generated</c>, so that
/// <c>scripts/regenerate</c> runs the test.
/// </summary>
public static class GeneratedFile
{
    /// <summary>Fails if the file has another text. With <c>RAFTMQ_REGENERATE=1</c>, writes the text instead.</summary>
    public static void ShouldHave(string path, string text)
    {
        if (Environment.GetEnvironmentVariable("RAFTMQ_REGENERATE") == "1")
        {
            File.WriteAllText(path, text);
            return;
        }

        // Only the first different lines are shown, because a file may be long.
        string[] written = File.ReadAllText(path).Split('\n');
        string[] wanted = text.Split('\n');
        int same = written.Zip(wanted).TakeWhile(pair => pair.First == pair.Second).Count();
        wanted.Skip(same).Take(5).ShouldBe(
            written.Skip(same).Take(5),
            $"line {same + 1} of {path} differs from the code; run scripts/regenerate, and check the result with git diff");
    }
}
