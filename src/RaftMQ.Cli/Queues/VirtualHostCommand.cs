namespace RaftMQ.Cli.Queues;

internal static class VirtualHostCommand
{
    public static Command Build() => new CommandWithExample(
        "vhost", "Create, list, limit and delete virtual hosts, which separate queues of the same name.",
        "raftmq vhost create test\nraftmq queue create jobs --vhost test")
    {
        Create(), List(), Delete(),
        LimitOption.CommandFor<VirtualHostLimitChanges>(
            "virtual host", "raftmq vhost limits test\nraftmq vhost limits test --set maxQueues=100", Host(),
            async (call, host, changes) => await call.Api.VirtualHostLimitsAsync(host, changes, call.Cancellation)),
    };

    private static Argument<string> Host() => new("VHOST") { Description = "Name of the virtual host." };

    private static Command Create()
    {
        Argument<string> host = Host();
        var type = new Option<string>("--default-queue-type")
        {
            Description = "The default type of new queues. If the virtual host exists, its default type is changed.",
            HelpName = RequestFields.QueueTypes,
        };
        var isProtected = new Option<bool?>("--protected")
        {
            Description = "Refuse to delete the virtual host. --protected false removes the protection.",
        };
        var command = new CommandWithExample("create", "Create a virtual host, unless it exists.", "raftmq vhost create test")
        {
            host, type, isProtected,
        };
        return command.RunsOnCluster(async call =>
        {
            ApiReply<CreateVirtualHostResponse> reply =
                await call.Api.CreateVirtualHostAsync(call.Get(host), call.Cancellation, call.Get(type), call.Get(isProtected));
            bool changes = call.Get(type) is not null || call.Get(isProtected) is not null;
            call.Print(reply, reply.Value.Created ? "created" : changes ? "changed" : "it exists");
        });
    }

    private static Command List() =>
        new CommandWithExample("list", "List the virtual hosts.", "raftmq vhost list").RunsOnCluster(async call =>
        {
            ApiReply reply = await call.Api.ListVirtualHostsAsync(call.Cancellation);
            call.Print(reply, Rows.Of(reply, "vhosts", "vhost", "queues", "defaultQueueType", "protected"), "");
        });

    private static Command Delete()
    {
        Argument<string> host = Host();
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample(
            "delete", "Delete a virtual host with its queues, and close its connections.", "raftmq vhost delete test --yes")
        {
            host, yes,
        };
        command.Add(ChangePreview.Option());
        return command.RunsOnCluster(async call =>
        {
            Task<ApiReply<DeleteVirtualHostResponse>> DeleteAllAsync() =>
                call.Api.DeleteVirtualHostAsync(call.Get(host), onlyIfEmpty: false, call.Cancellation);
            if (await ChangePreview.ShowAsync(call, DeleteAllAsync))
            {
                return;
            }

            ApiReply<DeleteVirtualHostResponse> reply =
                await call.Api.DeleteVirtualHostAsync(call.Get(host), onlyIfEmpty: !call.Get(yes), call.Cancellation);
            if (reply.Is(Reason.VirtualHostNotEmpty))
            {
                await ChangePreview.ConfirmRemovalAsync(
                    call, $"the virtual host {call.Get(host)} will be deleted with all its queues and messages", DeleteAllAsync);
                reply = await DeleteAllAsync();
            }

            string undo = TrashCommand.UndoOf(reply.Value.Trash, hostOption: "");
            call.Print(reply, $"deleted, with {Plural.Of(reply.Value.Queues, "queue")}{undo}");
        });
    }
}
