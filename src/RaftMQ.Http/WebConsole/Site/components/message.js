import { bytes, count, time } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { Badge, Facts, QueueLink } from './parts.js';

const REASONS = {
    expired: 'expired',
    rejected: 'was rejected',
    failures: 'failed too often',
    'queue-full': 'was pushed out by newer messages',
};

const PROPERTIES = ['offset', 'group', 'exchange', 'routingKey', 'contentType', 'messageId', 'correlationId', 'replyTo', 'type'];

/** A message as the API sends it. `maxFailures` is the setting of its queue. */
export function Message({ message, maxFailures }) {
    const { id, state, publishedMs, untilMs, failures, redelivered, deaths = [], headers = {}, body, bodyBase64 } = message;
    const facts = [
        ...PROPERTIES.map(name => [name, message[name]]),
        ...Object.entries(headers).map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
    ];
    return html`
        <div class="message">
            <p>
                <strong>${id}</strong>
                <span class="faint">${time(publishedMs)}${untilMs && `, ready at ${time(untilMs)}`}</span>
                ${failures > 0 && html`<${Badge} tone="warning">${count(failures, 'failure')}<//>`}
                ${redelivered && html`<${Badge}>redelivered<//>`}
                ${bodyBase64 != null && html`<${Badge}>Base64<//>`}
                ${message.bodyBytes != null && html`<${Badge}>start of ${bytes(message.bodyBytes)}<//>`}
            </p>
            ${state === 'parked' && html`<p class="reason">Parked: ${whyParked(failures, maxFailures)}.</p>`}
            ${message.why && html`
                <p class="reason">The group <strong>${message.group}</strong> waits: this message ${message.why}.</p>`}
            ${deaths.map(death => html`
                <p class="reason">
                    Dead letter: it ${REASONS[death.reason] ?? death.reason} in <${QueueLink} name=${death.queue} />
                    ${death.count > 1 ? `, ${death.count} times since` : ' at'} ${time(death.firstMs)}.
                </p>`)}
            <pre>${(body ?? bodyBase64) || html`<span class="faint">(empty)</span>`}</pre>
            <${Facts} facts=${facts} />
        </div>`;
}

const whyParked = (failures, maxFailures) => (maxFailures > 0 && failures >= maxFailures
    ? `it has failed too often (the limit is ${maxFailures})`
    : 'a consumer has rejected it, or it is a dead letter that could not leave');
