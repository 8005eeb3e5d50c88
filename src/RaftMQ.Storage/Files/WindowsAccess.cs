using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

#pragma warning disable RS0030
namespace RaftMQ.Storage.Files;

/// <summary>
/// Does on Windows what the umask does on Unix. A new file or folder inherits the rights of its parent, which often lets all
/// users read it. This class replaces those rights by the rights of a user's profile: for the user, the administrators and the
/// system. On other systems, it changes no rights.
/// </summary>
public static class WindowsAccess
{
    /// <summary>Creates a folder if it is missing. An existing folder keeps its rights, which may be shared on purpose.</summary>
    public static void CreatePrivateFolder(string path)
    {
        bool isNew = !Directory.Exists(path);
        DirectoryInfo folder = Directory.CreateDirectory(path);
        if (OperatingSystem.IsWindows() && isNew)
        {
            Restrict(folder);
        }
    }

    /// <summary>Call this method before the first write, and do not share the file for reading.</summary>
    public static void MakePrivate(FileStream file)
    {
        // A device or a pipe cannot seek.
        if (OperatingSystem.IsWindows() && file.CanSeek)
        {
            Restrict(new FileInfo(file.Name));
        }
    }

    [SupportedOSPlatform("windows")]
    private static void Restrict(FileSystemInfo entry)
    {
        try
        {
            if (entry is DirectoryInfo folder)
            {
                var rights = new DirectorySecurity();
                Restrict(rights, InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit);
                folder.SetAccessControl(rights);
            }
            else if (entry is FileInfo file)
            {
                var rights = new FileSecurity();
                Restrict(rights, InheritanceFlags.None);
                file.SetAccessControl(rights);
            }
        }
        catch (Exception error) when (error is UnauthorizedAccessException or NotSupportedException or InvalidOperationException)
        {
            // The file system has no rights, or its server or owner decides on them.
        }
    }

    [SupportedOSPlatform("windows")]
    private static void Restrict(FileSystemSecurity rights, InheritanceFlags inheritance)
    {
        using WindowsIdentity user = WindowsIdentity.GetCurrent();
        SecurityIdentifier[] allowed =
        [
            user.User!, new(WellKnownSidType.BuiltinAdministratorsSid, null), new(WellKnownSidType.LocalSystemSid, null),
        ];
        rights.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (SecurityIdentifier account in allowed)
        {
            rights.AddAccessRule(
                new(account, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        }
    }
}
