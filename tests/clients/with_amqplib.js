// Publishes and consumes with amqplib while the leader is killed. No confirmed message may be lost.
// Before that, reads a stream and consumes message groups.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { EventEmitter, on } = require('node:events');
const path = require('node:path');
const amqp = require('amqplib');

const count = 1000;
const queue = 'with-amqplib';
const ports = process.env.TEST_AMQP_PORTS.split(' ');
const pause = () => new Promise(resolve => setTimeout(resolve, 100));

async function connect() {
    for (;;) {
        for (const port of ports) {
            try {
                const connection = await amqp.connect(`amqp://127.0.0.1:${port}`);
                connection.on('error', () => {});
                return connection;
            } catch {
                await pause();
            }
        }
    }
}

/** Publishes the messages that are not confirmed yet. */
async function publish(open) {
    const connection = await connect();
    const closed = new Promise((_, reject) => connection.once('close', reject));
    let isKilled = open.size < count;
    const send = (channel, number) =>
        new Promise((resolve, reject) => {
            channel.sendToQueue(queue, Buffer.from(`${number}`), { persistent: true }, lost => {
                if (lost) return reject(lost);
                open.delete(number);
                if (!isKilled && open.size < count / 2) {
                    isKilled = true;
                    execFileSync(path.join(__dirname, 'kill-leader'));
                }
                resolve();
            });
        });
    const sendAll = async () => {
        const channel = await connection.createConfirmChannel();
        channel.on('error', () => {});
        await channel.assertQueue(queue);
        await Promise.all([...open].map(number => send(channel, number)));
    };
    try {
        await Promise.race([sendAll(), closed]);
    } catch {
        console.log(`amqplib: connects again, ${open.size} messages are not confirmed`);
    }
    closed.catch(() => {});
    await connection.close().catch(() => {});
}

async function consume(missing) {
    const connection = await connect();
    const channel = await connection.createChannel();
    channel.on('error', () => {});
    await channel.prefetch(100);
    await new Promise((resolve, reject) => {
        connection.once('close', resolve);
        channel
            .consume(queue, message => {
                if (message === null) return resolve();
                missing.delete(Number(message.content));
                channel.ack(message);
                if (missing.size === 0) resolve();
            })
            .catch(reject);
    });
    await connection.close().catch(() => {});
}

/** Starts a consumer. Returns a function that waits for the next message, and checks its body. */
async function subscribe(channel, name, options) {
    const emitter = new EventEmitter();
    const messages = on(emitter, 'message');
    await channel.consume(name, message => emitter.emit('message', message), options);
    return async body => {
        const [message] = (await messages.next()).value;
        assert.equal(`${message.content}`, body);
        return message;
    };
}

async function readStream(channel) {
    const stream = `${queue}-stream`;
    await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream', 'x-max-age': '1h' } });
    for (const body of ['0', '1', '2', '3']) channel.sendToQueue(stream, Buffer.from(body));
    await channel.waitForConfirms();
    await channel.prefetch(1);
    const starts = [
        ['first', 0],
        [2, 2],
        ['last', 3],
        ['1h', 0],
        [{ '!': 'timestamp', value: 1700000000 }, 0],
    ];
    for (const [start, first] of starts) {
        const expect = await subscribe(channel, stream, { arguments: { 'x-stream-offset': start } });
        for (let offset = first; offset < 4; offset++) {
            const message = await expect(`${offset}`);
            assert.equal(message.properties.headers['x-stream-offset'], offset);
            channel.ack(message);
        }
    }
    console.log(`amqplib: ${starts.length} readers of a stream began where they wanted`);
}

async function consumeGroups(channel) {
    const name = `${queue}-groups`;
    await channel.assertQueue(name, { arguments: { 'x-max-per-group': 1, 'x-group-by-routing-key': true } });
    await channel.bindQueue(name, 'amq.topic', `${name}.*`);
    for (const body of ['a1', 'a2', 'b1', 'b2']) channel.publish('amq.topic', `${name}.${body[0]}`, Buffer.from(body));
    await channel.waitForConfirms();
    const expect = await subscribe(channel, name);
    const held = await expect('a1');
    channel.ack(await expect('b1'));
    channel.ack(await expect('b2'));
    channel.nack(held);
    channel.ack(await expect('a1'));
    channel.ack(await expect('a2'));
    console.log('amqplib: a held message blocked only its own group');
}

async function main() {
    const connection = await connect();
    connection.on('close', assert.ifError);
    await readStream(await connection.createConfirmChannel());
    await consumeGroups(await connection.createConfirmChannel());
    await connection.close();

    const open = new Set(Array(count).keys());
    while (open.size > 0) await publish(open);
    const missing = new Set(Array(count).keys());
    while (missing.size > 0) await consume(missing).catch(pause);
    console.log(`amqplib: ${count} confirmed messages came`);
}

main().catch(wrong => {
    console.error(wrong);
    process.exit(1);
});
