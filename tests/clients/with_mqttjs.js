// MQTT.js publishes and receives over WebSocket while the leader is killed. No acknowledged message may be lost.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const path = require('node:path');
const mqtt = require('mqtt');

const count = 600;
const servers = process.env.TEST_WEB_MQTT_PORTS.split(' ').map(port => ({ host: '127.0.0.1', port: Number(port) }));

/** One client begins at each node, so one of them loses its node. */
function connect(clientId, first) {
    const ordered = [...servers.slice(first), ...servers.slice(0, first)];
    return mqtt.connectAsync(`ws://127.0.0.1:${ordered[0].port}/ws`, {
        servers: ordered,
        clientId,
        protocolVersion: 5,
        clean: false,
        resubscribe: false,
        reconnectPeriod: 100,
        reconnectOnConnackError: true,
        properties: { sessionExpiryInterval: 600 },
    });
}

async function main() {
    const clients = await Promise.all(servers.map((_, node) => connect(`mqttjs-${node}`, node)));
    let reconnects = 0;
    const complete = clients.map(
        client =>
            new Promise(resolve => {
                const seen = new Set();
                client.on('error', () => {});
                client.on('connect', connack => {
                    assert(connack.sessionPresent);
                    reconnects++;
                });
                client.on('message', (_topic, payload) => {
                    if (seen.add(`${payload}`).size === count) resolve();
                });
            }),
    );
    await Promise.all(clients.map(client => client.subscribeAsync('mqttjs/+', { qos: 1 })));
    await clients[0].publishAsync('mqttjs-state', 'before', { qos: 1, retain: true });

    const published = [];
    for (let number = 0; number < count; number++) {
        published.push(clients[number % clients.length].publishAsync('mqttjs/numbers', `${number}`, { qos: 1 }));
        if (number === count / 2) execFileSync(path.join(__dirname, 'kill-leader'));
        if (number % 50 === 49) await Promise.all(published);
    }
    await Promise.all(complete);

    const retained = new Promise(resolve =>
        clients[1].on('message', (topic, payload) => topic === 'mqttjs-state' && resolve(`${payload}`)),
    );
    await clients[1].subscribeAsync('mqttjs-state');
    assert.equal(await retained, 'before');
    assert(reconnects > 0, 'no client has lost its node');
    await Promise.all(clients.map(client => client.endAsync()));
    console.log(`mqttjs: three clients got all ${count} messages over WebSocket, after ${reconnects} reconnect(s)`);
}

main().catch(error => {
    console.error(error);
    process.exit(1);
});
