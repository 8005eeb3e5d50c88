import { number, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Chart } from './chart.js';
import { Card } from './parts.js';

export const STATES = /** @type {const} */ ([
    { id: 'ready', title: 'Ready', hint: 'Waiting for a consumer.' },
    { id: 'held', title: 'Unacked', hint: 'Delivered to a consumer, which has not acked or rejected them yet.' },
    { id: 'delayed', title: 'Delayed', hint: 'Published with a delay, or waiting for the next retry.' },
    { id: 'parked', title: 'Parked', hint: 'Failed too often, or rejected. Not delivered again until you redrive them.' },
    { id: 'blocked', title: 'Blocked', hint: 'Waiting until earlier messages of the same group are acked.' },
]);

const RATES = /** @type {const} */ ([
    { id: 'published', title: 'Published' },
    { id: 'delivered', title: 'Delivered' },
    { id: 'accepted', title: 'Acked' },
]);

/**
 * The charts of messages and rates, of the cluster or of one queue.
 * @param {{points: ChartPoint[]}} props
 */
export const Traffic = ({ points }) => html`
    <div class="pair">
        <${Card} title="Messages">
            <${Chart} label="Messages of the last hour" points=${points} series=${STATES}
                valuesOf=${point => point.totals} format=${number} isWhole />
        <//>
        <${Card} title="Messages per second">
            <${Chart} label="Rates of the last hour" points=${points} series=${RATES}
                valuesOf=${point => point.rates} format=${rate} />
        <//>
    </div>`;
