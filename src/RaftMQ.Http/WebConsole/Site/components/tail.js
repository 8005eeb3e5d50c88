// The messages of an exchange as they pass (docs/operations/trace.md#watch-messages-as-they-pass).
import { DEFAULT_EXCHANGE } from '../actions/exchanges.js';
import { ApiError, inHost, open } from '../lib/api.js';
import { bytes, clock, count } from '../lib/format.js';
import { html, useEffect, useState } from '../lib/preact.js';
import { Fields } from './fields.js';
import { Card, Failure, TraceLink } from './parts.js';
import { Table } from './table.js';

const KEPT_ROWS = 50;
const MQTT_EXCHANGE = 'amq.topic';

// The node sends a heartbeat every five seconds.
const SILENCE_MS = 20_000;

const KEY = /** @type {const} */ ({ id: 'key', label: 'Key or pattern', hint: 'For example order.*', isWide: true });
const TOPIC = /** @type {const} */ ({ id: 'topic', label: 'Or MQTT topic filter', hint: 'For example home/#', isWide: true });
const QUEUE = /** @type {const} */ ({ id: 'key', label: 'Queue', isWide: true });

/** @type {Record<string, string>} */
const OUTCOMES = { unroutable: 'no route', returned: 'no route, returned' };

/** @typedef {Api.TailMessage & {number: number}} Row */
/** @typedef {{rows: Row[], seen: number, skipped: number, gap: string, scope: string, error?: ApiError}} Shown */

/** @type {Shown} */
const NOTHING = { rows: [], seen: 0, skipped: 0, gap: '', scope: '' };

/** @type {Column<Row>[]} */
const COLUMNS = [
    { title: 'Time', cell: ({ timeMs }) => clock(timeMs) },
    { title: 'Key', cell: ({ topic, routingKey }) => html`<code class="routing-key">${topic ?? routingKey}</code>` },
    { title: 'Message id', cell: ({ id, messageId = id }) => (messageId ? html`<${TraceLink} id=${messageId} />` : '–') },
    { title: 'Publisher', cell: ({ client, user }) => (client ? `${client} (${user})` : user) },
    {
        title: 'Queues',
        isNumber: true,
        cell: ({ queues, outcome }) => (outcome === 'routed' ? queues : `0 (${OUTCOMES[outcome] ?? outcome})`),
    },
    {
        title: 'Body',
        cell: ({ body, bodyBase64, truncated, bodyBytes }) => html`
            <code>${body ?? `base64:${bodyBase64}`}${truncated && '…'}</code>
            ${truncated && html`<p class="hint">${bytes(bodyBytes)}</p>`}`,
    },
];

/** @param {{exchange: string}} props */
export function Tail({ exchange }) {
    const [inputs, setInputs] = useState(/** @type {Inputs} */ ({ key: '', topic: '' }));
    const [path, setPath] = useState('');
    const [{ rows, seen, skipped, gap, scope, error }, setShown] = useState(NOTHING);
    useEffect(() => {
        const stop = new AbortController();
        if (path) {
            setShown(NOTHING);
            follow(path, stop.signal, setShown).then(ended => {
                if (!stop.signal.aborted) {
                    setShown(shown => ({ ...shown, error: ended }));
                    setPath('');
                }
            });
        }

        return () => stop.abort();
    }, [path]);

    function toggle(/** @type {Event} */ event) {
        event.preventDefault();
        const parameters = { exchange, key: String(inputs.key), topic: String(inputs.topic) };
        setPath(path ? '' : inHost('GET /v1/exchanges/{exchange}/tail', parameters).path);
    }

    const fields = exchange === DEFAULT_EXCHANGE ? [QUEUE] : [KEY, ...(exchange === MQTT_EXCHANGE ? [TOPIC] : [])];
    const older = seen > rows.length ? ` These are the newest ${rows.length} of ${count(seen, 'message')}.` : '';
    return html`
        <${Card} title="Tail" hint="Shows the messages as they pass, the newest first. No message is taken.">
            <form class="inline" onSubmit=${toggle}>
                ${!path && html`<${Fields} fields=${fields} inputs=${inputs} onChange=${setInputs} />`}
                <div><button>${path ? 'Stop' : 'Start'}</button></div>
                <div>
                    ${error && html`<${Failure} error=${error} />`}
                    ${skipped > 0 && html`<p class="note warning">Skipped ${count(skipped, 'message')} that came too fast.</p>`}
                    ${gap && html`<p class="note warning">${gap}</p>`}
                    ${scope && html`<p class="hint">${path ? scope : 'The tail is not running.'}${older}</p>`}
                </div>
            </form>
            ${
                scope
                && html`
                <${Table} rows=${rows} rowKey=${(/** @type {Row} */ row) => row.number} columns=${COLUMNS}
                    empty="No message has passed yet." />`
            }
        <//>`;
}

/**
 * Reads the events until the stream ends, and returns why it has ended.
 * @param {string} path @param {AbortSignal} stopped @param {(change: (shown: Shown) => Shown) => void} update
 * @returns {Promise<ApiError>}
 */
async function follow(path, stopped, update) {
    const silence = new AbortController();
    let timer = setTimeout(() => silence.abort(), SILENCE_MS);
    let ended = new ApiError(0, 'The tail has ended', 'The connection to the node is lost.');
    try {
        const response = await open({ path }, AbortSignal.any([stopped, silence.signal]));
        const reader = (response.body ?? new ReadableStream()).pipeThrough(new TextDecoderStream()).getReader();
        let rest = '';
        for (let chunk = await reader.read(); !chunk.done && !stopped.aborted; chunk = await reader.read()) {
            clearTimeout(timer);
            timer = setTimeout(() => silence.abort(), SILENCE_MS);
            const texts = (rest + chunk.value).split('\n\n');
            rest = texts.pop() ?? '';
            const events = texts.map(parse);
            const end = events.find(event => event.end)?.end;
            ended = end ? new ApiError(0, 'The tail has ended', sentence(end.text), end.reason) : ended;
            update(shown => events.reduce(applied, shown));
        }

        return ended;
    } catch (failure) {
        return failure instanceof ApiError ? failure : ended;
    } finally {
        clearTimeout(timer);
    }
}

/** @param {string} text @returns {Partial<Api.TailEvents>} */
function parse(text) {
    const [, kind, json] = /^event: (\w+)\ndata: (.*)/s.exec(text) ?? [];
    return kind && json ? { [kind]: JSON.parse(json) } : {};
}

/** @param {Shown} shown @param {Partial<Api.TailEvents>} event @returns {Shown} */
function applied(shown, { start, message, skipped }) {
    if (message) {
        const rows = [{ ...message, number: shown.seen }, ...shown.rows.slice(0, KEPT_ROWS - 1)];
        return { ...shown, rows, seen: shown.seen + 1 };
    }

    if (skipped) {
        return skipped.count
            ? { ...shown, skipped: shown.skipped + skipped.count }
            : { ...shown, gap: `${clock(Date.now())}: ${skipped.text}.` };
    }

    return start ? { ...shown, scope: sentence(start.text) } : shown;
}

/** @param {string} text */
const sentence = text => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
