using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

#pragma warning disable RS0030
namespace RaftMQ.Storage.Files;

/// <summary>
/// Does on Windows what the umask does on Unix. A new file or folder inherits the rights of its parent, which often lets all
/// users read it. This class gives it the rights of a user's profile instead: for the user, the administrators and the system.
/// On other systems, it changes no rights.
/// </summary>
/// <remarks>
/// The rights are a part of the creation, because a handle that another user has opened before a change stays valid. A file
/// server may ignore them, so they are read back. Only a file system without any rights, such as FAT, is accepted as it is.
/// </remarks>
public static partial class WindowsAccess
{
    private const uint FilePersistentAcls = 0x8;

    /// <summary>Creates a folder if it is missing. An existing folder keeps its rights, which may be shared on purpose.</summary>
    /// <exception cref="IOException">The file system refuses the rights. The new folder is then deleted.</exception>
    public static void CreatePrivateFolder(string path)
    {
        if (!OperatingSystem.IsWindows() || Directory.Exists(path))
        {
            Directory.CreateDirectory(path);
            return;
        }

        var folder = new DirectoryInfo(path);
        folder.Create(Private(new DirectorySecurity(), InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit));
        if (!IsPrivate(folder) && HasRights(folder))
        {
            folder.Delete();
            throw Refusal(folder);
        }
    }

    /// <summary>Creates or replaces a file, for writing. On Windows, the stream has no buffer.</summary>
    /// <param name="options">They must not share the file for reading.</param>
    /// <exception cref="IOException">The file system refuses the rights. The empty file is then deleted.</exception>
    public static FileStream CreatePrivateFile(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
        {
            return new FileStream(path, options);
        }

        var file = new FileInfo(path);
        FileSecurity rights = Private(new FileSecurity(), InheritanceFlags.None);
        if (options.Mode == FileMode.Create && file.Exists && !IsPrivate(file) && HasRights(file))
        {
            // A file that is replaced would keep its rights.
            file.Delete();
        }

        FileStream stream = file.Create(
            options.Mode, FileSystemRights.Write | FileSystemRights.Synchronize | FileSystemRights.ReadAttributes, options.Share,
            bufferSize: 1, options.Options, rights);

        // A device or a pipe cannot seek.
        if (stream.CanSeek && !IsPrivate(file) && HasRights(file))
        {
            stream.Dispose();
            file.Delete();
            throw Refusal(file);
        }

        return stream;
    }

    private static IOException Refusal(FileSystemInfo entry) =>
        new($"other users could read {entry.FullName}, because its file system refuses private permissions");

    /// <summary>True, unless the file system says that it keeps no rights.</summary>
    private static bool HasRights(FileSystemInfo entry)
    {
        Span<char> root = new char[entry.FullName.Length + 2];
        return !GetVolumePathNameW(entry.FullName, root, root.Length)
            || !GetVolumeInformationW(root, 0, 0, 0, 0, out uint flags, 0, 0)
            || (flags & FilePersistentAcls) != 0;
    }

    /// <summary>The owner is trusted, too, because a file server may know the user by another account.</summary>
    [SupportedOSPlatform("windows")]
    private static bool IsPrivate(FileSystemInfo entry)
    {
        const AccessControlSections Sections = AccessControlSections.Access | AccessControlSections.Owner;
        FileSystemSecurity rights;
        try
        {
            rights = entry is DirectoryInfo ? new DirectorySecurity(entry.FullName, Sections)
                : new FileSecurity(entry.FullName, Sections);
        }
        catch (Exception error) when (error is UnauthorizedAccessException or NotSupportedException or InvalidOperationException)
        {
            return false;
        }

        IdentityReference?[] trusted =
        [
            .. TrustedAccounts(), rights.GetOwner(typeof(SecurityIdentifier)),
            new SecurityIdentifier(WellKnownSidType.CreatorOwnerSid, null),
        ];
        foreach (FileSystemAccessRule rule in rights.GetAccessRules(true, includeInherited: true, typeof(SecurityIdentifier)))
        {
            bool allows = rule.AccessControlType == AccessControlType.Allow && rule.FileSystemRights != 0;
            if (allows && !trusted.Contains(rule.IdentityReference))
            {
                return false;
            }
        }

        return true;
    }

    [SupportedOSPlatform("windows")]
    private static SecurityIdentifier[] TrustedAccounts()
    {
        using WindowsIdentity user = WindowsIdentity.GetCurrent();
        return [user.User!, new(WellKnownSidType.BuiltinAdministratorsSid, null), new(WellKnownSidType.LocalSystemSid, null)];
    }

    [SupportedOSPlatform("windows")]
    private static T Private<T>(T rights, InheritanceFlags inheritance)
        where T : FileSystemSecurity
    {
        rights.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (SecurityIdentifier account in TrustedAccounts())
        {
            rights.AddAccessRule(
                new(account, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        }

        return rights;
    }

    [LibraryImport("kernel32", StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetVolumePathNameW(string path, Span<char> root, int rootLength);

    [LibraryImport("kernel32", StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetVolumeInformationW(
        ReadOnlySpan<char> root, nint name, int nameLength, nint serialNumber, nint maxNameLength, out uint flags,
        nint fileSystem, int fileSystemLength);
}
