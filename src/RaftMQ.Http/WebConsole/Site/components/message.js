import { bytes, count, indentJson, time } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Badge, Facts, QueueLink, TraceLink } from './parts.js';

/** @type {Record<Api.DeathResponse['reason'], string>} */
const REASONS = {
    expired: 'expired',
    rejected: 'was rejected',
    failures: 'failed too often',
    'queue-full': 'was removed by the queue length limit',
};

/** @type {(keyof ShownMessage)[]} */
const PROPERTIES = [
    'offset',
    'group',
    'exchange',
    'routingKey',
    'contentType',
    'contentEncoding',
    'messageId',
    'correlationId',
    'replyTo',
    'type',
    'priority',
    'timeToLiveMs',
    'timestamp',
    'deliveryMode',
    'userId',
    'appId',
    'clusterId',
];

/**
 * The size of the whole body, in bytes.
 * @param {ShownMessage} message
 */
export const sizeOf = ({ bodyBytes, body, bodyBase64 = '' }) =>
    bodyBytes ?? (body == null ? atob(bodyBase64).length : new TextEncoder().encode(body).length);

/**
 * A message that was published with a delay has the end of that delay as its `publishedMs`.
 * @param {number} publishedMs @param {number} [untilMs]
 */
function timesOf(publishedMs, untilMs) {
    if (!untilMs) {
        return time(publishedMs);
    }

    return `${publishedMs < untilMs ? `${time(publishedMs)}, ` : ''}ready at ${time(untilMs)}`;
}

/** @param {[string, unknown]} entry */
const asFact = ([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)];

/**
 * A message as the API sends it. Its children are buttons.
 * @param {{message: ShownMessage, isInExchange?: boolean, children?: unknown}} props
 */
export function Message({ message, isInExchange, children }) {
    const { id, state, publishedMs, untilMs, deliveries = 0, failures = 0, redelivered } = message;
    const { deaths = [], headers = {}, notes = {}, body = '', bodyBase64 } = message;
    const when = isInExchange ? `due at ${time(untilMs ?? publishedMs)}` : timesOf(publishedMs, untilMs);
    const expiry = message.expiresMs ? `, expires at ${time(message.expiresMs)}` : '';
    const lists = Object.entries({
        Notes: Object.entries(notes).map(asFact),
        Properties: PROPERTIES.map(name => [name, message[name]]).filter(([, value]) => value != null),
        // The headers repeat the notes.
        Headers: Object.entries(headers)
            .filter(([name]) => !Object.hasOwn(notes, name))
            .map(asFact),
    });
    return html`
        <div class="message">
            <p>
                ${message.messageId && html`<span class="own-id"><${TraceLink} id=${message.messageId} /></span>`}
                <strong><${TraceLink} id=${id} /></strong>
                <span class="faint">${when}${expiry} · ${bytes(sizeOf(message))}</span>
                ${deliveries > 1 && html`<${Badge}>delivered ${count(deliveries, 'time')}<//>`}
                ${failures > 0 && html`<${Badge} tone="warning">${count(failures, 'failure')}<//>`}
                ${redelivered && deliveries <= 1 && html`<${Badge}>redelivered<//>`}
                ${bodyBase64 != null && html`<${Badge}>Base64<//>`}
                ${message.bodyBytes != null && html`<${Badge}>only the start is shown<//>`}
                ${children && html`<span class="message-buttons">${children}</span>`}
            </p>
            ${state === 'parked' && html`<p class="reason">Parked: it ${message.why}.</p>`}
            ${state !== 'parked' && message.why && isInExchange && html`<p class="reason">Overdue: it ${message.why}.</p>`}
            ${
                state !== 'parked'
                && message.why
                && !isInExchange
                && html`
                <p class="reason">The group <strong>${message.group}</strong> waits: this message ${message.why}.</p>`
            }
            ${deaths.map(
                death => html`
                <p class="reason">
                    Dead letter: it ${REASONS[death.reason] ?? death.reason} in <${QueueLink} name=${death.queue} />
                    ${death.count > 1 ? `, ${death.count} times since` : ' at'} ${time(death.firstMs)}.
                    It had come through ${death.exchange} with the key <code>${death.routingKey}</code>.
                </p>`,
            )}
            <pre tabindex="0">${(bodyBase64 ?? indentJson(body)) || html`<span class="faint">(empty)</span>`}</pre>
            ${lists.map(
                ([title, facts]) =>
                    facts.length > 0
                    && html`
                <div class="list" role="group" aria-label=${title}><strong>${title}</strong><${Facts} facts=${facts} /></div>`,
            )}
        </div>`;
}
