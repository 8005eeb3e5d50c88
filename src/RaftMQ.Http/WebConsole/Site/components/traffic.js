import { number, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Chart } from './chart.js';
import { Card } from './parts.js';

export const STATES = /** @type {const} */ ([
    { id: 'ready', title: 'Ready', hint: 'A consumer can receive them now.' },
    { id: 'held', title: 'Held', hint: 'A consumer has received them, and has not settled them yet.' },
    { id: 'delayed', title: 'Delayed', hint: 'They wait for a delay to end, also after a failure.' },
    { id: 'parked', title: 'Parked', hint: 'They have failed too often or were rejected. They wait for a redrive.' },
    { id: 'blocked', title: 'Blocked', hint: 'They wait for other messages of their group.' },
]);

const RATES = /** @type {const} */ ([
    { id: 'published', title: 'Published' },
    { id: 'delivered', title: 'Delivered' },
    { id: 'accepted', title: 'Accepted' },
]);

/**
 * The charts of messages and rates, of the cluster or of one queue.
 * @param {{points: ChartPoint[]}} props
 */
export const Traffic = ({ points }) => html`
    <div class="pair">
        <${Card} title="Messages" hint="Held is what RabbitMQ calls unacked.">
            <${Chart} label="Messages of the last hour" points=${points} series=${STATES}
                valuesOf=${point => point.totals} format=${number} isWhole />
        <//>
        <${Card} title="Messages per second" hint="Accepted is what RabbitMQ calls acked.">
            <${Chart} label="Rates of the last hour" points=${points} series=${RATES}
                valuesOf=${point => point.rates} format=${rate} />
        <//>
    </div>`;
