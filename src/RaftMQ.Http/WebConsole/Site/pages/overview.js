import { nodeColumns, summaryOf } from '../components/nodes.js';
import { Card, Heading, Loaded } from '../components/parts.js';
import { Problems } from '../components/problems.js';
import { Table } from '../components/table.js';
import { Traffic } from '../components/traffic.js';
import { bytes, count } from '../lib/format.js';
import { live } from '../lib/live.js';
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';
import { useStore } from '../lib/store.js';

export function OverviewPage() {
    const { overview, history, error } = useStore(live);
    return html`
        <${Heading} title="Overview" />
        <${Loaded} resource=${{ data: overview }}>
            ${() => html`
                <${Health} overview=${overview} isCurrent=${!error && !overview.stale} />
                <${Traffic} points=${history} />
                ${overview.nodes.length > 0 && html`
                    <${Card} title="Nodes">
                        <${Table} rows=${overview.nodes} rowKey=${node => `${node.node} ${node.suffrage}`}
                            columns=${Object.values(nodeColumns)} />
                    <//>`}`}
        <//>`;
}

function Health({ overview, isCurrent }) {
    const { problems, totals } = overview;
    const [tone, title] = problems.length > 0 ? [problems[0].severity, count(problems.length, 'problem')]
        : isCurrent ? ['good', 'All is well'] : ['', 'The current state is unknown'];
    const size = totals
        && [count(totals.queues, 'queue'), count(totals.consumers, 'consumer'), `${bytes(totals.bytes)} of messages`];
    return html`
        <section class="card health" aria-labelledby="health">
            <div class="card-head">
                <h2 id="health" aria-live="polite"><span class="dot ${tone}"></span>${title}</h2>
                <p class="hint">${[summaryOf(overview), ...(size ?? [])].join(' · ')}</p>
            </div>
            ${problems.length > 0 && html`<${Problems} problems=${problems} hasLinks />`}
            ${totals?.queues === 0 && isCurrent && html`
                <p class="first-step">There are no queues yet. <a href=${link('queues')}>Create the first one</a>.</p>`}
        </section>`;
}
