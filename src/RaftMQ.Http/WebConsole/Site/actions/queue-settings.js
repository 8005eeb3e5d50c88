// The settings of a queue (docs/reference/queues.md). A test compares them with the API.
import { bytes, duration, number } from '../lib/format.js';

const OVERFLOWS = {
    reject: 'Refuse new messages',
    'drop-oldest': 'Drop the oldest',
    'dead-letter-oldest': 'Dead-letter the oldest',
};

const amount = (id, label, usual, hint, format = number) => ({ id, label, kind: 'number', usual, hint, format });
const period = (id, label, usual, hint) => ({ ...amount(id, label, usual, hint, duration), unit: 'ms' });
const name = (id, label, hint) => ({ id, label, usual: null, hint });
const flag = (id, label, hint) => ({ id, label, kind: 'flag', usual: false, hint, format: value => (value ? 'yes' : 'no') });

/** `usual` is the default. The first four are always shown. */
export const SETTINGS = [
    amount('maxFailures', 'Failure limit', 10, 'Then a message is parked. 0 means never.'),
    name('deadLetterQueue', 'Dead-letter queue', 'Gets failed, rejected and expired messages.'),
    amount('maxMessages', 'Message limit', null, 'How many may wait. Empty means no limit.'),
    { id: 'overflow', label: 'When it is full', options: OVERFLOWS, usual: 'reject', format: value => OVERFLOWS[value] },
    amount('maxBytes', 'Size limit', null, 'In bytes, of the waiting messages.', bytes),
    period('timeToLiveMs', 'Time to live', null, 'Messages that wait longer are removed.'),
    period('retryDelayMs', 'Retry delay', 1000, 'After the first failure.'),
    amount('retryFactor', 'Retry factor', 2, 'Each further failure multiplies the delay.'),
    period('maxRetryDelayMs', 'Longest retry delay', 600_000),
    amount('maxPriority', 'Highest priority', 0, '0 to 15.'),
    period('expiresUnusedMs', 'Delete if unused for', 0, 'With its messages. 0 means never.'),
    period('deduplicationWindowMs', 'Deduplication window', 0, 'How long an id is remembered.'),
    name('deadLetterExchange', 'Dead-letter exchange', 'Instead of a dead-letter queue.'),
    name('deadLetterRoutingKey', 'Dead-letter routing key', 'For that exchange.'),
    flag('singleActiveConsumer', 'Single active consumer', 'One consumer at a time gets messages.'),
    flag('autoDelete', 'Delete with its last consumer'),
];

const DEAD_LETTERS = ['deadLetterQueue', 'deadLetterExchange', 'deadLetterRoutingKey'];

/** The inputs, filled with the current settings if there are any. */
export const settingFields = current => SETTINGS.map((setting, index) => ({
    ...setting,
    label: setting.unit ? `${setting.label} (${setting.unit})` : setting.label,
    value: current?.[setting.id],
    placeholder: String(setting.usual ?? 'none'),
    isAdvanced: index >= 4,
}));

/** The settings that differ from the current ones. An empty input means the default. */
export function changedSettings(values, current = {}) {
    const changed = Object.fromEntries(SETTINGS
        .map(({ id, usual }) => [id, values[id] ?? usual, id in current ? current[id] : usual])
        .filter(([, wanted, old]) => wanted !== old));

    // These are one setting: the node clears those that a request omits.
    if (DEAD_LETTERS.some(id => id in changed)) {
        const named = DEAD_LETTERS.filter(id => values[id] != null).map(id => [id, values[id]]);
        DEAD_LETTERS.forEach(id => delete changed[id]);
        Object.assign(changed, named.length > 0 ? Object.fromEntries(named) : { deadLetterQueue: null });
    }

    return changed;
}

/** What these changes of the settings can destroy, or an empty text. */
export function lossOfChange(old, changes) {
    const next = { ...old, ...changes };
    const isLower = id => (next[id] ?? Infinity) < (old[id] ?? Infinity);
    const drops = id => next.overflow === 'drop-oldest' && next[id] != null && (isLower(id) || old.overflow !== next.overflow);
    const hasTarget = settings => Boolean(settings.deadLetterQueue || settings.deadLetterExchange != null);
    const keepsExpired = hasTarget(DEAD_LETTERS.some(id => id in changes) ? changes : old);
    const expires = next.timeToLiveMs != null && (isLower('timeToLiveMs') || (hasTarget(old) && !keepsExpired));
    const isUnusedSooner = next.expiresUnusedMs > 0 && (old.expiresUnusedMs === 0 || isLower('expiresUnusedMs'));
    return [
        expires && `Messages that wait longer than ${duration(next.timeToLiveMs)} will `
            + `${keepsExpired ? 'become dead letters' : 'be lost'}, also those that are waiting now.`,
        drops('maxMessages') && `The oldest messages will be lost while more than ${number(next.maxMessages)} are waiting.`,
        drops('maxBytes') && `The oldest messages will be lost while more than ${bytes(next.maxBytes)} are waiting.`,
        isUnusedSooner && `The queue and its messages will be lost if it is unused for ${duration(next.expiresUnusedMs)}.`,
        changes.autoDelete && 'The queue and its messages will be lost when its last consumer has gone.',
    ].filter(Boolean).join(' ');
}
