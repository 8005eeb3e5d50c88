// Small components that most pages use.
import { clock, number, visible } from '../lib/format.js';
import { html, useId } from '../lib/preact.js';
import { link } from '../lib/route.js';

const ICON = new URL('../icon.svg', import.meta.url);

export const Brand = () => html`<div class="brand"><img src=${ICON} alt="" width="26" height="26" />RaftMQ</div>`;

/** @param {{title: string, children?: unknown}} props */
export const Heading = ({ title, children }) =>
    html`<div class="heading"><h1>${title}</h1><div class="buttons">${children}</div></div>`;

/** @param {{title: string, hint?: IfAny<string>, kind?: string, buttons?: unknown, children?: unknown}} props */
export function Card({ title, hint, kind = '', buttons, children }) {
    const id = useId();
    return html`
        <section class="card ${kind}" aria-labelledby=${id}>
            <div class="card-head">
                <div><h2 id=${id}>${title}</h2>${hint && html`<p class="hint">${hint}</p>`}</div>
                ${buttons && html`<div class="buttons">${buttons}</div>`}
            </div>
            ${children}
        </section>`;
}

/** @param {{tone?: string, children: unknown}} props */
export const Badge = ({ tone = '', children }) => html`<span class="badge ${tone}">${children}</span>`;

/** @param {{children: unknown}} props */
export const Empty = ({ children }) => html`<p class="empty">${children}</p>`;

/** @param {{name: string}} props */
export const QueueLink = ({ name }) => html`<a href=${link('queues', name)}>${visible(name)}</a>`;

/** @param {{name: string}} props */
export const ExchangeLink = ({ name }) => html`<a href=${link('exchanges', name)}>${visible(name)}</a>`;

/**
 * A link to what happened to a message. `id` is any id of the message.
 * @param {{id: string, children?: unknown}} props
 */
export const TraceLink = ({ id, children = id }) => html`<a href=${link('trace', id)} title="Show the trace">${children}</a>`;

/**
 * A number. Zero is faint, so that the others stand out.
 * @param {{value: Maybe<number>, tone?: string}} props
 */
export const Count = ({ value, tone = '' }) => html`<span class=${value ? tone : 'faint'}>${number(value)}</span>`;

/**
 * A bar for how much of a limit is used. The text beside it has the same values.
 * @param {{used: Maybe<number>, limit: Maybe<number>}} props
 */
export function Meter({ used, limit }) {
    if (used == null || !limit) {
        return null;
    }

    const share = Math.min(1, used / limit);
    const tone = share >= 0.95 ? 'critical' : share >= 0.8 ? 'warning' : '';
    return html`<span class="meter ${tone}"><span style=${{ width: `${100 * share}%` }}></span></span>`;
}

/**
 * A list of names and values. Those without a value are left out.
 * @param {{facts: unknown[][]}} props
 */
export const Facts = ({ facts }) => html`
    <dl class="facts">
        ${facts.filter(([, value]) => value != null).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}
    </dl>`;

/** @param {{error: {message: string, detail: string}, children?: unknown}} props */
export const Failure = ({ error, children }) =>
    html`<p class="note critical"><strong>${error.message}.</strong> ${error.detail} ${children}</p>`;

/**
 * The node's texts for these codes are meant for changes: "nothing was done. Send it again".
 * @type {Record<string, string>}
 */
const OUTAGES = {
    'no-leader': 'The cluster has no leader at the moment',
    'not-leader': 'This node is not the leader',
    'not-ready': 'This node is reading its disk, is waiting for it, or is behind the other nodes',
    'not-a-member': 'This node was removed from the cluster',
    'outcome-unknown': 'The request timed out',
    overloaded: 'Too many requests are in progress',
    standby: 'This node is a standby, which serves no clients',
    stopping: 'This node is stopping',
};

/**
 * Shows a resource with the function that is its child. Says if it is missing or old.
 * @template Data
 * @param {{resource: Resource<Data>, children: (data: NoInfer<Data>) => unknown}} props
 */
export function Loaded({ resource: { data, error, readAt, isPrevious }, children }) {
    const cause = error ? (OUTAGES[error.code] ?? error.message) : '';
    if (!data) {
        const shown = error?.isOutage ? { message: cause, detail: 'The page keeps trying.' } : error;
        return shown ? html`<${Failure} error=${shown} />` : html`<p class="empty loading">Loading…</p>`;
    }

    // The previous rows are only hidden. Without them, the buttons for order and page would move or
    // lose the focus.
    return html`
        ${isPrevious && html`<p class="empty loading replacing">Loading…</p>`}
        ${error && html`<p class="note warning">${readAt && `As of ${clock(readAt)}. `}${cause}.</p>`}
        ${children(data)}`;
}
