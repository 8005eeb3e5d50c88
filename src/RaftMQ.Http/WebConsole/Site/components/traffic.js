import { number, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Chart } from './chart.js';
import { Card } from './parts.js';

export const STATES = /** @type {const} */ ([
    { id: 'ready', title: 'Ready', hint: 'Waiting for their delivery.' },
    { id: 'held', title: 'Unacked', hint: 'Delivered to a consumer, which has not acked or rejected them yet.' },
    { id: 'delayed', title: 'Delayed', hint: 'Published with a delay, or waiting for the next retry.' },
    { id: 'parked', title: 'Parked', hint: 'Failed too often, or rejected. Not delivered again until you redrive them.' },
    { id: 'blocked', title: 'Blocked', hint: 'Waiting until earlier messages of the same group are acked.' },
]);

const RATES = /** @type {const} */ ([
    { id: 'published', title: 'Published' },
    { id: 'delivered', title: 'Delivered' },
    { id: 'accepted', title: 'Acked' },
    { id: 'redelivered', title: 'Redelivered', hint: 'Delivered again, because a consumer has returned them.' },
    { id: 'dropped', title: 'Dropped', hint: 'Expired, over a length limit, or rejected, and not dead-lettered.' },
    { id: 'unroutable', title: 'Unroutable', hint: 'Dropped by an exchange, because no binding matched.' },
]);

const STORED = /** @type {const} */ ([{ id: 'stored', title: 'Stored', hint: 'Messages stay in a stream when they are read.' }]);

/** How many of the rates each kind of chart has. */
const RATE_COUNTS = { cluster: 6, queue: 5, stream: 1 };

/**
 * The charts of messages and rates, of the cluster or of one queue.
 * @param {{points: ChartPoint[], of?: keyof typeof RATE_COUNTS}} props
 */
export const Traffic = ({ points, of = 'cluster' }) => html`
    <div class="pair">
        <${Card} title="Messages">
            <${Chart} label="Messages of the last hour" points=${points} series=${of === 'stream' ? STORED : STATES}
                valuesOf=${point => point.totals} format=${number} isWhole />
        <//>
        <${Card} title="Messages per second">
            <${Chart} label="Rates of the last hour" points=${points} series=${RATES.slice(0, RATE_COUNTS[of])}
                valuesOf=${point => point.rates} format=${rate} />
        <//>
    </div>`;
