// The settings of a queue (docs/reference/queues.md). The node makes setting-schema.js from its
// table of settings.
import { bytes, duration, number } from '../lib/format.js';
import { required } from '../lib/required.js';
import { hasUnit, kindOf, withUnit } from '../lib/units.js';
import { SCHEMA } from './setting-schema.js';

/** @typedef {Partial<Pick<Api.QueueResponse, 'type' | 'settings'>>} Queue */

/**
 * Labels that are better than the words of the name.
 * @type {{[Id in SettingName | NonNullable<Api.QueueSettingValues['overflow']>]?: string}}
 */
const LABELS = {
    maxFailures: 'Failure limit',
    maxMessages: 'Message limit',
    overflow: 'When it is full',
    maxBytes: 'Size limit',
    maxRetryDelayMs: 'Longest retry delay',
    maxPriority: 'Highest priority',
    expiresUnusedMs: 'Delete if unused for',
    autoDelete: 'Auto-delete',
    deadLetterStrategy: 'Dead-letter strategy',
    maxPerGroup: 'Limit per group',
    maxParked: 'Limit of parked messages',
    isolatePoison: 'Retry poison messages alone',
    allOrNone: 'If this queue refuses a message, no other queue gets it',
    delayedReturns: 'Retry delay applies to',
    reject: 'Refuse new messages',
    'drop-oldest': 'Drop or dead-letter the oldest',
    'reject-and-dead-letter': 'Refuse and dead-letter new messages',
};

/**
 * What 0 means, if it is no amount. For the other settings, 0 is an amount: a queue with the message limit 0 keeps nothing.
 * @type {{[Id in SettingName]?: string}}
 */
const ZERO = {
    maxFailures: 'unlimited',
    retryDelayMs: 'none',
    maxPriority: 'no priorities',
    expiresUnusedMs: 'never',
    deduplicationWindowMs: 'off',
    maxPerGroup: 'no groups',
};

/**
 * What a missing value means, if not "none".
 * @type {{[Id in SettingName]?: string}}
 */
const UNSET = {
    maxMessages: 'unlimited',
    maxBytes: 'unlimited',
    maxParked: 'unlimited',
    timeToLiveMs: 'unlimited',
    consumerTimeoutMs: 'off',
};

/** @param {string} id */
const labelOf = id =>
    LABELS[/** @type {SettingName} */ (id)]
    ?? id[0].toUpperCase() + id.slice(1).replace(/Ms$/, '').replace(/[A-Z]/g, ' $&').replaceAll('-', ' ').toLowerCase();

/** @param {SettingName} id @param {SettingSchema} schema @returns {Partial<Setting>} */
function inputOf(id, { type, enum: words }) {
    if (words) {
        return { options: Object.fromEntries(words.map(word => [word, labelOf(word)])), format: labelOf };
    }

    if (type === 'boolean') {
        return { kind: 'flag', format: value => (value ? 'yes' : 'no') };
    }

    const kind = kindOf(id);
    const format = (/** @type {number} */ value) => (value === 0 && ZERO[id]) || { duration, size: bytes, number }[kind](value);
    return { kind, format, unset: UNSET[id] };
}

/** @param {SettingName} id @returns {Setting} */
const row = id => ({ ...SCHEMA[id], id, label: labelOf(id), hint: SCHEMA[id].description, ...inputOf(id, SCHEMA[id]) });

/** @param {SettingName} id @param {string} label @param {string} hint @returns {Setting} */
const name = (id, label, hint) => ({ id, label, hint, nullable: true, defaults: { classic: null, quorum: null } });

const COMMON = [
    row('maxFailures'),
    name('deadLetterQueue', 'Dead-letter queue', 'Gets failed, rejected and expired messages.'),
    row('maxMessages'),
    row('overflow'),
];

/** The first four are always shown. */
const SETTINGS = [
    ...COMMON,
    .../** @type {SettingName[]} */ (Object.keys(SCHEMA)).filter(id => !COMMON.some(setting => setting.id === id)).map(row),
    name('deadLetterExchange', 'Dead-letter exchange', 'Gets the dead letters. Set this or a dead-letter queue, not both.'),
    name('deadLetterRoutingKey', 'Dead-letter routing key', 'If empty, a dead letter keeps its own routing key.'),
];

/** @type {SettingName[]} */
const DEAD_LETTERS = ['deadLetterQueue', 'deadLetterExchange', 'deadLetterRoutingKey'];

/** @type {SettingName[]} */
const RETENTION = ['timeToLiveMs', 'maxBytes', 'maxMessages'];

