using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>
/// A copy of the program whose state machine throws when it executes a purge. The bug is written into the compiled code of the
/// copy, so the real program needs no switch for it.
/// </summary>
internal sealed class BuggyProgram : IDisposable
{
    private const string Library = "RaftMQ.Queues.dll";

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-buggy-").FullName;

    /// <param name="runsOutOfMemory">
    /// Whether the bug allocates too much memory. Otherwise the bug throws a null reference.
    /// </param>
    public BuggyProgram(bool runsOutOfMemory = false)
    {
        // Not the published program: its native code would ignore the change.
        IEnumerable<string> files = Directory.GetFiles(AppContext.BaseDirectory)
            .Where(file => Path.GetExtension(file) is ".dll" or ".json" || file == ProgramUnderTest.Managed);
        foreach (string file in files)
        {
            File.Copy(file, Path.Combine(_folder, Path.GetFileName(file)));
        }

        byte[] library = File.ReadAllBytes(Path.Combine(_folder, Library));
        Inject(library, runsOutOfMemory);
        File.WriteAllBytes(Path.Combine(_folder, Library), library);
    }

    public string Executable => ProgramUnderTest.In(_folder);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static void Inject(byte[] library, bool runsOutOfMemory)
    {
        MethodInfo purge = Type.GetType("RaftMQ.Queues.Administration.Purging, RaftMQ.Queues", throwOnError: true)!.GetMethods()
            .Single(method => method.Name == "Execute" && method.GetParameters()[0].ParameterType.Name == "PurgeQueue&");
        using var image = new PEReader(new MemoryStream(library));
        int address = image.GetMetadataReader().GetMethodDefinition(MetadataTokens.MethodDefinitionHandle(purge.MetadataToken))
            .RelativeVirtualAddress;
        image.PEHeaders.TryGetDirectoryOffset(new DirectoryEntry(address, 0), out int offset).ShouldBeTrue();

        // ECMA-335: `throw new Purging[int.MaxValue]` or `throw null`, after the header of a tiny method (§II.25.4.2).
        byte[] type = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(type, purge.DeclaringType!.MetadataToken);
        byte[] code = runsOutOfMemory
            ? [(byte)ILOpCode.Ldc_i4, 0xFF, 0xFF, 0xFF, 0x7F, (byte)ILOpCode.Newarr, .. type, (byte)ILOpCode.Throw]
            : [(byte)ILOpCode.Ldnull, (byte)ILOpCode.Throw];
        code.Length.ShouldBeLessThan(image.GetMethodBody(address).Size);
        library[offset] = (byte)((code.Length << 2) | 2);
        code.CopyTo(library, offset + 1);
    }
}
