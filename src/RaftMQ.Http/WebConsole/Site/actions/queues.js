import { inHost, path } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { link } from '../lib/route.js';
import { changedSettings, lossOfChange, settingFields, typeField } from './queue-settings.js';

const COUNTING = 'Counting the messages…';

const messagesOf = ({ ready, held, delayed, blocked, parked }) => ready + held + delayed + blocked + parked;
const newSettings = ({ type, ...values }) => ({ type, ...changedSettings(values, { type }) });
const queueCommand = (verb, name, options) => raftmq(`queue ${verb}`, [name], { ...options, ...hostOption() });

export const createQueue = () => ({
    title: 'Create a queue',
    verb: 'Create',
    fields: ({ type }) => [{ id: 'name', label: 'Name', isRequired: true, isWide: true }, typeField, ...settingFields({ type })],
    takesKey: true,
    request: ({ name = 'NAME', ...values }) =>
        ({ method: 'PUT', path: inHost(path`/v1/queues/${name}`), body: newSettings(values) }),
    command: ({ name = 'NAME', ...values }) => queueCommand('create', name, newSettings(values)),
    done({ queue, created }) {
        location.assign(link('queues', queue));
        return created ? `Created ${queue}.` : `${queue} exists already, with these settings.`;
    },
});

export const changeQueue = ({ queue, ...current }) => ({
    title: `Change ${queue}`,
    verb: 'Save',
    text: 'Each change is an override, so applications can declare the queue as before. Empty fields use the grey value.',
    reads: inHost(path`/v1/queues/${queue}`),
    loss: (values, now) => lossOfChange(now ?? current, changedSettings(values, current)),
    name: queue,
    fields: settingFields(current),
    takesKey: true,
    request: values => ({ method: 'PATCH', path: inHost(path`/v1/queues/${queue}`), body: changedSettings(values, current) }),
    command: values => queueCommand('set', queue, changedSettings(values, current)),
    done: ({ capped }) =>
        (capped ? `Stored, but an operator policy keeps ${Object.keys(capped).join(', ')} lower.` : `Changed ${queue}.`),
});

export const removeOverride = (queue, { id, label }) => ({
    title: `Remove the override of "${label}"`,
    verb: 'Remove',
    loss: 'The declaration or the policy decides this setting again. A lower limit can remove waiting messages.',
    takesKey: true,
    request: () => ({ method: 'DELETE', path: inHost(path`/v1/queues/${queue}/overrides`, { settings: id }) }),
    command: () => raftmq('queue unset', [queue, id.replace(/[A-Z]/g, '-$&').toLowerCase()], hostOption()),
    done: () => `Changed ${queue}.`,
});

export const purgeQueue = queue => ({
    title: `Purge ${queue}`,
    verb: 'Purge',
    reads: inHost(path`/v1/queues/${queue}`),
    loss: (_, now) => (!now ? COUNTING : 'All ready, blocked and delayed messages will be lost: '
        + `${count(now.ready + now.blocked + now.delayed, 'message')} now. Held and parked ones stay.`),
    name: queue,
    takesKey: true,
    request: () => ({ method: 'POST', path: inHost(path`/v1/queues/${queue}/purge`) }),
    command: () => queueCommand('purge', queue),
    done: ({ messages }) => `Purged ${count(messages, 'message')}.`,
});

export const deleteQueue = queue => ({
    title: `Delete ${queue}`,
    verb: 'Delete',
    reads: inHost(path`/v1/queues/${queue}`),
    loss: (_, now) => (!now ? COUNTING : `The queue, its bindings and its ${count(messagesOf(now), 'message')} will be lost.`
        + (now.consumers > 0 ? ` Its ${count(now.consumers, 'consumer')} will be cancelled.` : '')),
    name: queue,
    takesKey: true,

    // A user who has read "0 messages" must not lose one that has come since.
    request: (_, now) => ({ method: 'DELETE', path: inHost(path`/v1/queues/${queue}`, { ifEmpty: !now || !messagesOf(now) }) }),
    command: () => queueCommand('delete', queue),
    done() {
        location.assign(link('queues'));
        return `Deleted ${queue}.`;
    },
});

export const redrive = ({ queue, parked }, toSource) => ({
    title: toSource ? 'Send dead letters back' : `Redrive ${count(parked, 'parked message')}`,
    verb: toSource ? 'Send back' : 'Redrive',
    text: toSource
        ? `Each ready dead letter in ${queue} goes to the end of the queue that gave it up. Other messages stay.`
        : 'They become ready again, with 0 failures. Correct the cause first, or they will fail again.',
    takesKey: true,
    request: () => ({ method: 'POST', path: inHost(path`/v1/queues/${queue}/redrive`, { toSource }) }),
    command: () => queueCommand('redrive', queue, { toSource }),
    done: ({ messages }) => `${count(messages, 'message')} ${toSource ? 'sent back' : 'ready again'}.`,
});

const changeDeliveries = (verb, text) => queue => ({
    title: `${verb} the deliveries of ${queue}`,
    verb,
    text,
    takesKey: true,
    request: () => ({ method: 'POST', path: inHost(path`/v1/queues/${queue}/${verb.toLowerCase()}`) }),
    command: () => queueCommand(verb.toLowerCase(), queue),
    done: () => `${verb}d ${queue}.`,
});

export const pauseQueue = changeDeliveries('Pause', 'Consumers stay connected, and get no more messages. A message that they '
    + 'return can then be moved or deleted. Publishes go on, and a limit or a time to live can still remove messages.');
export const resumeQueue = changeDeliveries('Resume', 'Consumers get messages again.');
