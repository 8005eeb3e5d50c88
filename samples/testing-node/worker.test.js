import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, afterEach, beforeEach, test } from 'node:test';
import amqp from 'amqplib';
import { post, startBroker } from './broker.js';
import { Worker } from './worker.js';

class FakeCarrier {
    isOpen = false;
    attempts = 0;
    shipped = [];

    ship(order) {
        this.attempts++;
        if (!this.isOpen) {
            throw new Error('the carrier is closed');
        }
        this.shipped.push(order);
    }
}

const broker = await startBroker();
let carrier;
let worker;

// Each test gets an empty broker, and a worker with a closed carrier.
beforeEach(async () => {
    await post(broker, '/reset');
    carrier = new FakeCarrier();
    worker = new Worker(broker.amqpUrl, order => carrier.ship(order));
    await once(worker, 'consuming', { signal: AbortSignal.timeout(30_000) });
});
afterEach(() => worker.stop());
after(() => broker.stop());

async function publish(order) {
    const connection = await amqp.connect(broker.amqpUrl);
    const channel = await connection.createConfirmChannel();
    channel.sendToQueue('orders', Buffer.from(order), { persistent: true });
    await channel.waitForConfirms();
    await connection.close();
}

test('a failed order is tried again after ten minutes', async () => {
    await publish('order 1');
    await post(broker, '/advance?seconds=540');
    assert.equal(carrier.attempts, 1);

    carrier.isOpen = true;
    await post(broker, '/advance?seconds=60');
    assert.deepEqual(carrier.shipped, ['order 1']);
});

test('a retry survives the loss of the leader', async () => {
    await publish('order 1');
    await post(broker, '/idle');
    carrier.isOpen = true;

    await post(broker, '/nodes/leader/kill');
    await post(broker, '/advance?seconds=600');
    assert.deepEqual(carrier.shipped, ['order 1']);
});
