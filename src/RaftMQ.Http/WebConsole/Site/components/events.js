// Events of the node's journal as a timeline: the trace of a message, or the history of a queue or an exchange.
import { clock, duration, moment, number, time } from '../lib/format.js';
import { html, useState } from '../lib/preact.js';
import { intervalOf, runsOf } from '../lib/repeats.js';
import { Card, Empty, ExchangeLink, Loaded, QueueLink } from './parts.js';
import { Table } from './table.js';

const SHOWN_AT_FIRST = 6;

/** The steps of more queues would interleave, so each queue gets one row. */
const MAX_QUEUES_IN_TIMELINE = 4;

/** @type {Partial<Record<Api.EventResponse['kind'], string>>} */
const TONES = {
    published: 'accent',
    acked: 'good',
    rejected: 'warning',
    returned: 'warning',
    'dead-lettered': 'warning',
    parked: 'warning',
    paused: 'warning',
    unbound: 'warning',
    deleted: 'warning',
    refused: 'warning',
};

/** @param {Api.EventResponse} event */
export const toneOf = ({ isLoss, kind }) => (isLoss ? 'critical' : (TONES[kind] ?? ''));

/** @param {{queue?: string, exchange?: string}} props */
export function PlaceLink({ queue, exchange }) {
    if (queue != null) {
        return html`<${QueueLink} name=${queue} />`;
    }

    return exchange != null && html`<${ExchangeLink} name=${exchange} />`;
}

/**
 * The text of an event, and links to the queues that the message went to. The text may already end with its only queue.
 * @param {Api.EventResponse} event
 */
function Sentence({ text, queues = [] }) {
    const [first] = queues;
    return queues.length === 1 && text.endsWith(` to ${first}`)
        ? html`${text.slice(0, -first.length)}<${QueueLink} name=${first} />`
        : html`${text}${queues.map((queue, index) => html`${index ? ', ' : ' → '}<${QueueLink} name=${queue} />`)}`;
}

/**
 * With `startMs`, the step is part of a trace. It then names its place, and the time since the start.
 * @param {{event: Api.EventResponse, startMs?: number, isRepeated?: boolean}} props
 */
function Step({ event, startMs, isRepeated }) {
    const isTrace = startMs != null;
    return html`
        <li class="${toneOf(event)} ${isRepeated ? 'repeated' : ''}">
            <time title=${time(event.timeMs)}>
                ${moment(event.timeMs)}${isTrace && `.${String(event.timeMs % 1000).padStart(3, '0')}`}
            </time>
            <div>
                ${isTrace && html`<span class="place"><${PlaceLink} ...${event} /></span>`}
                <p>
                    ${event.isLoss && html`<span class="badge">${lossOf(event)}</span> `}
                    <${Sentence} ...${event} />
                </p>
                ${isTrace && event.timeMs > startMs && html`<span class="hint">+${duration(event.timeMs - startMs)}</span>`}
            </div>
        </li>`;
}

/** @param {{events: Api.EventResponse[]}} props */
const Timeline = ({ events }) => html`<ol class="timeline">${events.map(event => html`<${Step} event=${event} />`)}</ol>`;

/**
 * The events of one message. `isCut` says that the node has left out events.
 * @param {{events: Api.EventResponse[], isCut: boolean}} props
 */
export function TraceTimeline({ events, isCut }) {
    const inQueues = events.filter(event => event.queue != null);
    const byQueue = [...Map.groupBy(inQueues, event => String(event.queue))];
    if (byQueue.length <= MAX_QUEUES_IN_TIMELINE) {
        return html`<${FoldedTimeline} events=${events} isCut=${isCut} />`;
    }

    /** @type {Column<(typeof byQueue)[number]>[]} */
    const columns = [
        { title: 'Queue', cell: ([queue]) => html`<${QueueLink} name=${queue} />` },
        { title: 'Outcome', cell: ([, steps]) => html`<${Outcome} steps=${steps} isCut=${isCut} />` },
        { title: 'After', isNumber: true, cell: ([, steps]) => duration(steps[steps.length - 1].timeMs - events[0].timeMs) },
    ];
    const isFault = (/** @type {Api.EventResponse} */ event) => ['warning', 'critical'].includes(toneOf(event));
    const faultsFirst = byQueue.toSorted(([, a], [, b]) => Number(b.some(isFault)) - Number(a.some(isFault)));
    return html`
        <${FoldedTimeline} events=${events.filter(event => event.queue == null)} isCut=${isCut} />
        <${Table} rows=${faultsFirst} rowKey=${([queue]) => queue} columns=${columns} />`;
}

