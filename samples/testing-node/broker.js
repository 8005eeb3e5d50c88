import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

export async function startBroker() {
    if (process.env.RAFTMQ_TEST_URL) {
        // raftmq test --nodes 3 -- node --test
        return { amqpUrl: process.env.AMQP_URL, testUrl: process.env.RAFTMQ_TEST_URL, stop() {} };
    }
    const child = spawn('raftmq', ['test', '--nodes', '3'], { stdio: ['pipe', 'pipe', 'inherit'] });
    for await (const line of createInterface(child.stdout)) {
        return { ...JSON.parse(line), stop: () => child.stdin.end() };
    }
    throw new Error('raftmq test has not started');
}

export async function post(broker, route) {
    const response = await fetch(broker.testUrl + route, { method: 'POST' });
    const body = await response.json();
    assert.ok(response.ok, body.detail);
    return body;
}
