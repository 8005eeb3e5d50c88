namespace RaftMQ.Cli.Users;

internal static class UserText
{
    /// <summary>One line for each user and virtual host, and one for each topic permission.</summary>
    public static Table TableOf(IEnumerable<UserResponse> users)
    {
        var table = new Table("user", "role", "password", "vhost", "configure", "write", "read");
        foreach (UserResponse user in users)
        {
            foreach (PermissionResponse host in user.Permissions.DefaultIfEmpty(new PermissionResponse("", "", "", "")))
            {
                string[] cells =
                    [user.User, user.Role, user.HasPassword ? "yes" : "no", host.Vhost, host.Configure, host.Write, host.Read];
                table.Add(cells.Select(cell => cell.Length > 0 ? cell : Field.None));
            }

            foreach (TopicPermissionResponse topic in user.TopicPermissions)
            {
                string place = $"{topic.Vhost} (topics of {topic.Exchange})";
                string[] cells = [user.User, user.Role, user.HasPassword ? "yes" : "no", place, "", topic.Write, topic.Read];
                table.Add(cells.Select(cell => cell.Length > 0 ? cell : Field.None));
            }
        }

        return table;
    }

    /// <summary>
    /// Prints the result of creating or changing a user. If a password was generated, standard output gets only the password, and
    /// the other text goes to standard error.
    /// </summary>
    /// <param name="done">What has happened, in one word.</param>
    /// <param name="generated">The password, if the command has generated it.</param>
    public static void Print(ApiCall call, ApiReply<UserResponse> reply, string done, string? generated)
    {
        UserResponse user = reply.Value;
        if (generated is null)
        {
            call.Print(reply, done);
        }
        else
        {
            JsonObject json = JsonObject.Create(reply.Json)!;
            json["password"] = generated;
            CommandConsole.Error.WriteLine($"{done}; the password of {user.User} is shown only now:");
            call.Print(json, generated);
        }

        // An administrator needs no permissions.
        if (user.Role != "admin" && user.Permissions.All(host => host is { Configure: "", Write: "", Read: "" }))
        {
            CommandConsole.Error.WriteLine(
                $"{user.User} may not use any queue; to permit everything in the virtual host /: "
                + $"raftmq user set {user.User} --all");
        }
    }

    /// <summary>
    /// Prints a generated password although the command is about to fail. The cluster may have stored the new password, and the
    /// administrator may have no other way to log in.
    /// </summary>
    public static void PrintAfterFailure(ApiCall call, string? generated)
    {
        if (generated is not null)
        {
            CommandConsole.Error.WriteLine("the cluster may have stored this new password; it is shown only now:");
            call.Print(new JsonObject { ["password"] = generated }, generated);
        }
    }

    public static void PrintDeleted(ApiCall call, ApiReply reply, string done)
    {
        reply.Required("the removal may have succeeded; check with raftmq user list or raftmq token list");
        call.Print(reply, done);
    }
}
