// A policy of /v1 has a pattern with wildcards, and settings. A policy of the management API has a
// regular expression, and RabbitMQ's keys. Each is changed where it was made, so nothing is converted.
import { valuesIn } from '../components/fields.js';
import { inHost, open, path } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { route } from '../lib/route.js';
import { settingFields } from './queue-settings.js';

const LOSS = 'It applies at once, also to waiting messages. A time to live, an expiry or a limit can remove them.';
const TARGETS = Object.fromEntries(
    ['all', 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges'].map(id => [id, id.replace('_', ' ')]));

const commonFields = (name, { pattern, priority = 0 }, hint) => [
    ...(name ? [] : [{ id: 'name', label: 'Name', hint: 'Replaces a policy of this name.', isRequired: true, isWide: true }]),
    { id: 'pattern', label: 'Pattern', value: pattern, hint },
    { id: 'priority', label: 'Priority', kind: 'number', min: null, value: priority, hint: 'Only the highest applies.' },
];

/** Without `current`, it adds a policy. */
export function setPolicy(current = { settings: {} }) {
    const { policy = 'NAME', settings } = current;
    const fields = settingFields({});

    // A policy can also remove a limit with null. Such a setting stays while its input is empty.
    const hasTarget = values => (values.deadLetterQueue ?? values.deadLetterExchange) != null;
    const isNone = (id, values) => settings[id] === null
        && (!id.startsWith('deadLetter') || (id === 'deadLetterQueue' && !hasTarget(settings) && !hasTarget(values)));
    const settingsOf = values => Object.fromEntries(fields.map(({ id, kind }) =>
        [id, kind === 'flag' ? values[id] && values[id] === 'true' : values[id] ?? (isNone(id, values) ? null : undefined)]));
    const optional = ({ kind, options = kind === 'flag' && { true: 'Yes', false: 'No' }, ...field }) => ({
        ...field,
        ...(options ? { options: { '': 'As declared', ...options } } : { kind }),
        value: settings[field.id],
        placeholder: isNone(field.id, {}) ? 'none' : 'as declared',
        isAdvanced: field.isAdvanced && settings[field.id] == null,
    });
    return {
        title: current.policy ? `Change ${policy}` : 'Add a policy',
        verb: 'Save',
        loss: LOSS,
        fields: [...commonFields(current.policy, current, 'Names of queues, with * for any text.'), ...fields.map(optional)],
        request: ({ name = policy, pattern, priority, ...values }) => ({
            method: 'PUT', path: inHost(path`/v1/policies/${name}`), body: { pattern, priority, settings: settingsOf(values) },
        }),
        command: ({ name = policy, pattern, priority, ...values }) =>
            raftmq('policy set', [name], { pattern, priority, ...settingsOf(values), ...hostOption() }),
        done: response => `Saved ${response.policy}.`,
    };
}

/** `kind` is `policies` or `operator-policies`. Without `current`, it adds a policy. */
export const setRabbitPolicy = (kind, current = { definition: {}, 'apply-to': 'queues' }) => ({
    title: current.name ? `Change ${current.name}` : 'Add a policy',
    verb: 'Save',
    loss: LOSS,
    fields: [
        ...commonFields(current.name, current, 'A regular expression. Empty matches all names.'),
        { id: 'apply-to', label: 'Applies to', value: current['apply-to'], options: TARGETS },
        {
            id: 'lines', label: 'Definition', kind: 'lines', hint: 'One key=value on each line, such as max-length=1000.',
            value: linesOf(current.definition).join('\n'), isRequired: true,
        },
    ],
    request: ({ name = current.name ?? 'NAME', pattern = '', lines = '', ...others }) => ({
        method: 'PUT',
        path: path`/api/${kind}/${route.value.vhost}/${name}`,
        body: { pattern, ...others, definition: valuesIn(lines) },
    }),
    send: async request => (await open(request)).headers.get('RaftMQ-Warning'),
    done: (warning, { name = current.name }) =>
        (warning ? { title: `Saved ${name}, with a warning`, text: warning } : `Saved ${name}.`),
});

export const deletePolicy = (kind, name) => ({
    title: `Delete ${name}`,
    verb: 'Delete',
    loss: 'Its queues get their own settings back, or those of the next policy that matches. These can remove waiting messages.',
    request: () => ({ method: 'DELETE', path: path`/api/${kind}/${route.value.vhost}/${name}` }),
    command: () => kind === 'policies' && raftmq('policy delete', [name], hostOption()),
    send: open,
    done: () => `Deleted ${name}.`,
});

export const linesOf = values => Object.entries(values).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
