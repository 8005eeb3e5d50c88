import { linesOf, valuesIn } from '../components/fields.js';
import { Message } from '../components/message.js';
import { api, inHost, send } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { clock, count } from '../lib/format.js';
import { may } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { refresh } from '../lib/resource.js';
import { defineAction } from '../lib/submission.js';

const HOLD_MS = 60_000;

const DUPLICATE = 'The message is a duplicate of an earlier one, so it was not stored again.';
const TOO_LATE =
    'Nothing was done: your minute was over, so the message had already been taken back. Its trace says where it is.';

const OUTCOMES = {
    release: ['Requeue: put it back, and count no failure', 'The message is ready again.'],
    accept: ['Ack: remove it from the queue', 'The message is removed.'],
    fail: ['Fail: count a failure, and retry later', 'The message has failed.'],
    reject: ['Reject: dead-letter it, or park it', 'The message is rejected.'],
};

export const headersField = /** @type {const} */ ({
    id: 'headers',
    label: 'Headers',
    kind: 'lines',
    hint: 'One name=value on each line. Write 7 for a number and "7" for a string.',
});

/**
 * The lines of `headersField` as an object, and as values of `--header`.
 * @param {string | undefined} lines @returns {{headers?: Record<string, unknown>, header: string[]}}
 */
export function readHeaders(lines = '') {
    const headers = valuesIn(lines);
    const header = linesOf(headers);
    return { headers: header.length > 0 ? headers : undefined, header };
}

const MESSAGE_FIELDS = /** @type {const} */ ([
    { id: 'body', label: 'Body', kind: 'lines' },
    { ...headersField, isAdvanced: true },
    { id: 'group', label: 'Group', isAdvanced: true },
    { id: 'contentType', label: 'Content type', isAdvanced: true },
    { id: 'priority', label: 'Priority', kind: 'number', isAdvanced: true },
    { id: 'delayMs', label: 'Delay', kind: 'duration', placeholder: '30 s', isAdvanced: true },
    { id: 'timeToLiveMs', label: 'Time to live', kind: 'duration', placeholder: '1 h', isAdvanced: true },
]);

/**
 * @template {ValuesOf<typeof MESSAGE_FIELDS>} Values
 * @param {Values} values
 */
const bodyOf = ({ body = '', headers, ...others }) => ({ body, headers: readHeaders(headers).headers, ...others });

/** @param {ValuesOf<typeof MESSAGE_FIELDS>} values */
const optionsOf = ({ body, headers, ...others }) => ({ header: readHeaders(headers).header, ...others, ...hostOption() });

/** @param {string} queue */
export const publishToQueue = queue =>
    defineAction({
        title: `Publish to ${queue}`,
        verb: 'Publish',
        isAllowed: may('write'),
        text: 'This is a real message. Consumers of the queue will get it.',
        fields: MESSAGE_FIELDS,
        takesKey: true,
        request: values => inHost('POST /v1/queues/{queue}/messages', { queue }, bodyOf(values)),
        command: values => raftmq('publish', [queue, values.body || 'BODY'], optionsOf(values)),
        done: ({ messages: [{ id, duplicate }] }) => (duplicate ? DUPLICATE : `Published ${id}.`),
    });

/** @param {string} exchange */
export const publishToExchange = exchange =>
    defineAction({
        title: `Publish to ${exchange}`,
        verb: 'Publish',
        isAllowed: may('write'),
        text: 'This is a real message. Each queue with a matching binding will get it.',
        fields: [{ id: 'routingKey', label: 'Routing key', isWide: true }, ...MESSAGE_FIELDS],
        takesKey: true,
        request: values => inHost('POST /v1/exchanges/{exchange}/messages', { exchange }, bodyOf(values)),
        command: values => raftmq('publish', [values.body || 'BODY'], { exchange, ...optionsOf(values) }),
        reads: inHost('GET /v1/exchanges/{exchange}', { exchange }),
        done({ messages: [{ id, queues, duplicate }] }, { delayMs }, now) {
            if (duplicate) {
                return DUPLICATE;
            }

            return now?.delayed && delayMs
                ? `Published ${id}. The exchange keeps the message, and routes it when the delay ends.`
                : `Published to ${count(queues, 'queue')}.`;
        },
    });

/** @param {string} queue */
export function receiveOne(queue) {
    // The answer may come when the page shows another virtual host.
    const source = { queue, ...hostOption() };
    return defineAction({
        title: `Receive from ${queue}`,
        verb: 'Receive',
        isAllowed: may('read'),
        reads: api('GET /v1/queues/{queue}', source),
        text:
            'You receive the next ready message, as a consumer would. The message is unacked until you ack, requeue or '
            + 'reject it. If you take longer than a minute, the delivery counts as a failure.',
        takesKey: true,
        request: () => api('POST /v1/queues/{queue}/receive', source, { visibilityTimeoutMs: HOLD_MS }),
        done({ messages: [message] }, _, now) {
            const reason = now?.paused ? 'The deliveries of this queue are paused.' : 'No message is ready.';
            return message ? settle(source, message) : reason;
        },
    });
}

/** @param {{queue: string, vhost?: string}} source @param {Api.ReceivedMessageResponse} message */
function settle(source, message) {
    /** @param {{outcome?: keyof typeof OUTCOMES}} values */
    const request = ({ outcome = 'release' }) =>
        api('POST /v1/queues/{queue}/settle', source, { outcome, receipts: [message.receipt] });
    const options = /** @type {Record<keyof typeof OUTCOMES, string>} */ (
        Object.fromEntries(Object.entries(OUTCOMES).map(([outcome, [title]]) => [outcome, title]))
    );
    const hint =
        `If you cancel or leave the page, the message is requeued. Decide before ${clock(Date.now() + HOLD_MS)}. `
        + 'After that, a failure is counted: the message is retried, parked or dead-lettered.';
    return defineAction({
        title: 'Received message',
        verb: 'Confirm',
        text: html`<${Message} message=${message} />`,
        fields: [{ id: 'outcome', label: 'What to do with the message', options, isWide: true, hint }],
        request,
        done: ({ results }, { outcome = 'release' }) => (results[0] === 'done' ? OUTCOMES[outcome][1] : TOO_LATE),

        // If this fails, the message returns when its minute is over.
        cancel: () => send({ ...request({ outcome: 'release' }), keepalive: true }).then(refresh, refresh),
    });
}
