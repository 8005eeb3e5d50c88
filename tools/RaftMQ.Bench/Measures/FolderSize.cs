using System.Globalization;

namespace RaftMQ.Bench.Measures;

/// <summary>The disk usage of a folder, as the sum of its file lengths. The files of a node are not sparse.</summary>
internal static class FolderSize
{
    /// <summary>The current size in bytes. Files may be created and deleted during the call.</summary>
    public static long Of(string folder)
    {
        long bytes = 0;
        foreach (FileInfo file in new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories))
        {
            try
            {
                bytes += file.Length;
            }
            catch (FileNotFoundException)
            {
                // The file was deleted or renamed. A renamed file is counted in this sample or the next.
                continue;
            }
        }

        return bytes;
    }

    /// <summary>Throws if the disk has too little free space for a measurement.</summary>
    /// <param name="folder">A folder on the disk to check.</param>
    /// <param name="bytes">The maximum space that the measurement may need.</param>
    public static void RequireSpace(string folder, double bytes)
    {
        double free = new DriveInfo(folder).AvailableFreeSpace;
        if (free < bytes)
        {
            throw new BenchFailedException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"this may need {bytes / 1e9:0.0} GB, and the disk of {folder} has {free / 1e9:0.0} GB free; "
                        + $"choose less, or another disk with --data"));
        }
    }
}
