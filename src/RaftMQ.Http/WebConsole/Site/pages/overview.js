import { RecentClientErrors, useRecentClientErrors } from '../components/client-errors.js';
import { RecentDrops } from '../components/drops.js';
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
    const { recent, isRepeated } = useRecentClientErrors(overview?.timeMs);
    return html`
        <${Heading} title="Overview" />
        <${Loaded} resource=${{ data: overview }}>
            ${() => html`
                <${Health} overview=${overview} isCurrent=${!error && !overview.stale} hasClientErrors=${isRepeated} />
                <${RecentClientErrors} recent=${recent} />
                ${
                    overview.notices.length > 0
                    && html`
                    <${Card} title="Worth a look" hint="These may be normal, so they are not counted as problems.">
                        <${Problems} problems=${overview.notices} hasLinks />
                    <//>`
                }
                <${RecentDrops} />
                <${Traffic} points=${history} />
                ${
                    overview.nodes.length > 0
                    && html`
                    <${Card} title="Nodes">
                        <${Table} rows=${overview.nodes} rowKey=${node => `${node.node} ${node.suffrage}`}
                            columns=${Object.values(nodeColumns)} />
                    <//>`
                }`}
        <//>`;
}

/** @param {{overview: Api.Overview, isCurrent: boolean, hasClientErrors: boolean}} props */
function Health({ overview, isCurrent, hasClientErrors }) {
    const { problems, totals } = overview;
    const { tone, title } = [
        { applies: problems.length > 0, tone: problems[0]?.severity, title: count(problems.length, 'problem') },
        { applies: !isCurrent, tone: '', title: 'The current state is unknown' },
        { applies: hasClientErrors, tone: 'warning', title: 'Clients get errors' },
        { applies: overview.notices.length > 0, tone: '', title: 'No warnings' },
        { applies: true, tone: 'good', title: 'All is well' },
    ].find(state => state.applies);
    const size = totals && [
        count(totals.queues, 'queue'),
        count(totals.consumers, 'consumer'),
        `${bytes(totals.bytes)} of messages`,
    ];
    return html`
        <section class="card health" aria-labelledby="health">
            <div class="card-head">
                <h2 id="health" aria-live="polite"><span class="dot ${tone}"></span>${title}</h2>
                <p class="hint">${[summaryOf(overview), ...(size ?? [])].join(' · ')}</p>
            </div>
            ${problems.length > 0 && html`<${Problems} problems=${problems} hasLinks />`}
            ${
                totals?.queues === 0
                && isCurrent
                && html`
                <p class="first-step">There are no queues yet. <a href=${link('queues')}>Create the first one</a>.</p>`
            }
        </section>`;
}
