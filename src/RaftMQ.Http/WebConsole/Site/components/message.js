import { bytes, count, indentJson, time } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Badge, Facts, QueueLink } from './parts.js';

/**
 * The fields that a peek and a receive both send, and those that only a peek sends.
 * @typedef {(keyof Api.PeekedMessageResponse & keyof Api.ReceivedMessageResponse)
 *     | 'state' | 'why' | 'group' | 'offset' | 'untilMs' | 'properties' | 'bodyBytes'} MessageField
 */

/** @type {Record<Api.DeathResponse['reason'], string>} */
const REASONS = {
    expired: 'expired',
    rejected: 'was rejected',
    failures: 'failed too often',
    'queue-full': 'was pushed out by newer messages',
};

/** @type {MessageField[]} */
const PROPERTIES = ['offset', 'group', 'exchange', 'routingKey', 'contentType', 'messageId', 'correlationId', 'replyTo', 'type'];

/**
 * A message as the API sends it. Its children are buttons.
 * @param {{message: Partial<Pick<Api.PeekedMessageResponse, MessageField>>, isInExchange?: boolean,
 *     children?: unknown}} props
 */
export function Message({ message, isInExchange, children }) {
    const { id, state, publishedMs, untilMs, failures, redelivered, deaths = [], headers = {}, body, bodyBase64 } = message;
    const when = isInExchange ? `due at ${time(untilMs ?? publishedMs)}`
        : `${time(publishedMs)}${untilMs ? `, ready at ${time(untilMs)}` : ''}`;
    const lists = Object.entries({
        Properties: [...PROPERTIES.map(name => [name, message[name]]), ...Object.entries(message.properties ?? {})]
            .filter(([, value]) => value != null),
        Headers: Object.entries(headers)
            .map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
    });
    return html`
        <div class="message">
            <p>
                <strong>${id}</strong>
                <span class="faint">${when}</span>
                ${failures > 0 && html`<${Badge} tone="warning">${count(failures, 'failure')}<//>`}
                ${redelivered && html`<${Badge}>redelivered<//>`}
                ${bodyBase64 != null && html`<${Badge}>Base64<//>`}
                ${message.bodyBytes != null && html`<${Badge}>start of ${bytes(message.bodyBytes)}<//>`}
                ${children && html`<span class="message-buttons">${children}</span>`}
            </p>
            ${state === 'parked' && html`<p class="reason">Parked: it ${message.why}.</p>`}
            ${state !== 'parked' && message.why && isInExchange && html`<p class="reason">Overdue: it ${message.why}.</p>`}
            ${state !== 'parked' && message.why && !isInExchange && html`
                <p class="reason">The group <strong>${message.group}</strong> waits: this message ${message.why}.</p>`}
            ${deaths.map(death => html`
                <p class="reason">
                    Dead letter: it ${REASONS[death.reason] ?? death.reason} in <${QueueLink} name=${death.queue} />
                    ${death.count > 1 ? `, ${death.count} times since` : ' at'} ${time(death.firstMs)}.
                </p>`)}
            <pre tabindex="0">${(bodyBase64 ?? indentJson(body)) || html`<span class="faint">(empty)</span>`}</pre>
            ${lists.map(([title, facts]) => facts.length > 0 && html`
                <div class="list" role="group" aria-label=${title}><strong>${title}</strong><${Facts} facts=${facts} /></div>`)}
        </div>`;
}
