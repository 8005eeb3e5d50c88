// What an operator does with one message that a peek has shown.
import { inHost, save } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { bytes } from '../lib/format.js';
import { may } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { defineAction } from '../lib/submission.js';
import { TRASH_RULE, withUndo } from './trash.js';

// The list may have moved just before the click.
/** @param {string} [body] */
const startOf = body => body && html`<p class="note"><code>${body.slice(0, 200)}${body.length > 200 && '…'}</code></p>`;

/** @param {string} queue @param {ListedMessage} message */
export const downloadMessage = (queue, { id, handle }) =>
    defineAction({
        title: `Download message ${id}`,
        verb: 'Download',
        text: 'Saves the whole body as a file. The message stays where it is.',
        request: () => inHost('GET /v1/queues/{queue}/messages/{handle}', { queue, handle }),
        command: () => raftmq('message get', [queue, handle], hostOption()),
        done({ messages: [{ body, bodyBase64 = '' }] }) {
            const file = new Blob([body ?? Uint8Array.from(atob(bodyBase64), character => character.charCodeAt(0))]);
            save(file, `message-${id}.${body == null ? 'bin' : 'txt'}`);
            return `Downloaded ${bytes(file.size)}.`;
        },
    });

/** @param {string} queue @param {ListedMessage} message */
export const deleteMessage = (queue, { id, handle, body }) =>
    defineAction({
        title: `Delete message ${id}`,
        verb: 'Delete',
        text: startOf(body),
        previews: true,
        removesAll: true,
        loss: `The message will be removed. It does not become a dead letter. ${TRASH_RULE}`,
        takesKey: true,
        request: () => inHost('DELETE /v1/queues/{queue}/messages/{handle}', { queue, handle }),
        command: () => raftmq('message delete', [queue, handle], hostOption()),
        done: removal => withUndo(`Deleted message ${id}.`, [removal]),
    });

/** @param {string} exchange @param {ListedMessage} message */
export const downloadDelayedMessage = (exchange, message) =>
    defineAction({
        ...downloadMessage(exchange, message),
        request: () => inHost('GET /v1/exchanges/{exchange}/messages/{handle}', { exchange, handle: message.handle }),
        command: () => raftmq('message get', [exchange, message.handle], { exchange: true, ...hostOption() }),
    });

/** @param {string} exchange @param {ListedMessage} message */
export const deleteDelayedMessage = (exchange, message) =>
    defineAction({
        ...deleteMessage(exchange, message),
        isAllowed: may('configure'),
        loss: 'The message will be removed. No queue gets it from this exchange.',
        request: () => inHost('DELETE /v1/exchanges/{exchange}/messages/{handle}', { exchange, handle: message.handle }),
        command: () => raftmq('message delete', [exchange, message.handle], { exchange: true, ...hostOption() }),
    });

/** @param {string} exchange @param {ListedMessage} message */
export const sendDelayedMessage = (exchange, { id, handle, body }) =>
    defineAction({
        title: `Send message ${id} now`,
        verb: 'Send now',
        isAllowed: may('configure') && may('write'),
        text: html`${startOf(body)}<p>The delay ends now, and the exchange routes the message with its current bindings.</p>`,
        takesKey: true,
        request: () => inHost('POST /v1/exchanges/{exchange}/messages/{handle}/send', { exchange, handle }),
        command: () => raftmq('message send', [exchange, handle], hostOption()),
        done: () => `Message ${id} is due now.`,
    });

/** @param {string} queue @param {ListedMessage} message */
export const moveMessage = (queue, { id, handle, body, deaths }) =>
    defineAction({
        title: `Move message ${id}`,
        verb: 'Move',
        isAllowed: may('write'),
        text: html`
        ${startOf(body)}
        <p>The message goes to the end of the target queue.
            Its failure count, delay, time to live and dead-letter history are cleared.
        </p>`,
        fields: [{ id: 'target', label: 'Target queue', value: deaths?.[0].queue, isRequired: true, isWide: true }],
        takesKey: true,
        request: ({ target = 'QUEUE' }) =>
            inHost('POST /v1/queues/{queue}/messages/{handle}/move', { queue, handle }, { queue: target }),
        command: ({ target = 'QUEUE' }) => raftmq('message move', [queue, handle, target], hostOption()),
        done: (_, { target }) => `Moved message ${id} to ${target}.`,
    });

/** @param {string} queue @param {ListedMessage} message */
export const redriveMessage = (queue, { id, handle }) =>
    defineAction({
        title: `Redrive message ${id}`,
        verb: 'Redrive',
        text: 'The message becomes ready now. A parked message starts again with 0 failures.',
        takesKey: true,
        request: () => inHost('POST /v1/queues/{queue}/messages/{handle}/redrive', { queue, handle }),
        command: () => raftmq('message redrive', [queue, handle], hostOption()),
        done: () => `Message ${id} is ready again.`,
    });