/**
 * The settings that a queue type has. `usual` is the value in a new queue.
 * @param {Queue['type']} type
 */
export const settingsOf = (type = 'classic') =>
    [...new Set([...(type === 'stream' ? RETENTION : []), ...SETTINGS.map(({ id }) => id)])]
        .map(id => required(SETTINGS.find(setting => setting.id === id)))
        .filter(({ defaults }) => type in defaults)
        .map(setting => ({ ...setting, usual: setting.defaults[type] }));

export const typeField = /** @type {const} */ ({
    id: 'type',
    label: 'Type',
    isWide: true,
    hint: 'The type cannot be changed later. A stream keeps its messages after they are read.',
    options: { '': 'Default of the virtual host', classic: 'Classic', quorum: 'Quorum', stream: 'Stream' },
});

/**
 * What an empty input means: the default in a new queue, which has no `settings`, and else "unlimited" or "off" if possible.
 * @param {Setting} setting @param {Api.QueueSettingValues} [settings]
 */
function emptyValue({ id, nullable, usual }, settings) {
    if (!settings) {
        return usual;
    }

    if (nullable) {
        return null;
    }

    return id in ZERO ? 0 : usual;
}

/**
 * An input shows "unlimited" instead of a 0 that means so. That needs an empty input, which must then stand for 0.
 * @param {Setting} setting @param {Api.QueueSettingValues} [settings]
 */
function textsOf(setting, settings) {
    const { id, kind, options, usual, unset = 'none' } = setting;
    const empty = emptyValue(setting, settings);
    const value = settings?.[id] ?? (kind === 'flag' || options ? usual : undefined);
    const zero = empty === 0 && ZERO[id];
    const emptyText = hasUnit(kind) && typeof empty === 'number' ? withUnit(kind, empty) : String(empty ?? unset);
    return { value: zero && value === 0 ? undefined : value, placeholder: zero || emptyText };
}

/**
 * The inputs, filled with the current settings.
 * @param {Queue} queue
 */
export const settingFields = ({ type, settings }) =>
    settingsOf(type || 'classic').map((setting, index) => ({
        ...setting,
        ...textsOf(setting, settings),
        isAdvanced: index >= 4,
    }));

/**
 * The settings that differ from the current ones.
 * @param {{[Id in SettingName]?: unknown}} values @param {Queue} queue
 */
export function changedSettings(values, { type, settings }) {
    /** @type {Api.QueueSettingValues} */
    const changed = Object.fromEntries(
        settingsOf(type || 'classic')
            .map(each => [each.id, values[each.id] ?? emptyValue(each, settings), settings ? settings[each.id] : each.usual])
            .filter(([, wanted, old]) => wanted !== old),
    );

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

/**
 * What these changes of the settings can destroy, or an empty text.
 * @param {Queue} queue @param {Api.QueueSettingValues} changes
 */
export function lossOfChange({ type, settings: old = {} }, changes) {
    const next = { ...old, ...changes };
    const isLower = (/** @type {SettingName} */ id) => (next[id] ?? Infinity) < (old[id] ?? Infinity);
    const drops = (/** @type {SettingName} */ id) =>
        next.overflow === 'drop-oldest' && next[id] != null && (isLower(id) || old.overflow !== next.overflow);
    const hasTarget = (/** @type {Api.QueueSettingValues} */ settings) =>
        Boolean(settings.deadLetterQueue || settings.deadLetterExchange != null);
    const keepsExpired = hasTarget(DEAD_LETTERS.some(id => id in changes) ? changes : old);
    const fate = keepsExpired ? 'become dead letters' : 'be lost';
    const expires = next.timeToLiveMs != null && (isLower('timeToLiveMs') || (hasTarget(old) && !keepsExpired));
    const isUnusedSooner = Boolean(next.expiresUnusedMs) && (old.expiresUnusedMs === 0 || isLower('expiresUnusedMs'));
    return [
        expires
            && `Messages that wait longer than ${duration(next.timeToLiveMs)} will ${fate}`
                + (type === 'stream'
                    ? ', including the messages that are already stored.'
                    : '. This time to live applies only to new messages.'),
        drops('maxMessages') && `The oldest messages will ${fate} while more than ${number(next.maxMessages)} are waiting.`,
        drops('maxBytes') && `The oldest messages will ${fate} while more than ${bytes(next.maxBytes)} are waiting.`,
        isUnusedSooner && `The queue and its messages will be lost if it is unused for ${duration(next.expiresUnusedMs)}.`,
        changes.autoDelete && 'The queue and its messages will be lost when its last consumer has gone.',
    ]
        .filter(Boolean)
        .join(' ');
}
