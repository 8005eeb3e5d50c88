import { linesOf } from '../components/fields.js';
import { inHost } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { may } from '../lib/login.js';
import { link, route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';
import { withUndo } from './trash.js';
import { headersField, readHeaders } from './messages.js';

/** The exchange that routes by the name of a queue. It has no bindings and no settings. */
export const DEFAULT_EXCHANGE = 'amq.default';

const TYPES = {
    topic: 'topic: the routing key matches a pattern',
    direct: 'direct: the routing key equals the binding key',
    fanout: 'fanout: every bound queue',
    headers: 'headers: the headers match',
    'consistent-hash': 'consistent-hash: a hash picks one queue; bindings have weights',
    'modulus-hash': 'modulus-hash: a hash of the routing key picks one queue',
};

const HASH_PROPERTIES = { '': 'None', message_id: 'Message id', correlation_id: 'Correlation id', timestamp: 'Timestamp' };

const NEW_EXCHANGE = /** @type {const} */ ([
    { id: 'name', label: 'Name', isRequired: true, isWide: true },
    { id: 'type', label: 'Type', options: TYPES, isWide: true },
    {
        id: 'alternateExchange',
        label: 'Alternate exchange',
        hint: 'Gets the messages that match no binding.',
        isWide: true,
        isAdvanced: true,
    },
    { id: 'hashHeader', label: 'Hashed header', hint: 'Only for consistent-hash.', isAdvanced: true },
    { id: 'hashProperty', label: 'Hashed property', options: HASH_PROPERTIES, isAdvanced: true },
    { id: 'autoDelete', label: 'Auto-delete: deleted when its last binding is removed', kind: 'flag', isAdvanced: true },
    { id: 'internal', label: 'Internal: clients cannot publish to it', kind: 'flag', isAdvanced: true },
    { id: 'delayed', label: 'Delayed: keeps messages until their delay ends', kind: 'flag', isAdvanced: true },
]);

/** @param {ValuesOf<typeof NEW_EXCHANGE>} values */
const settingsOf = ({ type = 'topic', hashHeader, hashProperty, alternateExchange, autoDelete, internal, delayed }) => ({
    type,
    hashHeader,
    hashProperty,
    alternateExchange,
    autoDelete: autoDelete || undefined,
    internal: internal || undefined,
    delayed: delayed || undefined,
});

export const createExchange = () =>
    defineAction({
        title: 'Create an exchange',
        verb: 'Create',
        isAllowed: may('configure'),
        fields: NEW_EXCHANGE,
        takesKey: true,
        request: ({ name = 'NAME', ...values }) => inHost('PUT /v1/exchanges/{exchange}', { exchange: name }, settingsOf(values)),
        command: ({ name = 'NAME', ...values }) => raftmq('exchange create', [name], { ...settingsOf(values), ...hostOption() }),
        done: ({ exchange, created }) => (created ? `Created ${exchange}.` : `${exchange} exists already, with these settings.`),
    });

/** @param {string} exchange */
export const deleteExchange = exchange =>
    defineAction({
        title: `Delete ${exchange}`,
        verb: 'Delete',
        isAllowed: may('configure'),
        removesAll: true,
        previews: true,
        reads: inHost('GET /v1/exchanges/{exchange}', { exchange }),
        loss: (_, now) =>
            'The exchange and its bindings will be removed, and publishes to it will be refused. '
            + (now?.messages ? `Its ${count(now.messages, 'delayed message')} will be removed, too. ` : '')
            + 'Queues keep their messages.',
        name: exchange,
        takesKey: true,
        request: () => inHost('DELETE /v1/exchanges/{exchange}', { exchange }),
        command: () => raftmq('exchange delete', [exchange], hostOption()),
        done({ bindings, trash }) {
            if (route.value.page === 'exchanges' && route.value.name === exchange) {
                location.assign(link('exchanges'));
            }

            return withUndo(`Deleted ${exchange}, with ${count(bindings, 'binding')}.`, [{ trash }]);
        },
    });

/** @param {{exchange?: string, queue?: string}} known */
export const bind = known =>
    defineAction({
        title: 'Add a binding',
        verb: 'Bind',
        isAllowed: may('read') && may('write'),
        fields: [
            { id: 'exchange', label: 'Exchange', value: known.exchange, isRequired: true },
            { id: 'target', label: 'Queue', value: known.queue, isRequired: true },
            {
                id: 'routingKey',
                label: 'Routing key',
                hint: 'In a topic exchange, * matches one word, and # zero or more words. For consistent-hash, enter a weight.',
                isWide: true,
            },
            { id: 'toExchange', label: 'The target is an exchange', kind: 'flag', isAdvanced: true },
            { id: 'match', label: 'Headers that must match', options: { all: 'All', any: 'Any' }, isAdvanced: true },
            { ...headersField, isAdvanced: true },
        ],
        takesKey: true,
        request({ exchange = 'EXCHANGE', target = 'QUEUE', routingKey, toExchange, match, headers: lines }) {
            const { headers } = readHeaders(lines);
            const destination = { queue: toExchange ? undefined : target, toExchange: toExchange ? target : undefined };
            const body = { ...destination, routingKey, headers, match: headers ? match : undefined };
            return inHost('POST /v1/exchanges/{exchange}/bindings', { exchange }, body);
        },
        command({ exchange = 'EXCHANGE', target = 'QUEUE', routingKey, toExchange, match, headers: lines }) {
            const { headers, header } = readHeaders(lines);
            const options = { routingKey, toExchange: toExchange || undefined, header, match: headers && match };
            return raftmq('bind', [exchange, target], { ...options, ...hostOption() });
        },
        done: ({ created }) => (created ? 'Bound.' : 'This binding exists already.'),
    });

/** @param {Api.BindingResponse} binding */
export const unbind = ({ id, exchange, queue, toExchange, routingKey, headers, match }) =>
    defineAction({
        title: 'Remove a binding',
        verb: 'Unbind',
        isAllowed: may('read') && may('write'),
        previews: true,
        reads: inHost('GET /v1/exchanges/{exchange}', { exchange }),
        loss: (_, now) =>
            `${queue ?? toExchange} will no longer get messages from ${exchange} through the binding with `
            + `the routing key "${routingKey}"${headers ? ` and ${conditionOf({ headers, match }) ?? 'no headers'}` : ''}.`
            + (now?.autoDelete ? ` If it is the last binding of ${exchange}, this exchange will be deleted, too.` : ''),
        takesKey: true,
        request: () => inHost('DELETE /v1/bindings/{binding}', { binding: id }),
        command: () =>
            !headers
            && raftmq('unbind', [exchange, queue ?? toExchange], {
                routingKey: routingKey || undefined,
                toExchange: toExchange && true,
                ...hostOption(),
            }),
        done: () => 'Unbound.',
    });

/**
 * The routing key of a binding, or the headers that it compares.
 * @param {Partial<Api.BindingResponse>} binding
 */
export function conditionOf({ routingKey, headers, match }) {
    const pairs = linesOf(headers ?? {});
    return pairs.length > 0 ? `${match} of ${pairs.join(', ')}` : routingKey;
}
