import { DEFAULT_EXCHANGE, bind, createExchange, deleteExchange } from '../actions/exchanges.js';
import { publishToExchange } from '../actions/messages.js';
import { ActionButton } from '../components/action.js';
import { Bindings } from '../components/bindings.js';
import { StateBadge } from '../components/diagnosis.js';
import { Badge, Card, Count, Empty, ExchangeLink, Heading, Loaded } from '../components/parts.js';
import { RoutingPicture } from '../components/routing-picture.js';
import { PAGE_SIZE, Pager, Search, Table, useListParameters } from '../components/table.js';
import { inHost } from '../lib/api.js';
import { count, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';

// For the types in the picture, also of exchanges whose names do not match the search.
const MAX_KNOWN = 1_000;

/** @type {Column<Api.ExchangeResponse>[]} */
const COLUMNS = [
    { title: 'Name', cell: ({ exchange }) => html`<${ExchangeLink} name=${exchange} />` },
    {
        title: 'Type',
        cell: ({ type, internal, autoDelete, delayed, messages }) => html`
            ${type} ${internal && html`<${Badge}>internal<//>`} ${autoDelete && html`<${Badge}>auto-delete<//>`}
            ${delayed && html`<${Badge}>delayed: ${count(messages, 'message')}<//>`}`,
    },
    {
        title: 'State',
        cell: ({ findings: [first], rates }) => html`
            ${
                first
                && first.severity !== 'normal'
                && html`
                <span title=${first.text}><${StateBadge} finding=${first} /></span>`
            }
            <p class="hint">in ${rate(rates?.published)}/s, routed ${rate(rates?.routed)}/s</p>`,
    },
    { title: 'Routed', isNumber: true, cell: ({ counts }) => html`<${Count} value=${counts.routed} />` },
    { title: 'No route', isNumber: true, cell: ({ counts }) => html`<${Count} value=${counts.unroutable + counts.returned} />` },
    {
        title: 'Alternate exchange',
        cell: ({ alternateExchange: name }) =>
            name ? html`<${ExchangeLink} name=${name} />` : html`<span class="faint">none</span>`,
    },
];

/** @param {Api.ExchangeResponse} exchange */
const buttonsOf = ({ exchange, internal }) =>
    exchange !== DEFAULT_EXCHANGE
    && html`
    ${
        !internal
        && html`
        <${ActionButton} kind="quiet" of="to ${exchange}" action=${() => publishToExchange(exchange)}>Publish<//>`
    }
    <${ActionButton} kind="quiet" of=${exchange} action=${() => bind({ exchange })}>Bind<//>
    ${
        !exchange.startsWith('amq.')
        && html`
        <${ActionButton} kind="quiet risky" of=${exchange} action=${() => deleteExchange(exchange)}>Delete<//>`
    }`;

export function ExchangesPage() {
    const { search, offset, limit } = useListParameters();
    const bindings = useResource(inHost('GET /v1/bindings', { search, offset, limit }));
    const exchanges = useResource(inHost('GET /v1/exchanges', { search, limit }));
    const byName = useResource(inHost('GET /v1/exchanges/{exchange}', { exchange: DEFAULT_EXCHANGE }));
    const known = useResource(inHost('GET /v1/exchanges', { limit: MAX_KNOWN }), { refreshMs: 10_000 });
    const settings = new Map([known, exchanges].flatMap(({ data }) => data?.exchanges ?? []).map(each => [each.exchange, each]));
    const noBindings = search
        ? `No binding has "${search}" in a name or in its key.`
        : 'There are no bindings yet. A binding routes messages from an exchange to a queue.';
    return html`
        <${Heading} title="Exchanges">
            <${Search} label="Search names and keys" />
            <${ActionButton} action=${() => bind({})}>Add binding<//>
            <${ActionButton} kind="primary" action=${createExchange}>Create exchange<//>
        <//>
        <${Card} title="Bindings" hint="A message follows each binding that matches. Open an exchange to test a routing key.">
            <${Loaded} resource=${bindings}>
                ${data => html`
                    ${
                        data.bindings.length === 0
                            ? html`<${Empty}>${noBindings}<//>`
                            : html`
                        <${RoutingPicture} bindings=${data.bindings} exchanges=${settings} />
                        <details>
                            <summary>Show as a table, with Unbind buttons</summary>
                            <${Bindings} bindings=${data.bindings} hasTargets />
                        </details>`
                    }
                    <${Pager} total=${data.total} />`}
            <//>
        <//>
        <${Card} title="Exchanges" hint=${exchanges.data?.next && `The first ${PAGE_SIZE} are shown. Search for others.`}>
            <${Loaded} resource=${exchanges}>
                ${data => html`
                    <${Table} rows=${byName.data && !search ? [byName.data, ...data.exchanges] : data.exchanges}
                        rowKey=${each => each.exchange} columns=${COLUMNS} buttons=${buttonsOf}
                        empty=${search ? `No exchange has "${search}" in its name.` : 'There are no exchanges yet.'} />`}
            <//>
        <//>`;
}
