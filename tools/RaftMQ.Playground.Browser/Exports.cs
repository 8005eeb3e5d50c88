using System.Runtime.InteropServices.JavaScript;
using System.Runtime.Versioning;

namespace RaftMQ.Playground.Browser;

/// <summary>Exports the methods of the page's <see cref="Session"/> to <c>worker.js</c>.</summary>
[SupportedOSPlatform("browser")]
internal static partial class Exports
{
    private static Session? _session;

    private static Session Current => _session ?? throw new InvalidOperationException("nothing is open; choose a story");

    [JSExport]
    public static string Stories() => Session.Stories();

    [JSExport]
    public static void Open(string address) => _session = new Session(address);

    [JSExport]
    public static void Play(double lengthUs) => Current.Play((long)lengthUs);

    [JSExport]
    public static void Seek(double at) => Current.Seek((long)at);

    [JSExport]
    public static void StepForward() => Current.StepForward();

    [JSExport]
    public static void StepBack() => Current.StepBack();

    [JSExport]
    public static void GoToStep(int step) => Current.GoToStep(step);

    [JSExport]
    public static void Do(string action) => Current.Do(action);

    [JSExport]
    public static bool Work() => Current.Work();

    [JSExport]
    public static double Now() => Current.Now;

    [JSExport]
    public static string Show(bool isPaused) => Current.Show(isPaused);
}
