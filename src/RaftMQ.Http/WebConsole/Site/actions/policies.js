import { linesOf, valuesIn } from '../components/fields.js';
import { api, attempt, open } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { hasRole, maySetPolicies } from '../lib/login.js';
import { route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';

const LOSS = 'The policy applies at once. A time to live, an expiry or a limit in it can remove messages.';
const NAME = /** @type {const} */ ({
    id: 'name',
    label: 'Name',
    hint: 'An existing policy with this name is replaced.',
    isRequired: true,
    isWide: true,
});
const TARGETS = Object.fromEntries(
    ['all', 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges'].map(id => [id, id.replace('_', ' ')]),
);

/** @param {Management.PolicyKind} kind */
const maySet = kind => (kind === 'policies' ? maySetPolicies() : hasRole('operator'));

/**
 * The request that puts a policy back as it is now; none if the policy cannot be read.
 * @param {ApiRequest} change @returns {Promise<ApiRequest[]>}
 */
async function reverse({ path }) {
    const { data, error } = await attempt(/** @type {ApiRequest<Management.Policy>} */ ({ method: 'GET', path }));
    return data
        ? [{ method: 'PUT', path, body: /** @type {{}} */ (data) }]
        : error?.status === 404
          ? [{ method: 'DELETE', path }]
          : [];
}

/**
 * Without `current`, it adds a policy.
 * @param {Management.PolicyKind} kind @param {Partial<Management.Policy>} current
 */
export const setPolicy = (kind, current = { 'apply-to': 'queues' }) =>
    defineAction({
        title: current.name ? `Change ${current.name}` : 'Add a policy',
        verb: 'Save',
        isAllowed: maySet(kind),
        previews: true,
        loss: LOSS,
        reads: current.name
            ? api(`GET /api/${kind}/{vhost}/{name}`, { vhost: route.value.vhost, name: current.name })
            : undefined,
        reverse,
        fields: (/** @type {Inputs} */ _, /** @type {Partial<Management.Policy>} */ now = current) => [
            ...(current.name ? [] : [NAME]),
            { id: 'pattern', label: 'Pattern', value: now.pattern, hint: 'A regular expression. If empty, all names match.' },
            {
                id: 'priority',
                label: 'Priority',
                kind: 'number',
                min: null,
                value: now.priority ?? 0,
                hint: 'If several policies match, the highest priority wins.',
            },
            { id: 'apply-to', label: 'Applies to', value: now['apply-to'], options: TARGETS },
            {
                id: 'lines',
                label: 'Definition',
                kind: 'lines',
                hint: 'One key=value on each line, such as max-length=1000.',
                value: linesOf(now.definition ?? {}).join('\n'),
                isRequired: true,
            },
        ],
        request: ({ name = current.name ?? 'NAME', pattern = '', lines = '', ...others }) =>
            api(
                `PUT /api/${kind}/{vhost}/{name}`,
                { vhost: route.value.vhost, name },
                { pattern, ...others, definition: valuesIn(lines) },
            ),
        send: async request => (await open(request)).headers.get('RaftMQ-Warning'),
        done: (warning, { name = current.name }) =>
            warning ? { title: `Saved ${name}, with a warning`, text: warning } : `Saved ${name}.`,
    });

/** @param {Management.PolicyKind} kind @param {string} name */
export const deletePolicy = (kind, name) =>
    defineAction({
        title: `Delete ${name}`,
        verb: 'Delete',
        isAllowed: maySet(kind),
        previews: true,
        reverse,
        loss:
            'The queues of this policy go back to their declared settings, or get the next policy that matches. '
            + 'If that lowers a limit, waiting messages can be removed.',
        request: () => api(`DELETE /api/${kind}/{vhost}/{name}`, { vhost: route.value.vhost, name }),
        command: () => kind === 'policies' && raftmq('policy delete', [name], hostOption()),
        send: request => open(request),
        done: () => `Deleted ${name}.`,
    });
