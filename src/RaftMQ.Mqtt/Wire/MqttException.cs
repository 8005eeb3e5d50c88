namespace RaftMQ.Mqtt.Wire;

/// <summary>A client broke the protocol, so its connection ends (MQTT 5 §4.13).</summary>
/// <param name="message">One line for the log and the reason string. It never contains text of the client.</param>
internal sealed class MqttException(ReasonCode code, string message) : Exception(message)
{
    public ReasonCode Code { get; } = code;

    /// <summary>The packet cannot be parsed.</summary>
    public static MqttException Malformed(string message) => new(ReasonCode.MalformedPacket, message);

    /// <summary>The packet can be parsed, but the standard forbids its contents.</summary>
    public static MqttException ProtocolError(string message) => new(ReasonCode.ProtocolError, message);
}
