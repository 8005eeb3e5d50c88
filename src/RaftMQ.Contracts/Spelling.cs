namespace RaftMQ.Contracts;

/// <summary>Finds what a mistyped word probably means, for "did you mean" in error messages.</summary>
public static class Spelling
{
    private const int MaxEdits = 3;
    private const int CharactersPerEdit = 3;

    /// <summary>
    /// Returns the first of the candidates that differ least from a word, ignoring case; null if no candidate is close. A close
    /// candidate needs at most three edits, and at most one edit for every three characters. An edit inserts, deletes or replaces
    /// a character, or swaps two neighbours (optimal string alignment).
    /// </summary>
    /// <remarks>The time for a candidate is linear in its length. The caller limits the number of candidates.</remarks>
    public static string? Closest(string word, IEnumerable<string> candidates)
    {
        string? closest = null;
        int toBeat = MaxEdits + 1;
        foreach (string candidate in candidates)
        {
            int allowed = Math.Max(word.Length, candidate.Length) / CharactersPerEdit;
            for (int edits = 0; edits <= allowed && edits < toBeat; edits++)
            {
                if (IsWithin(word, candidate, edits))
                {
                    (closest, toBeat) = (candidate, edits);
                }
            }
        }

        return closest;
    }

    /// <summary>Tries each of the four edits at the first difference. With three edits, that is at most 85 calls.</summary>
    private static bool IsWithin(ReadOnlySpan<char> a, ReadOnlySpan<char> b, int edits)
    {
        if (Math.Abs(a.Length - b.Length) > edits)
        {
            return false;
        }

        while (!a.IsEmpty && !b.IsEmpty && IsSame(a[0], b[0]))
        {
            a = a[1..];
            b = b[1..];
        }

        if (a.IsEmpty || b.IsEmpty)
        {
            return true;
        }

        bool isSwapped = a.Length > 1 && b.Length > 1 && IsSame(a[0], b[1]) && IsSame(a[1], b[0]);
        return edits > 0
            && (IsWithin(a[1..], b[1..], edits - 1) || IsWithin(a[1..], b, edits - 1) || IsWithin(a, b[1..], edits - 1)
                || (isSwapped && IsWithin(a[2..], b[2..], edits - 1)));
    }

    private static bool IsSame(char a, char b) => char.ToUpperInvariant(a) == char.ToUpperInvariant(b);
}