/**
 * The last step in one queue, which opens all steps.
 * @param {{steps: Api.EventResponse[], isCut: boolean}} props
 */
function Outcome({ steps, isCut }) {
    const last = steps[steps.length - 1];
    return html`
        <details>
            <summary><span class="badge ${toneOf(last)}">${last.isLoss ? lossOf(last) : last.kind}</span> ${last.text}</summary>
            <${FoldedTimeline} events=${steps} isCut=${isCut} />
        </details>`;
}

/**
 * A timeline with repeated steps folded.
 * @param {{events: Api.EventResponse[], isCut: boolean}} props
 */
const FoldedTimeline = ({ events, isCut }) => html`
    <ol class="timeline">
        ${runsOf(events).map(run =>
            run.times === 1
                ? html`<${Step} key=${run.start} event=${events[run.start]} startMs=${events[0].timeMs} />`
                : html`<${Repeats} key=${run.start} events=${events} run=${run} isCut=${isCut} />`,
        )}
    </ol>`;

/**
 * The first cycle of a run, below a line that says how often the cycle has happened.
 * @param {{events: Api.EventResponse[], run: import('../lib/repeats.js').Run, isCut: boolean}} props
 */
function Repeats({ events, run, isCut }) {
    const [isOpen, setOpen] = useState(false);
    const all = events.slice(run.start, run.start + run.length * run.times);
    const lastMs = all[all.length - 1].timeMs;
    const interval = intervalOf(events, run);
    const often = `${isCut ? 'At least ' : ''}${number(run.times)} times`;
    const rhythm = interval ? `, every ${duration(interval)}` : ` in ${duration(lastMs - all[0].timeMs)}`;
    const clients = [...new Set(all.map(({ client, user }) => client ?? user).filter(Boolean))];
    return html`
        <li class="repeated repeats">
            <div>
                <p>
                    <strong>${often}${rhythm}</strong>, until ${moment(lastMs)}
                    ${clients.length > 1 && `. Clients: ${clients.join(', ')}`}
                </p>
                <button class="quiet" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
                    ${isOpen ? 'Fold the steps' : `Show all ${number(all.length)} steps`}
                </button>
            </div>
        </li>
        ${(isOpen ? all : all.slice(0, run.length)).map(
            event => html`<${Step} event=${event} startMs=${events[0].timeMs} isRepeated />`,
        )}`;
}

/**
 * Says which time a result covers, and what is missing in that time.
 * @param {{coverage: Api.JournalCoverage}} props
 */
export const Coverage = ({ coverage: { node, sinceMs, untilMs, gaps } }) => html`
    <div class="coverage">
        <p class="hint">
            The journal of node ${node} covers ${moment(sinceMs)} to ${clock(untilMs)}${gaps.length === 0 && ', without gaps'}.
        </p>
        ${gaps.map(
            ({ fromMs, toMs, text }) => html`
            <p class="note warning"><strong>Gap from ${moment(fromMs)} to ${moment(toMs)}:</strong> ${text}</p>`,
        )}
    </div>`;

/**
 * Shows nothing if the journal is off, or if the user may not read the history.
 * @param {{resource: Resource<Api.HistoryResponse>}} props
 */
export function History({ resource }) {
    const [showsAll, setShowsAll] = useState(false);
    const total = resource.data?.events.length ?? 0;
    const button =
        total > SHOWN_AT_FIRST
        && html`<button onClick=${() => setShowsAll(!showsAll)}>${showsAll ? 'Show fewer' : `Show all ${total}`}</button>`;
    return (
        ![403, 404].includes(resource.error?.status ?? 0)
        && html`
        <${Card} title="History" buttons=${button}
            hint="Who changed what, the newest first.${showsAll && resource.data?.more ? ' Older events are not shown.' : ''}">
            <${Loaded} resource=${resource}>
                ${({ events, coverage }) => html`
                    ${
                        events.length === 0
                            ? html`<${Empty}>Nothing has changed in the time that the journal covers.<//>`
                            : html`<${Timeline} events=${showsAll ? events : events.slice(0, SHOWN_AT_FIRST)} />`
                    }
                    <${Coverage} coverage=${coverage} />`}
            <//>
        <//>`
    );
}

/** @param {Api.EventResponse} event */
function lossOf(event) {
    if (event.trash && event.kind !== 'discarded') {
        return 'to the trash';
    }

    return mayBeLost(event) ? 'may be lost' : 'lost';
}

/**
 * A consumer without acks may have processed the message before its connection broke.
 * @param {Api.EventResponse} event
 */
export const mayBeLost = ({ isLoss, cause }) => isLoss && cause === 'unconfirmed';
