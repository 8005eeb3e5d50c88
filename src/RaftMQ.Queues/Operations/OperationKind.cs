namespace RaftMQ.Queues.Operations;

/// <summary>The operations. The numbers are part of the log format.</summary>
public enum OperationKind : byte
{
    /// <summary><see cref="Operations.Publish"/>.</summary>
    Publish = 1,

    /// <summary><see cref="Operations.Take"/>.</summary>
    Take = 2,

    /// <summary><see cref="Operations.Settle"/>.</summary>
    Settle = 3,

    /// <summary><see cref="Operations.Subscribe"/>.</summary>
    Subscribe = 4,

    /// <summary><see cref="Operations.Credit"/>.</summary>
    Credit = 5,

    /// <summary><see cref="Operations.Cancel"/>.</summary>
    Cancel = 6,

    /// <summary><see cref="Operations.EndSession"/>.</summary>
    EndSession = 7,

    /// <summary><see cref="Operations.OpenRun"/>; alone in an entry of run 0.</summary>
    OpenRun = 8,

    /// <summary><see cref="Operations.EndRun"/>; alone in an entry of run 0.</summary>
    EndRun = 9,

    /// <summary><see cref="Operations.AdvanceTime"/>; alone in an entry of run 0.</summary>
    AdvanceTime = 10,

    /// <summary><see cref="Operations.DeclareQueue"/>.</summary>
    DeclareQueue = 11,

    /// <summary><see cref="Operations.ChangeQueue"/>.</summary>
    ChangeQueue = 12,

    /// <summary><see cref="Operations.DeleteQueue"/>.</summary>
    DeleteQueue = 13,

    /// <summary><see cref="Operations.PurgeQueue"/>.</summary>
    PurgeQueue = 14,

    /// <summary><see cref="Operations.RedriveQueue"/>.</summary>
    RedriveQueue = 15,

    /// <summary><see cref="Operations.ChangeLimits"/>; also alone in an entry of run 0.</summary>
    ChangeLimits = 16,

    /// <summary><see cref="Operations.Transaction"/>.</summary>
    Transaction = 17,

    /// <summary><see cref="Operations.DeclareExchange"/>.</summary>
    DeclareExchange = 18,

    /// <summary><see cref="Operations.DeleteExchange"/>.</summary>
    DeleteExchange = 19,

    /// <summary><see cref="Operations.Bind"/>.</summary>
    Bind = 20,

    /// <summary><see cref="Operations.CreateVirtualHost"/>.</summary>
    CreateVirtualHost = 21,

    /// <summary><see cref="Operations.DeleteVirtualHost"/>.</summary>
    DeleteVirtualHost = 22,

    /// <summary><see cref="Operations.SetPolicy"/>.</summary>
    SetPolicy = 23,

    /// <summary><see cref="Operations.DeletePolicy"/>.</summary>
    DeletePolicy = 24,

    /// <summary><see cref="Operations.SetUser"/>.</summary>
    SetUser = 25,

    /// <summary><see cref="Operations.DeleteUser"/>.</summary>
    DeleteUser = 26,

    /// <summary><see cref="Operations.SetPermission"/>.</summary>
    SetPermission = 27,

    /// <summary><see cref="Operations.DeletePermission"/>.</summary>
    DeletePermission = 28,

    /// <summary><see cref="Operations.AddToken"/>.</summary>
    AddToken = 29,

    /// <summary><see cref="Operations.DeleteToken"/>.</summary>
    DeleteToken = 30,

    /// <summary><see cref="Operations.ChangeVirtualHostLimits"/>.</summary>
    ChangeVirtualHostLimits = 31,

    /// <summary><see cref="Operations.RouteDeadLetters"/>.</summary>
    RouteDeadLetters = 32,
}
