// What an operator does with one message that a peek has shown.
import { inHost, path, save } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { bytes } from '../lib/format.js';
import { html } from '../lib/preact.js';

// The list may have moved just before the click.
const startOf = body => body && html`<p class="note"><code>${body.slice(0, 200)}${body.length > 200 && '…'}</code></p>`;

const pathOf = (queue, handle, end = '') => inHost(path`/v1/queues/${queue}/messages/${handle}` + end);

const pathInExchange = (exchange, handle, end = '') => inHost(path`/v1/exchanges/${exchange}/messages/${handle}` + end);

export const downloadMessage = (queue, { id, handle }) => ({
    title: `Download message ${id}`,
    verb: 'Download',
    text: 'The file has the whole body. The message stays where it is.',
    request: () => ({ path: pathOf(queue, handle) }),
    command: () => raftmq('message get', [queue, handle], hostOption()),
    done({ messages: [{ body, bodyBase64 }] }) {
        const file = new Blob([body ?? Uint8Array.from(atob(bodyBase64), character => character.charCodeAt(0))]);
        save(file, `message-${id}.${body == null ? 'bin' : 'txt'}`);
        return `Downloaded ${bytes(file.size)}.`;
    },
});

export const deleteMessage = (queue, { id, handle, body }) => ({
    title: `Delete message ${id}`,
    verb: 'Delete',
    text: startOf(body),
    loss: 'The message will be lost. It does not become a dead letter. To keep it, move it to another queue instead.',
    takesKey: true,
    request: () => ({ method: 'DELETE', path: pathOf(queue, handle) }),
    command: () => raftmq('message delete', [queue, handle], hostOption()),
    done: () => `Deleted message ${id}.`,
});

export const downloadDelayedMessage = (exchange, message) => ({
    ...downloadMessage(exchange, message),
    request: () => ({ path: pathInExchange(exchange, message.handle) }),
    command: () => raftmq('message get', [exchange, message.handle], { exchange: true, ...hostOption() }),
});

export const deleteDelayedMessage = (exchange, message) => ({
    ...deleteMessage(exchange, message),
    loss: 'The message will be lost. No queue gets it from this exchange.',
    request: () => ({ method: 'DELETE', path: pathInExchange(exchange, message.handle) }),
    command: () => raftmq('message delete', [exchange, message.handle], { exchange: true, ...hostOption() }),
});

export const sendDelayedMessage = (exchange, { id, handle, body }) => ({
    title: `Send message ${id} now`,
    verb: 'Send now',
    text: html`${startOf(body)}<p>Its delay ends, and the bindings of this moment route it.</p>`,
    takesKey: true,
    request: () => ({ method: 'POST', path: pathInExchange(exchange, handle, '/send') }),
    command: () => raftmq('message send', [exchange, handle], hostOption()),
    done: () => `Message ${id} is due now.`,
});

export const moveMessage = (queue, { id, handle, body, deaths }) => ({
    title: `Move message ${id}`,
    verb: 'Move',
    text: html`${startOf(body)}<p>It goes to the end, without its failures, delay, time to live and dead-letter history.</p>`,
    fields: [{ id: 'target', label: 'To the queue', value: deaths?.[0].queue, isRequired: true, isWide: true }],
    takesKey: true,
    request: ({ target = 'QUEUE' }) => ({ method: 'POST', path: pathOf(queue, handle, '/move'), body: { queue: target } }),
    command: ({ target = 'QUEUE' }) => raftmq('message move', [queue, handle, target], hostOption()),
    done: (_, { target }) => `Moved message ${id} to ${target}.`,
});

export const redriveMessage = (queue, { id, handle }) => ({
    title: `Redrive message ${id}`,
    verb: 'Redrive',
    text: 'It becomes ready again now. A parked message begins with 0 failures.',
    takesKey: true,
    request: () => ({ method: 'POST', path: pathOf(queue, handle, '/redrive') }),
    command: () => raftmq('message redrive', [queue, handle], hostOption()),
    done: () => `Message ${id} is ready again.`,
});
