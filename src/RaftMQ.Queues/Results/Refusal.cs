namespace RaftMQ.Queues.Results;

/// <summary>Why a request was refused. A refused request changes nothing.</summary>
public enum Refusal : byte
{
    /// <summary>It was executed.</summary>
    None = 0,

    /// <summary>The name of the queue is not valid; see <see cref="QueueName.IsValid"/>.</summary>
    InvalidName,

    /// <summary>There is no such virtual host.</summary>
    NoSuchVirtualHost,

    /// <summary>There is no such exchange.</summary>
    NoSuchExchange,

    /// <summary>There is no such queue.</summary>
    NoSuchQueue,

    /// <summary>There is such a queue, and the request wanted a new one.</summary>
    QueueExists,

    /// <summary>The run has no such consumer.</summary>
    NoSuchConsumer,

    /// <summary>The queue belongs to another session.</summary>
    Locked,

    /// <summary>
    /// The queue or exchange exists with other settings. For a queue
    /// <see cref="RequestResult.Setting"/> names the first one, and
    /// <see cref="RequestResult.Limit"/> is its value.
    /// </summary>
    SettingsDiffer,

    /// <summary>
    /// The request needs more of a <see cref="RequestResult.Resource"/> than a limit allows. <see cref="RequestResult.Scope"/>
    /// says whose limit it is, and <see cref="RequestResult.Limit"/> is its value.
    /// </summary>
    LimitReached,

    /// <summary>The run has a consumer with this number.</summary>
    ConsumerExists,

    /// <summary>
    /// The queue has an exclusive consumer, or the request wants to be the only one beside others.
    /// </summary>
    ExclusiveConsumer,

    /// <summary>
    /// Only subscribed consumers get messages from a queue with a single active consumer.
    /// </summary>
    SingleActiveConsumer,

    /// <summary>The queue has consumers, and the request wanted it unused.</summary>
    InUse,

    /// <summary>The queue has messages, and the request wanted it empty.</summary>
    NotEmpty,

    /// <summary>
    /// The message is too large. <see cref="RequestResult.Limit"/> is the limit in bytes.
    /// <see cref="RequestResult.Setting"/> is <see cref="QueueSetting.MaxBytes"/> if it is that of
    /// the queue.
    /// </summary>
    MessageTooLarge,

    /// <summary>
    /// The queue is full and refuses messages. <see cref="RequestResult.Setting"/> is
    /// <see cref="QueueSetting.MaxMessages"/> or <see cref="QueueSetting.MaxBytes"/>,
    /// <see cref="RequestResult.Limit"/> its value.
    /// </summary>
    QueueFull,

    /// <summary>The message leads to no queue, and had to.</summary>
    NoRoute,

    /// <summary>The key was used for another request.</summary>
    KeyReused,

    /// <summary>The node has a later run than the request expected.</summary>
    NotLastRun,

    /// <summary>
    /// The name belongs to a predefined exchange or virtual host. It cannot be created or deleted,
    /// and the default exchange has no bindings.
    /// </summary>
    Reserved,

    /// <summary>Only other exchanges may send messages to this exchange.</summary>
    InternalExchange,

    /// <summary>
    /// There are too many virtual hosts. <see cref="RequestResult.Limit"/> is the limit.
    /// </summary>
    TooManyVirtualHosts,

    /// <summary>There is no such policy.</summary>
    NoSuchPolicy,

    /// <summary>A receipt of a transaction is no longer valid.</summary>
    StaleReceipt,

    /// <summary>
    /// A transaction settles too many messages. <see cref="RequestResult.Limit"/> is the limit.
    /// </summary>
    TooManyReceipts,

    /// <summary>
    /// A transaction routes too many messages to queues. <see cref="RequestResult.Limit"/> is the
    /// limit.
    /// </summary>
    TooManyRoutedMessages,

    /// <summary>
    /// The request takes more steps than <see cref="EngineLimits.MaxWorkPerRequest"/>, which is
    /// <see cref="RequestResult.Limit"/>.
    /// </summary>
    TooMuchWork,

    /// <summary>There is no such user.</summary>
    NoSuchUser,

    /// <summary>A user of this name exists.</summary>
    UserExists,

    /// <summary>There is no such token.</summary>
    NoSuchToken,

    /// <summary>
    /// There are too many users, permissions or tokens. <see cref="RequestResult.Limit"/> is the
    /// limit.
    /// </summary>
    TooManyAccounts,

    /// <summary>The name is that of a virtual host that is being deleted.</summary>
    VirtualHostBeingDeleted,

    /// <summary>An earlier publish may have found no space; see <see cref="Entries.Request.Epoch"/>.</summary>
    StaleEpoch,
}
