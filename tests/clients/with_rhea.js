// Sends with rhea (AMQP 1.0) to the leader, and kills the leader while messages are unsettled. No accepted message may be lost.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const path = require('node:path');
const rhea = require('rhea');

const count = 3000;
const queue = { address: 'with-rhea', capabilities: ['queue'] };
const ports = process.env.TEST_AMQP_PORTS.split(' ');
const unaccepted = new Set(Array(count).keys());
const missing = new Set(unaccepted);
let attempts = 0;
let isKilled = false;

/** Gives the work one connection after another, each to the next node, until the set is empty. */
async function untilEmpty(set, work) {
    while (set.size > 0) {
        const port = ports[attempts++ % ports.length];
        const connection = rhea.connect({ host: '127.0.0.1', port, username: 'guest', password: 'guest', reconnect: false });
        await new Promise(resolve => {
            for (const event of ['disconnected', 'connection_close', 'connection_error']) connection.on(event, resolve);
            work(connection);
        });
        await new Promise(resolve => setTimeout(resolve, 100));
    }
}

function send(connection) {
    const unsent = [...unaccepted].reverse();
    const numbers = new Map();
    const sender = connection.open_sender({ target: queue });
    sender.on('sendable', () => {
        while (sender.sendable() && unsent.length > 0) {
            const body = unsent.pop();
            numbers.set(sender.send({ durable: true, body }), body);
        }
    });
    for (const outcome of ['released', 'rejected']) sender.on(outcome, () => assert.fail(`a message was ${outcome}`));
    sender.on('accepted', ({ delivery }) => {
        unaccepted.delete(numbers.get(delivery));
        if (!isKilled && unaccepted.size < count * 0.7) {
            isKilled = true;
            execFileSync(path.join(__dirname, 'kill-leader'));
        }
        if (unaccepted.size === 0) connection.close();
    });
}

function receive(connection) {
    connection.open_receiver({ source: queue, credit_window: 100 }).on('message', ({ message }) => {
        if (missing.delete(message.body) && missing.size === 0) connection.close();
    });
}

async function main() {
    await untilEmpty(unaccepted, send);
    assert.ok(attempts > 1, 'the kill did not break the connection');
    console.log(`rhea: ${count} messages were accepted, on ${attempts} connections`);
    await untilEmpty(missing, receive);
    console.log(`rhea: ${count} accepted messages came`);
}

main().catch(wrong => {
    console.error(wrong);
    process.exit(1);
});
