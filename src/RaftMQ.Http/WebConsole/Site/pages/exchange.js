import { DEFAULT_EXCHANGE, bind, deleteExchange } from '../actions/exchanges.js';
import { headersField, publishToExchange } from '../actions/messages.js';
import { ActionButton } from '../components/action.js';
import { Bindings } from '../components/bindings.js';
import { Findings } from '../components/diagnosis.js';
import { RecentDrops } from '../components/drops.js';
import { History } from '../components/events.js';
import { Fields, initialInputs, valuesIn, valuesOf } from '../components/fields.js';
import { Card, ExchangeLink, Facts, Failure, Heading, Loaded, QueueLink } from '../components/parts.js';
import { RoutingKeys } from '../components/routing-keys.js';
import { Pager, useListParameters } from '../components/table.js';
import { Tail } from '../components/tail.js';
import { attempt, inHost } from '../lib/api.js';
import { count, number, rate } from '../lib/format.js';
import { html, useState } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { LiveMap } from '../map/map.js';
import { DelayedMessages } from './queue-messages.js';

const ROUTE_FIELDS = /** @type {const} */ ([{ id: 'routingKey', label: 'Routing key', isWide: true }, headersField]);

const PROPERTY_FIELDS = /** @type {const} */ ([
    { id: 'messageId', label: 'Message id', property: 'message_id', isWide: true },
    { id: 'correlationId', label: 'Correlation id', property: 'correlation_id', isWide: true },
    { id: 'timestamp', label: 'Timestamp', property: 'timestamp', kind: 'number', hint: 'Seconds since 1970.', isWide: true },
]);

export function ExchangePage() {
    const { name } = route.value;
    const resource = useResource(inHost('GET /v1/exchanges/{exchange}', { exchange: name }));
    const history = useResource(inHost('GET /v1/exchanges/{exchange}/history', { exchange: name }), { refreshMs: 5_000 });
    return html`
        <a class="back" href=${link('exchanges')}>All exchanges</a>
        <${Heading} title=${name}>
            ${
                resource.data?.internal === false
                && name !== DEFAULT_EXCHANGE
                && html`
                <${ActionButton} kind="primary" action=${() => publishToExchange(name)}>Publish<//>`
            }
            ${
                resource.data
                && !name.startsWith('amq.')
                && html`
                <${ActionButton} kind="risky" action=${() => deleteExchange(name)}>Delete<//>`
            }
        <//>
        ${
            resource.data
            && html`
            <${Findings} kind="exchange" name=${name} findings=${resource.data.findings} muted=${resource.data.muted}
                idleArguments=${resource.data.idleArguments} />`
        }
        ${resource.data && name !== DEFAULT_EXCHANGE && html`<${LiveMap} exchange=${name} />`}
        <${RecentDrops} exchange=${name} />
        ${resource.data && html`<${Routing} ...${resource.data} />`}
        ${resource.data?.keys && html`<${RoutingKeys} keys=${resource.data.keys} />`}
        ${resource.data?.internal === false && html`<${Tail} key=${link('exchanges', name)} exchange=${name} />`}
        <${Loaded} resource=${resource}>
            ${({ type, hashHeader, hashProperty, alternateExchange, internal, autoDelete, delayed, messages }) =>
                name !== DEFAULT_EXCHANGE
                && html`
                <div class="pair">
                    <${RouteTest} name=${name} hashProperty=${hashProperty} />
                    <${Card} title="Settings">
                        <${Facts} facts=${[
                            ['Type', type],
                            ['Hashed header', hashHeader],
                            ['Hashed property', hashProperty],
                            [
                                'Alternate exchange',
                                alternateExchange ? html`<${ExchangeLink} name=${alternateExchange} />` : 'none',
                            ],
                            ['Internal', internal ? 'yes' : 'no'],
                            ['Auto-delete', autoDelete ? 'yes' : 'no'],
                            ['Delayed exchange', delayed ? 'yes' : 'no'],
                        ]} />
                    <//>
                </div>
                ${(delayed || messages > 0) && html`<${DelayedMessages} name=${name} total=${messages} />`}
                <${ExchangeBindings} name=${name} />`}
        <//>
        ${name !== DEFAULT_EXCHANGE && html`<${History} resource=${history} />`}`;
}

/** @param {Api.ExchangeResponse} exchange */
function Routing({ exchange, counts, rates }) {
    const figure = (/** @type {keyof Api.ExchangeTraffic} */ id) => `${number(counts?.[id])} (${rate(rates?.[id])}/s)`;
    const purpose = exchange === DEFAULT_EXCHANGE ? 'The routing key of a message is the name of its queue. ' : '';
    return html`
        <${Card} title="Where the messages went"
            hint="${purpose}This counts only messages published directly to this exchange. A restart may reset the counts.">
            <${Facts} facts=${[
                ['Published', html`<strong>${figure('published')}</strong>`],
                ['Routed to a queue', figure('routed')],
                ['No route: dropped', figure('unroutable')],
                ['No route: returned to the publisher', figure('returned')],
            ]} />
        <//>`;
}

/** @param {{name: string}} props */
function ExchangeBindings({ name }) {
    const { offset, limit } = useListParameters();

    // The route sends all bindings at once, so it is read less often.
    const resource = useResource(inHost('GET /v1/exchanges/{exchange}/bindings', { exchange: name }), { refreshMs: 10_000 });
    return html`
        <${Card} title="Bindings" buttons=${html`<${ActionButton} action=${() => bind({ exchange: name })}>Add binding<//>`}>
            <${Loaded} resource=${resource}>
                ${({ bindings }) => html`
                    <${Bindings} bindings=${bindings.slice(offset, offset + limit)} hasTargets empty="No bindings." />
                    <${Pager} total=${bindings.length} />`}
            <//>
        <//>`;
}

/** @param {{name: string, hashProperty?: string}} props */
function RouteTest({ name, hashProperty }) {
    const hashed = PROPERTY_FIELDS.filter(field => field.property === hashProperty);
    const [inputs, setInputs] = useState(initialInputs([...ROUTE_FIELDS, ...PROPERTY_FIELDS]));
    const [result, setResult] = useState(/** @type {Resource<Api.RouteResponse> & {inputs?: Inputs}} */ ({}));
    async function find(/** @type {Event} */ event) {
        event.preventDefault();
        const headers = valuesIn(String(inputs.headers));
        const body = { routingKey: String(inputs.routingKey), headers, ...valuesOf(hashed, inputs) };
        setResult({ ...(await attempt(inHost('POST /v1/exchanges/{exchange}/route', { exchange: name }, body))), inputs });
    }

    const { error, data } = result.inputs === inputs ? result : {};
    const { queues = [], total = 0 } = data ?? {};
    return html`
        <${Card} title="Where would this go?" hint="Tests a routing key and headers. No message is published.">
            <form class="inline" onSubmit=${find}>
                <${Fields} fields=${[...ROUTE_FIELDS, ...hashed]} inputs=${inputs} onChange=${setInputs} />
                <div><button>Find queues</button></div>
                <div role="status">
                    ${error && html`<${Failure} error=${error} />`}
                    ${data?.total === 0 && html`<p class="note warning">No queue would get this message.</p>`}
                    ${
                        total > 0
                        && html`
                        <p class="note">
                            To ${count(total, 'queue')}
                            ${queues.map((queue, index) => html`${index ? ', ' : ': '}<${QueueLink} name=${queue} />`)}
                            ${total > queues.length && ', …'}
                        </p>`
                    }
                </div>
            </form>
        <//>`;
}
