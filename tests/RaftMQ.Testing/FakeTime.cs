using Microsoft.Extensions.Time.Testing;

namespace RaftMQ.Testing;

public static class FakeTime
{
    /// <summary>Advances the clock until <paramref name="elapsed"/> has passed since its start.</summary>
    public static void AdvanceTo(this FakeTimeProvider clock, TimeSpan elapsed) => clock.SetUtcNow(clock.Start + elapsed);
}
