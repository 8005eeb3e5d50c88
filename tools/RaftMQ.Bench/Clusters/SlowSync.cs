namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Makes each sync of a program slower, by a library that the program preloads. A slow device, such as dm-delay, would need root
/// and a kernel module.
/// </summary>
internal static class SlowSync
{
    /// <summary>Compiles the library, and returns the variables with which a program loads it. Empty for no delay.</summary>
    public static Dictionary<string, string> Variables(TimeSpan delay, string folder)
    {
        if (delay == TimeSpan.Zero)
        {
            return [];
        }

        (string source, string library) = (Path.Combine(folder, "slow-sync.c"), Path.Combine(folder, "slow-sync.so"));
        File.WriteAllText(source, SourceOf(delay));
        using ChildProcess compiler = ChildProcess.Start("cc", ["-O2", "-shared", "-fPIC", "-o", library, source]);
        return compiler.ReadToEnd() is null
            ? throw new BenchFailedException($"cannot compile the library that delays syncs:\n{compiler.LastLines}")
            : new() { ["LD_PRELOAD"] = library };
    }

    /// <summary>A .NET program asks libc for a function by its name, so the library must also replace that lookup.</summary>
    private static string SourceOf(TimeSpan delay) => $$"""
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <string.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        static int sync_slowly(long call, int file) {
            usleep({{(long)delay.TotalMicroseconds}});
            return syscall(call, file);
        }

        int fsync(int file) { return sync_slowly(SYS_fsync, file); }
        int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }

        void *dlsym(void *library, const char *name) {
            void *(*find)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
            if (strcmp(name, "fsync") == 0) return fsync;
            if (strcmp(name, "fdatasync") == 0) return fdatasync;
            return find(library, name);
        }
        """;
}
