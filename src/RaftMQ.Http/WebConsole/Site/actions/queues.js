import { attempt, inHost, send } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { hasRole, may } from '../lib/login.js';
import { link } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';
import { changedSettings, lossOfChange, settingFields, typeField } from './queue-settings.js';
import { PERMANENT, TRASH_RULE, withUndo } from './trash.js';

const COUNTING = 'Counting the messages…';

/** @param {Api.QueueResponse} queue */
export const messagesOf = ({ ready, unacked = 0, delayed, blocked = 0, parked, stored = 0 }) =>
    ready + unacked + delayed + blocked + parked + stored;

/** @param {Pick<Api.QueueSettingValues, 'type'>} values */
const newSettings = ({ type, ...values }) => ({ type, ...changedSettings(values, { type }) });

/** @param {string} verb @param {string} name @param {{}} [options] */
const queueCommand = (verb, name, options) => raftmq(`queue ${verb}`, [name], { ...options, ...hostOption() });

/**
 * The requests that put the overrides of a queue back as they are now.
 * @param {string} queue @param {string[]} changed The settings that are about to change.
 */
async function reverseOverrides(queue, changed) {
    const { data } = await attempt(inHost('GET /v1/queues/{queue}', { queue }));
    const added = data ? changed.filter(id => !(id in (data.overrides ?? {}))) : [];
    const former = Object.entries(data?.overrides ?? {}).filter(([id]) => changed.includes(id));
    /** @type {Api.QueueSettingValues} */
    const values = Object.fromEntries(former);
    return [
        ...(former.length > 0 ? [inHost('PATCH /v1/queues/{queue}', { queue }, values)] : []),
        ...(added.length > 0 ? [inHost('DELETE /v1/queues/{queue}/overrides', { queue, settings: added.join(',') })] : []),
    ];
}

export const createQueue = () =>
    defineAction({
        title: 'Create a queue',
        verb: 'Create',
        isAllowed: may('configure'),
        fields: (/** @type {ValuesOf<[typeof typeField]>} */ { type }) => [
            { id: 'name', label: 'Name', isRequired: true, isWide: true },
            typeField,
            ...settingFields({ type }),
        ],
        takesKey: true,
        request: ({ name = 'NAME', ...values }) => inHost('PUT /v1/queues/{queue}', { queue: name }, newSettings(values)),
        command: ({ name = 'NAME', ...values }) => queueCommand('create', name, newSettings(values)),
        done({ queue, created }) {
            location.assign(link('queues', queue));
            return created ? `Created ${queue}.` : `${queue} exists already, with these settings.`;
        },
    });

/** @param {Api.QueueResponse} queue */
export const changeQueue = ({ queue, ...current }) =>
    defineAction({
        title: `Change ${queue}`,
        verb: 'Save',
        isAllowed: may('configure'),
        previews: true,
        text:
            'Applications can keep declaring the queue with their old arguments: your changes override them. '
            + 'To remove a limit, leave its field empty.',
        reads: inHost('GET /v1/queues/{queue}', { queue }),
        loss: (values, now) => lossOfChange(now ?? current, changedSettings(values, now ?? current)),
        name: queue,
        fields: (/** @type {Inputs} */ _, /** @type {Api.QueueResponse | undefined} */ now) => settingFields(now ?? current),
        takesKey: true,
        request: (values, now) => inHost('PATCH /v1/queues/{queue}', { queue }, changedSettings(values, now ?? current)),
        reverse: ({ body }) => reverseOverrides(queue, Object.keys(body ?? {})),
        command: (values, now) => queueCommand('set', queue, changedSettings(values, now ?? current)),
        done: ({ capped }) =>
            capped
                ? `Saved, but an operator policy enforces a lower value for ${Object.keys(capped).join(', ')}.`
                : `Changed ${queue}.`,
    });

/** @param {string} queue @param {Setting} setting */
export const removeOverride = (queue, { id, label }) =>
    defineAction({
        title: `Remove the override of "${label}"`,
        verb: 'Remove',
        isAllowed: may('configure'),
        previews: true,
        loss:
            "The setting goes back to the value from the queue's declaration or policy. If that value is a lower limit, "
            + 'waiting messages can be removed.',
        takesKey: true,
        request: () => inHost('DELETE /v1/queues/{queue}/overrides', { queue, settings: id }),
        reverse: () => reverseOverrides(queue, [id]),
        command: () => raftmq('queue unset', [queue, id.replace(/[A-Z]/g, '-$&').toLowerCase()], hostOption()),
        done: () => `Changed ${queue}.`,
    });

/** @param {string} queue */
export const purgeQueue = queue =>
    defineAction({
        title: `Purge ${queue}`,
        verb: 'Purge',
        isAllowed: may('read'),
        removesAll: true,
        previews: true,
        reads: inHost('GET /v1/queues/{queue}', { queue }),
        loss: (_, now) =>
            !now
                ? COUNTING
                : 'All ready, blocked and delayed messages will be removed: '
                  + `${count(now.stored ?? now.ready + (now.blocked ?? 0) + now.delayed, 'message')} now. `
                  + `Unacked and parked messages stay. ${TRASH_RULE}`,
        fields: [PERMANENT],
        name: queue,
        takesKey: true,
        request: values => inHost('POST /v1/queues/{queue}/purge', { queue, ...values }),
        command: ({ permanent }) => queueCommand('purge', queue, { permanent: permanent || undefined }),
        done: removal => withUndo(`Purged ${count(removal.messages, 'message')}.`, [removal]),
    });

