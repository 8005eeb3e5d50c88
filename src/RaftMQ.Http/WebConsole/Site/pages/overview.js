import { StateBadge } from '../components/diagnosis.js';
import { nodeColumns, summaryOf } from '../components/nodes.js';
import { Card, Heading, Loaded, QueueLink } from '../components/parts.js';
import { Problems } from '../components/problems.js';
import { Table } from '../components/table.js';
import { Traffic } from '../components/traffic.js';
import { inHost } from '../lib/api.js';
import { bytes, count } from '../lib/format.js';
import { live } from '../lib/live.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link } from '../lib/route.js';
import { useStore } from '../lib/store.js';

/** @type {Api.QueueDiagnosis['state'][]} */
const STUCK = ['failing', 'at-prefetch', 'holding', 'blocked-group'];
const MOST_HELD = /** @type {const} */ ({ sort: 'held', order: 'desc', limit: 20, diagnose: true });

export function OverviewPage() {
    const { overview, history, error } = useStore(live);

    // The warnings of the node wait for minutes. A person who is looking wants to know now.
    const busy = useResource(overview?.totals?.held > 0 && inHost('GET /v1/queues', MOST_HELD), { refreshMs: 5_000 });
    const stuck = (busy.isPrevious || busy.error ? [] : busy.data?.queues ?? [])
        .filter(({ diagnosis }) => STUCK.includes(diagnosis.state));
    return html`
        <${Heading} title="Overview" />
        <${Loaded} resource=${{ data: overview }}>
            ${() => html`
                <${Health} overview=${overview} isCurrent=${!error && !overview.stale} isStuck=${stuck.length > 0} />
                ${stuck.length > 0 && html`<${Stuck} queues=${stuck} />`}
                <${Traffic} points=${history} />
                ${overview.nodes.length > 0 && html`
                    <${Card} title="Nodes">
                        <${Table} rows=${overview.nodes} rowKey=${node => `${node.node} ${node.suffrage}`}
                            columns=${Object.values(nodeColumns)} />
                    <//>`}`}
        <//>`;
}

/** @param {{queues: Api.QueueResponse[]}} props */
const Stuck = ({ queues }) => html`
    <${Card} title="Not moving now" hint="Checks the ${MOST_HELD.limit} queues of this virtual host with most unacked messages.">
        <ul class="problems">
            ${queues.map(queue => html`
                <li key=${queue.queue}>
                    <${StateBadge} queue=${queue} /><div><${QueueLink} name=${queue.queue} />: ${queue.diagnosis.text}</div>
                </li>`)}
        </ul>
    <//>`;

/** @param {{overview: Api.Overview, isCurrent: boolean, isStuck: boolean}} props */
function Health({ overview, isCurrent, isStuck }) {
    const { problems, totals } = overview;
    const { tone, title } = [
        { applies: problems.length > 0, tone: problems[0]?.severity, title: count(problems.length, 'problem') },
        { applies: !isCurrent, tone: '', title: 'The current state is unknown' },
        { applies: isStuck, tone: '', title: 'No warnings yet' },
        { applies: true, tone: 'good', title: 'All is well' },
    ].find(state => state.applies);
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
