// The settings of a queue (docs/reference/queues.md). The node makes setting-schema.js from its
// table of settings.
import { bytes, duration, number } from '../lib/format.js';
import { SCHEMA } from './setting-schema.js';

/** @typedef {Partial<Pick<Api.QueueResponse, 'type' | 'settings'>>} Queue */

/**
 * Labels that are better than the words of the name.
 * @type {{[Id in SettingName | Api.QueueSettingValues['overflow']]?: string}}
 */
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
    'drop-oldest': 'Drop or dead-letter the oldest',
    'reject-and-dead-letter': 'Refuse and dead-letter new messages',
};

/** @param {string} id */
const labelOf = id => LABELS[/** @type {SettingName} */ (id)]
    ?? id[0].toUpperCase() + id.slice(1).replace(/Ms$/, '').replace(/[A-Z]/g, ' $&').replaceAll('-', ' ').toLowerCase();

/** @param {SettingName} id @param {SettingSchema} schema @returns {Partial<Setting>} */
function inputOf(id, { type, enum: words }) {
    if (words) {
        return { options: Object.fromEntries(words.map(word => [word, labelOf(word)])), format: labelOf };
    }

    if (type === 'boolean') {
        return { kind: 'flag', format: value => (value ? 'yes' : 'no') };
    }

    return id.endsWith('Ms') ? { kind: 'number', format: duration, unit: 'ms' }
        : { kind: 'number', format: id.endsWith('Bytes') ? bytes : number };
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
    ...(/** @type {SettingName[]} */ (Object.keys(SCHEMA))).filter(id => !COMMON.some(setting => setting.id === id)).map(row),
    name('deadLetterExchange', 'Dead-letter exchange', 'Instead of a dead-letter queue.'),
    name('deadLetterRoutingKey', 'Dead-letter routing key', 'For that exchange.'),
];

/** @type {SettingName[]} */
const DEAD_LETTERS = ['deadLetterQueue', 'deadLetterExchange', 'deadLetterRoutingKey'];

/** @type {SettingName[]} */
const RETENTION = ['timeToLiveMs', 'maxBytes', 'maxMessages'];

/**
 * The settings that a queue type has. `usual` is the value in a new queue.
 * @param {Queue['type']} type
 */
export const settingsOf = type => [...new Set([...(type === 'stream' ? RETENTION : []), ...SETTINGS.map(({ id }) => id)])]
    .map(id => SETTINGS.find(setting => setting.id === id))
    .filter(({ defaults }) => type in defaults)
    .map(setting => ({ ...setting, usual: setting.defaults[type] }));

export const typeField = /** @type {const} */ ({
    id: 'type', label: 'Type', isWide: true, hint: 'It never changes. In a stream, messages stay after they are read.',
    options: { '': 'Default of the virtual host', classic: 'Classic', quorum: 'Quorum', stream: 'Stream' },
});

/**
 * What an empty input means. `settings` is missing for a new queue.
 * @param {Setting} setting @param {Api.QueueSettingValues} settings
 */
const emptyValue = ({ nullable, usual }, settings) => (settings && nullable ? null : usual);

/**
 * The inputs, filled with the current settings.
 * @param {Queue} queue
 */
export const settingFields = ({ type, settings }) => settingsOf(type || 'classic').map((setting, index) => ({
    ...setting,
    label: setting.unit ? `${setting.label} (${setting.unit})` : setting.label,
    value: settings?.[setting.id] ?? (setting.kind === 'flag' || setting.options ? setting.usual : undefined),
    placeholder: String(emptyValue(setting, settings) ?? 'none'),
    isAdvanced: index >= 4,
}));

/**
 * The settings that differ from the current ones.
 * @param {{[Id in SettingName]?: unknown}} values @param {Queue} queue
 */
export function changedSettings(values, { type, settings }) {
    /** @type {Api.QueueSettingValues} */
    const changed = Object.fromEntries(settingsOf(type || 'classic')
        .map(each => [each.id, values[each.id] ?? emptyValue(each, settings), settings ? settings[each.id] : each.usual])
        .filter(([, wanted, old]) => wanted !== old));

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
export function lossOfChange({ type, settings: old }, changes) {
    const next = { ...old, ...changes };
    const isLower = (/** @type {SettingName} */ id) => (next[id] ?? Infinity) < (old[id] ?? Infinity);
    const drops = (/** @type {SettingName} */ id) =>
        next.overflow === 'drop-oldest' && next[id] != null && (isLower(id) || old.overflow !== next.overflow);
    const hasTarget = (/** @type {Api.QueueSettingValues} */ settings) =>
        Boolean(settings.deadLetterQueue || settings.deadLetterExchange != null);
    const keepsExpired = hasTarget(DEAD_LETTERS.some(id => id in changes) ? changes : old);
    const fate = keepsExpired ? 'become dead letters' : 'be lost';
    const expires = next.timeToLiveMs != null && (isLower('timeToLiveMs') || (hasTarget(old) && !keepsExpired));
    const isUnusedSooner = next.expiresUnusedMs > 0 && (old.expiresUnusedMs === 0 || isLower('expiresUnusedMs'));
    return [
        expires && `Messages that wait longer than ${duration(next.timeToLiveMs)} will ${fate}`
            + `${type === 'stream' ? ', also those that are stored now' : ', if they arrive from now on'}.`,
        drops('maxMessages') && `The oldest messages will ${fate} while more than ${number(next.maxMessages)} are waiting.`,
        drops('maxBytes') && `The oldest messages will ${fate} while more than ${bytes(next.maxBytes)} are waiting.`,
        isUnusedSooner && `The queue and its messages will be lost if it is unused for ${duration(next.expiresUnusedMs)}.`,
        changes.autoDelete && 'The queue and its messages will be lost when its last consumer has gone.',
    ].filter(Boolean).join(' ');
}