/** @param {string} queue @param {string} [clientId] The client, if the queue is an MQTT session. It bypasses the trash anyway. */
export const deleteQueue = (queue, clientId) =>
    defineAction({
        title: clientId ? `Delete the session of ${clientId}` : `Delete ${queue}`,
        verb: 'Delete',
        isAllowed: may('configure'),
        removesAll: true,
        previews: true,
        reads: inHost('GET /v1/queues/{queue}', { queue }),
        loss: (_, now) =>
            !now
                ? COUNTING
                : now.session
                  ? `The session, its subscriptions and its ${count(messagesOf(now), 'message')} will be lost.`
                    + (now.session.online ? ' The client will be disconnected.' : '')
                  : `The queue, its bindings and its ${count(messagesOf(now), 'message')} will be removed.`
                    + (now.consumers > 0 ? ` Its ${count(now.consumers, 'consumer')} will be cancelled.` : '')
                    + ` ${TRASH_RULE}`,
        fields: clientId ? [] : [PERMANENT],
        name: clientId ?? queue,
        takesKey: true,

        // A user who has read "0 messages" must not lose one that has come since.
        request: (values, now) => inHost('DELETE /v1/queues/{queue}', { queue, ifEmpty: !now || !messagesOf(now), ...values }),
        command: ({ permanent }) => queueCommand('delete', queue, { permanent: permanent || undefined }),
        done(removal) {
            location.assign(link('queues'));
            return withUndo(`Deleted ${clientId ?? queue}, with ${count(removal.messages, 'message')}.`, [removal]);
        },
    });

/** @param {Api.QueueResponse} queue @param {boolean} [toSource] */
export function redrive({ queue, parked, ready }, toSource) {
    const reads = inHost('GET /v1/queues/{queue}', { queue });
    return defineAction({
        title: toSource ? 'Send dead letters back' : `Redrive ${count(parked, 'parked message')}`,
        verb: toSource ? 'Send back' : 'Redrive',
        isAllowed: may('read') && (!toSource || may('write')),
        text: toSource
            ? `Each dead letter among all ${count(ready, 'ready message')} of ${queue} goes back to the end of its source queue, `
              + 'also those that the list does not show. Other messages stay.'
            : 'The messages become ready again, with 0 failures. Fix the cause first, or they will fail again.',
        takesKey: true,
        request: () => inHost('POST /v1/queues/{queue}/redrive', { queue, toSource }),
        command: () => queueCommand('redrive', queue, { toSource }),
        async send(request) {
            const { messages } = /** @type {Api.MessageCountResponse} */ (await send(request));
            return { messages, left: toSource ? (await attempt(reads)).data?.ready : 0 };
        },
        done: ({ messages, left }) =>
            `${count(messages, 'message')} ${toSource ? 'sent back' : 'ready again'}.`
            + (left ? ` ${count(left, 'message')} stayed: no dead letter, or its source queue is missing or full.` : ''),
    });
}

/** @type {(verb: 'Pause' | 'Resume', text: string) => (queue: string) => AnyAction} */
const changeDeliveries = (verb, text) => queue =>
    defineAction({
        title: `${verb} the deliveries of ${queue}`,
        verb,
        isAllowed: may('configure'),
        text,
        takesKey: true,
        request: () => inHost(verb === 'Pause' ? 'POST /v1/queues/{queue}/pause' : 'POST /v1/queues/{queue}/resume', { queue }),
        command: () => queueCommand(verb.toLowerCase(), queue),
        done: () => `${verb}d ${queue}.`,
    });

export const pauseQueue = changeDeliveries(
    'Pause',
    'Consumers stay connected, but get no more messages. A requeued message '
        + 'stays in the queue, so you can move or delete it. Publishing still works. Limits and the time to live still apply.',
);
export const resumeQueue = changeDeliveries('Resume', 'Consumers get messages again.');

/** @param {'queue' | 'exchange'} kind @param {string} name @param {string} state @param {boolean} isMuted */
export const mute = (kind, name, state, isMuted) =>
    defineAction({
        title: `${isMuted ? 'Mute' : 'Unmute'} "${state}" for ${name}`,
        verb: isMuted ? 'Mute' : 'Unmute',
        isAllowed: may('configure') || hasRole('operator'),
        text: isMuted
            ? `The overview, raftmq top and the alerts will no longer report this state of this ${kind}, for any user. `
              + 'Dropped messages are still counted.'
            : 'The overview, raftmq top and the alerts will report this state again.',
        takesKey: true,
        request: () =>
            kind === 'queue'
                ? inHost(`${isMuted ? 'PUT' : 'DELETE'} /v1/queues/{queue}/muted/{state}`, { queue: name, state })
                : inHost(`${isMuted ? 'PUT' : 'DELETE'} /v1/exchanges/{exchange}/muted/{state}`, { exchange: name, state }),
        command: () => raftmq(`${kind} ${isMuted ? 'mute' : 'unmute'}`, [name, state], hostOption()),
        done: () => (isMuted ? 'Muted.' : 'Unmuted.'),
    });
