import { inHost, path } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { link } from '../lib/route.js';
import { changedSettings, lossOfChange, settingFields, streamField } from './queue-settings.js';

const COUNTING = 'Counting the messages…';

const messagesOf = ({ ready, held, delayed, blocked, parked }) => ready + held + delayed + blocked + parked;
const newSettings = ({ stream, ...values }) => ({ ...(stream && { stream }), ...changedSettings(values, { stream }) });
const queueCommand = (verb, name, options) => raftmq(`queue ${verb}`, [name], { ...options, ...hostOption() });

export const createQueue = () => ({
    title: 'Create a queue',
    verb: 'Create',
    fields: ({ stream }) =>
        [{ id: 'name', label: 'Name', isRequired: true, isWide: true }, streamField, ...settingFields({ stream })],
    takesKey: true,
    request: ({ name = 'NAME', ...values }) =>
        ({ method: 'PUT', path: inHost(path`/v1/queues/${name}`), body: newSettings(values) }),
    command: ({ name = 'NAME', ...values }) => queueCommand('create', name, newSettings(values)),
    done({ queue, created }) {
        location.assign(link('queues', queue));
        return created ? `Created ${queue}.` : `${queue} exists already, with these settings.`;
    },
});

export const changeQueue = ({ queue, settings }) => ({
    title: `Change ${queue}`,
    verb: 'Save',
    text: 'An empty field means its grey value. An application that declares the queue must then declare the new values.',
    reads: inHost(path`/v1/queues/${queue}`),
    loss: (values, now) => lossOfChange(now?.settings ?? settings, changedSettings(values, settings)),
    name: queue,
    fields: settingFields(settings),
    takesKey: true,
    request: values => ({ method: 'PATCH', path: inHost(path`/v1/queues/${queue}`), body: changedSettings(values, settings) }),
    command: values => queueCommand('set', queue, changedSettings(values, settings)),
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
