import { inHost, path } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { link } from '../lib/route.js';
import { changedSettings, settingFields } from './queue-settings.js';

const queueCommand = (verb, name, options) => raftmq(`queue ${verb}`, [name], { ...options, ...hostOption() });

export const createQueue = () => ({
    title: 'Create a queue',
    verb: 'Create',
    fields: [{ id: 'name', label: 'Name', isRequired: true, isWide: true }, ...settingFields()],
    takesKey: true,
    request: ({ name = 'NAME', ...values }) =>
        ({ method: 'PUT', path: inHost(path`/v1/queues/${name}`), body: changedSettings(values) }),
    command: ({ name = 'NAME', ...values }) => queueCommand('create', name, changedSettings(values)),
    done({ queue, created }) {
        location.assign(link('queues', queue));
        return created ? `Created ${queue}.` : `${queue} exists already, with these settings.`;
    },
});

export const changeQueue = ({ queue, settings }) => ({
    title: `Change ${queue}`,
    verb: 'Save',
    text: 'A time to live, or a limit that drops the oldest messages, can remove messages that are waiting now.',
    fields: settingFields(settings),
    takesKey: true,
    request: values => ({ method: 'PATCH', path: inHost(path`/v1/queues/${queue}`), body: changedSettings(values, settings) }),
    command: values => queueCommand('set', queue, changedSettings(values, settings)),
    done: () => `Changed ${queue}.`,
});

export const purgeQueue = ({ queue, ready, delayed }) => ({
    title: `Purge ${queue}`,
    verb: 'Purge',
    loss: `All ready and delayed messages will be lost: ${count(ready + delayed, 'message')} now. Held and parked ones stay.`,
    name: queue,
    takesKey: true,
    request: () => ({ method: 'POST', path: inHost(path`/v1/queues/${queue}/purge`) }),
    command: () => queueCommand('purge', queue),
    done: ({ messages }) => `Purged ${count(messages, 'message')}.`,
});

export const deleteQueue = ({ queue, ready, held, delayed, parked, consumers }) => ({
    title: `Delete ${queue}`,
    verb: 'Delete',
    loss: `The queue, its bindings and its ${count(ready + held + delayed + parked, 'message')} will be lost.`
        + (consumers > 0 ? ` Its ${count(consumers, 'consumer')} will be cancelled.` : ''),
    name: queue,
    takesKey: true,
    request: () => ({ method: 'DELETE', path: inHost(path`/v1/queues/${queue}`) }),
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
