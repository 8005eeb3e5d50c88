namespace RaftMQ.Amqp.Wire;

/// <summary>The methods of AMQP 0-9-1: class &lt;&lt; 16 | method.</summary>
internal enum AmqpMethod : uint
{
    None = 0,
    ConnectionStart = (AmqpClass.Connection << 16) | 10,
    ConnectionStartOk = (AmqpClass.Connection << 16) | 11,
    ConnectionTune = (AmqpClass.Connection << 16) | 30,
    ConnectionTuneOk = (AmqpClass.Connection << 16) | 31,
    ConnectionOpen = (AmqpClass.Connection << 16) | 40,
    ConnectionOpenOk = (AmqpClass.Connection << 16) | 41,
    ConnectionClose = (AmqpClass.Connection << 16) | 50,
    ConnectionCloseOk = (AmqpClass.Connection << 16) | 51,
    ConnectionBlocked = (AmqpClass.Connection << 16) | 60,
    ConnectionUnblocked = (AmqpClass.Connection << 16) | 61,
    ConnectionUpdateSecret = (AmqpClass.Connection << 16) | 70,
    ConnectionUpdateSecretOk = (AmqpClass.Connection << 16) | 71,
    ChannelOpen = (AmqpClass.Channel << 16) | 10,
    ChannelOpenOk = (AmqpClass.Channel << 16) | 11,
    ChannelFlow = (AmqpClass.Channel << 16) | 20,
    ChannelFlowOk = (AmqpClass.Channel << 16) | 21,
    ChannelClose = (AmqpClass.Channel << 16) | 40,
    ChannelCloseOk = (AmqpClass.Channel << 16) | 41,
    AccessRequest = (AmqpClass.Access << 16) | 10,
    AccessRequestOk = (AmqpClass.Access << 16) | 11,
    ExchangeDeclare = (AmqpClass.Exchange << 16) | 10,
    ExchangeDeclareOk = (AmqpClass.Exchange << 16) | 11,
    ExchangeDelete = (AmqpClass.Exchange << 16) | 20,
    ExchangeDeleteOk = (AmqpClass.Exchange << 16) | 21,
    ExchangeBind = (AmqpClass.Exchange << 16) | 30,
    ExchangeBindOk = (AmqpClass.Exchange << 16) | 31,
    ExchangeUnbind = (AmqpClass.Exchange << 16) | 40,
    ExchangeUnbindOk = (AmqpClass.Exchange << 16) | 51,
    QueueDeclare = (AmqpClass.Queue << 16) | 10,
    QueueDeclareOk = (AmqpClass.Queue << 16) | 11,
    QueueBind = (AmqpClass.Queue << 16) | 20,
    QueueBindOk = (AmqpClass.Queue << 16) | 21,
    QueuePurge = (AmqpClass.Queue << 16) | 30,
    QueuePurgeOk = (AmqpClass.Queue << 16) | 31,
    QueueDelete = (AmqpClass.Queue << 16) | 40,
    QueueDeleteOk = (AmqpClass.Queue << 16) | 41,
    QueueUnbind = (AmqpClass.Queue << 16) | 50,
    QueueUnbindOk = (AmqpClass.Queue << 16) | 51,
    BasicQos = (AmqpClass.Basic << 16) | 10,
    BasicQosOk = (AmqpClass.Basic << 16) | 11,
    BasicConsume = (AmqpClass.Basic << 16) | 20,
    BasicConsumeOk = (AmqpClass.Basic << 16) | 21,
    BasicCancel = (AmqpClass.Basic << 16) | 30,
    BasicCancelOk = (AmqpClass.Basic << 16) | 31,
    BasicPublish = (AmqpClass.Basic << 16) | 40,
    BasicReturn = (AmqpClass.Basic << 16) | 50,
    BasicDeliver = (AmqpClass.Basic << 16) | 60,
    BasicGet = (AmqpClass.Basic << 16) | 70,
    BasicGetOk = (AmqpClass.Basic << 16) | 71,
    BasicGetEmpty = (AmqpClass.Basic << 16) | 72,
    BasicAck = (AmqpClass.Basic << 16) | 80,
    BasicReject = (AmqpClass.Basic << 16) | 90,
    BasicRecoverAsync = (AmqpClass.Basic << 16) | 100,
    BasicRecover = (AmqpClass.Basic << 16) | 110,
    BasicRecoverOk = (AmqpClass.Basic << 16) | 111,
    BasicNack = (AmqpClass.Basic << 16) | 120,
    ConfirmSelect = (AmqpClass.Confirm << 16) | 10,
    ConfirmSelectOk = (AmqpClass.Confirm << 16) | 11,
    TxSelect = (AmqpClass.Tx << 16) | 10,
    TxSelectOk = (AmqpClass.Tx << 16) | 11,
    TxCommit = (AmqpClass.Tx << 16) | 20,
    TxCommitOk = (AmqpClass.Tx << 16) | 21,
    TxRollback = (AmqpClass.Tx << 16) | 30,
    TxRollbackOk = (AmqpClass.Tx << 16) | 31,
}

/// <summary>The class ids of AMQP 0-9-1. Constants, so that <see cref="AmqpMethod"/> can compute with them.</summary>
internal static class AmqpClass
{
    public const ushort Connection = 10;
    public const ushort Channel = 20;
    public const ushort Access = 30;
    public const ushort Exchange = 40;
    public const ushort Queue = 50;
    public const ushort Basic = 60;
    public const ushort Confirm = 85;
    public const ushort Tx = 90;

    public static ushort Of(AmqpMethod method) => (ushort)((uint)method >> 16);
}
