import { DEFAULT_EXCHANGE, bind, createExchange, deleteExchange } from '../actions/exchanges.js';
import { publishToExchange } from '../actions/messages.js';
import { ActionButton } from '../components/action.js';
import { Bindings } from '../components/bindings.js';
import { StateBadge } from '../components/diagnosis.js';
import { Badge, Card, Count, ExchangeLink, Heading, Loaded } from '../components/parts.js';
import { CursorPager, Pager, Search, Table, useListParameters } from '../components/table.js';
import { inHost } from '../lib/api.js';
import { count, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { route } from '../lib/route.js';

/** @param {Api.ExchangeResponse['counts']} counts */
const withoutRoute = counts => counts && counts.unroutable + counts.returned;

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
        cell: ({ findings: [first] = [], rates }) => html`
            ${
                first
                && first.severity !== 'normal'
                && html`
                <span title=${first.text}><${StateBadge} finding=${first} /></span>`
            }
            <p class="hint">in ${rate(rates?.published)}/s, routed ${rate(rates?.routed)}/s</p>`,
    },
    {
        title: 'Routed',
        isNumber: true,
        isMinor: ({ counts }) => !counts?.routed,
        cell: ({ counts }) => html`<${Count} value=${counts?.routed} />`,
    },
    {
        title: 'No route',
        isNumber: true,
        isMinor: ({ counts }) => !withoutRoute(counts),
        cell: ({ counts }) => html`<${Count} value=${withoutRoute(counts)} />`,
    },
    {
        title: 'Alternate exchange',
        isMinor: ({ alternateExchange }) => !alternateExchange,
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
        <${ActionButton} kind="quiet plain" of=${exchange} action=${() => deleteExchange(exchange)}>Delete<//>`
    }`;

/**
 * The user's own exchanges come first, then the built-in exchanges that have had messages, then the unused ones.
 * @param {Api.ExchangeResponse[]} exchanges
 */
function ownFirst(exchanges) {
    const rankOf = (/** @type {Api.ExchangeResponse} */ { exchange, counts }) =>
        exchange.startsWith('amq.') ? 1 + Number(!counts?.published) : 0;
    return exchanges.toSorted((a, b) => rankOf(a) - rankOf(b));
}

export function ExchangesPage() {
    const { search, offset, limit } = useListParameters();
    const bindings = useResource(inHost('GET /v1/bindings', { search, offset, limit }));
    const { from } = route.value.parameters;
    const exchanges = useResource(inHost('GET /v1/exchanges', { search, limit, after: from }));
    const byName = useResource(inHost('GET /v1/exchanges/{exchange}', { exchange: DEFAULT_EXCHANGE }));
    const noBindings = search
        ? `No binding has "${search}" in a name or in its key.`
        : 'There are no bindings yet. A binding routes messages from an exchange to a queue.';
    return html`
        <${Heading} title="Exchanges">
            <${Search} label="Search names and keys" />
            <${ActionButton} action=${() => bind({})}>Add binding<//>
            <${ActionButton} kind="primary" action=${createExchange}>Create exchange<//>
        <//>
        <${Card} title="Exchanges">
            <${Loaded} resource=${exchanges}>
                ${data => html`
                    <${Table}
                        rows=${ownFirst(byName.data && !search && !from ? [byName.data, ...data.exchanges] : data.exchanges)}
                        rowKey=${each => each.exchange} columns=${COLUMNS} buttons=${buttonsOf}
                        empty=${search ? `No exchange has "${search}" in its name.` : 'There are no exchanges yet.'} />
                    <${CursorPager} next=${data.next} />`}
            <//>
        <//>
        <${Card} title="Bindings" hint="A message follows each binding that matches. Open an exchange to see its map.">
            <${Loaded} resource=${bindings}>
                ${data => html`
                    <${Bindings} bindings=${data.bindings} hasTargets empty=${noBindings} />
                    <${Pager} total=${data.total ?? data.bindings.length} />`}
            <//>
        <//>`;
}
