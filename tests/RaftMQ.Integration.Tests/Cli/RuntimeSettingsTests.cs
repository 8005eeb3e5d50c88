using RaftMQ.Cli;

namespace RaftMQ.Integration.Tests.Cli;

public sealed class RuntimeSettingsTests
{
    [Theory]
    [InlineData("DOTNET_GCHeapHardLimit=0x8000000", "DOTNET_GCHeapHardLimit=8000000")]
    [InlineData("DOTNET_GCgen0size=0X10000 DOTNET_gcConcurrent=0x0", "DOTNET_GCgen0size=10000 DOTNET_gcConcurrent=0")]
    [InlineData("COMPlus_GCHeapHardLimit=0xC00", "DOTNET_GCHeapHardLimit=C00")]
    [InlineData("COMPlus_EnableDiagnostics=0", "DOTNET_EnableDiagnostics=0")]
    [InlineData("COMPlus_GCHeapHardLimit=C00", "DOTNET_GCHeapHardLimit=C00")]
    [InlineData("COMPlus_GCHeapHardLimit=0xC00 DOTNET_GCHeapHardLimit=800", "")]
    [InlineData("DOTNET_GCHeapHardLimit=8000000 DOTNET_ROOT=0xfolder GCHeapHardLimit=0x1", "")]
    public void One_correction_gives_all_variables_the_form_that_the_native_runtime_obeys(string variables, string expected)
    {
        var all = variables.Split(' ').Select(each => each.Split('=')).ToDictionary(each => each[0], each => each[1]);

        (string Name, string Value)[] corrections = RuntimeSettings.CorrectionsOf(all);

        string.Join(' ', corrections.Select(each => $"{each.Name}={each.Value}")).ShouldBe(expected);
        Array.ForEach(corrections, each => all[each.Name] = each.Value);
        RuntimeSettings.CorrectionsOf(all).ShouldBeEmpty();
    }
}
