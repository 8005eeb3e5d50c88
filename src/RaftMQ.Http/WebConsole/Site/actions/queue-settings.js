// The settings of a queue (docs/reference/queues.md). The node makes setting-schema.js from its
// table of settings.
import { bytes, duration, number } from '../lib/format.js';
import { SCHEMA } from './setting-schema.js';

/** Labels that are better than the words of the name. */
const LABELS = {
    maxFailures: 'Failure limit',
    maxMessages: 'Message limit',
    overflow: 'When it is full',
    maxBytes: 'Size limit',
    maxRetryDelayMs: 'Longest retry delay',
    maxPriority: 'Highest priority',
    expiresUnusedMs: 'Delete if unused for',
    autoDelete: 'Delete with its last consumer',
    deadLetterStrategy: 'Dead-letter strategy',
    maxPerGroup: 'Limit per group',
    reject: 'Refuse new messages',
    'drop-oldest': 'Drop the oldest',
    'dead-letter-oldest': 'Dead-letter the oldest',
    'reject-and-dead-letter': 'Refuse and dead-letter new messages',
};

const labelOf = id => LABELS[id]
    ?? id[0].toUpperCase() + id.slice(1).replace(/Ms$/, '').replace(/[A-Z]/g, ' $&').replaceAll('-', ' ').toLowerCase();
const inputOf = (id, { type, enum: words }) => (
    words ? { options: Object.fromEntries(words.map(word => [word, labelOf(word)])), format: labelOf }
        : type === 'boolean' ? { kind: 'flag', format: value => (value ? 'yes' : 'no') }
            : id.endsWith('Ms') ? { kind: 'number', format: duration, unit: 'ms' }
                : { kind: 'number', format: id.endsWith('Bytes') ? bytes : number });
const row = id =>
    ({ id, label: labelOf(id), usual: SCHEMA[id].default, hint: SCHEMA[id].description, ...inputOf(id, SCHEMA[id]) });
const name = (id, label, hint) => ({ id, label, usual: null, hint });

const COMMON = [
    row('maxFailures'),
    name('deadLetterQueue', 'Dead-letter queue', 'Gets failed, rejected and expired messages.'),
    row('maxMessages'),
    row('overflow'),
];

/** `usual` is the default. The first four are always shown. */
export const SETTINGS = [
    ...COMMON,
    ...Object.keys(SCHEMA).filter(id => !COMMON.some(setting => setting.id === id)).map(row),
    name('deadLetterExchange', 'Dead-letter exchange', 'Instead of a dead-letter queue.'),
    name('deadLetterRoutingKey', 'Dead-letter routing key', 'For that exchange.'),
];

const DEAD_LETTERS = ['deadLetterQueue', 'deadLetterExchange', 'deadLetterRoutingKey'];

const RETENTION = ['timeToLiveMs', 'maxBytes', 'maxMessages'];
const OF_STREAMS = [...new Set([...RETENTION, ...Object.keys(SCHEMA).filter(id => 'streamDefault' in SCHEMA[id])])]
    .map(id => ({ ...row(id), usual: SCHEMA[id].streamDefault }));

/** The settings that can be changed. A stream has only a few, and `stream` itself is fixed. */
export const settingsOf = ({ stream }) => (stream ? OF_STREAMS : SETTINGS.filter(({ id }) => id !== 'stream'));

export const streamField = { ...row('stream'), isWide: true };

/** The inputs, filled with the current settings. */
export const settingFields = current => settingsOf(current).map((setting, index) => ({
    ...setting,
    label: setting.unit ? `${setting.label} (${setting.unit})` : setting.label,
    value: current[setting.id] ?? (setting.kind === 'flag' || setting.options ? setting.usual : undefined),
    placeholder: String(setting.usual ?? 'none'),
    isAdvanced: index >= 4,
}));

/** The settings that differ from the current ones. An empty input means the default. */
export function changedSettings(values, current) {
    const changed = Object.fromEntries(settingsOf(current)
        .map(({ id, usual }) => [id, values[id] ?? usual, id in current ? current[id] : usual])
        .filter(([, wanted, old]) => wanted !== old));

    // Without this, a new limit would make a queue of AMQP refuse messages, although the dialog shows that it drops them.
    if (('maxMessages' in changed || 'maxBytes' in changed) && values.overflow && values.overflow !== 'reject') {
        changed.overflow = values.overflow;
    }

    // These are one setting: the node clears those that a request omits.
    if (DEAD_LETTERS.some(id => id in changed)) {
        const named = DEAD_LETTERS.filter(id => values[id] != null).map(id => [id, values[id]]);
        for (const id of DEAD_LETTERS) {
            delete changed[id];
        }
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
