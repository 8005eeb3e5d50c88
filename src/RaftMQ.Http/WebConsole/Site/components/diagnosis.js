// What the node says about one queue, and the button that helps (docs/operations/stuck-queues.md).
import { bind } from '../actions/exchanges.js';
import { receiveOne } from '../actions/messages.js';
import { changeQueue, pauseQueue, redrive, resumeQueue } from '../actions/queues.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';
import { ActionButton } from './action.js';
import { Badge } from './parts.js';

/** @param {string} label @param {() => AnyAction} action */
const button = (label, action) => html`<${ActionButton} action=${action}>${label}<//>`;

// A change of the queue does not help against an operator policy.
/** @type {(label: string, ...settings: SettingName[]) => (queue: Api.QueueResponse) => unknown} */
const change = (label, ...settings) => queue => (settings.some(id => queue.diagnosis.origins[id] === 'operator-policy')
    ? html`<a href=${link('policies')}>Open the policies</a>` : button(label, () => changeQueue(queue)));

/** @param {Api.QueueResponse} queue */
const openConnection = ({ diagnosis: { session } }) =>
    session && hasRole('monitor') && html`<a href=${link('connections', session)}>Open the connection</a>`;

/** @type {{[State in Api.QueueDiagnosis['state']]?: {tone?: string, remedy?: (queue: Api.QueueResponse) => unknown}}} */
const STATES = {
    paused: { tone: 'warning', remedy: ({ queue }) => button('Resume deliveries', () => resumeQueue(queue)) },
    full: { tone: 'critical', remedy: change('Raise the limit', 'maxMessages', 'maxBytes') },
    failing: { tone: 'warning', remedy: ({ queue }) => button('Pause to see the message', () => pauseQueue(queue)) },
    'at-prefetch': { tone: 'warning', remedy: openConnection },
    'no-consumer': { tone: 'warning', remedy: ({ queue }) => button('Try to receive', () => receiveOne(queue)) },
    'blocked-group': { tone: 'warning', remedy: openConnection },
    holding: { tone: 'warning', remedy: openConnection },
    growing: { tone: 'warning', remedy: change('Change the limit', 'maxMessages', 'maxBytes') },
    parked: { tone: 'warning', remedy: queue => button('Redrive the messages', () => redrive(queue)) },
    unused: { remedy: ({ queue }) => button('Bind to an exchange', () => bind({ queue })) },
    flowing: { tone: 'good' },
};

/**
 * A consumer that has never got a message points to a missing binding.
 * @param {{queue: Api.QueueResponse}} props
 */
export const StateBadge = ({ queue: { consumers, diagnosis: { state } } }) => html`
    <${Badge} tone=${state === 'unused' && consumers > 0 ? 'warning' : STATES[state]?.tone}>${state.replace('-', ' ')}<//>`;

/** @param {{queue: Api.QueueResponse}} props */
export const Diagnosis = ({ queue, queue: { diagnosis: { state, text } } }) => html`
    <section class="card" aria-label="Diagnosis">
        <ul class="problems">
            <li><${StateBadge} queue=${queue} /><div><strong>${text}</strong></div>${STATES[state]?.remedy?.(queue)}</li>
        </ul>
    </section>`;
