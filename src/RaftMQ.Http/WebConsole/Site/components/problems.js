import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';
import { Badge } from './parts.js';

/** Commands for which the linked page has a button. */
const WITH_BUTTON = /raftmq (cluster (replace|limits)|vhost limits)/;

/**
 * What is wrong and what to do, in the words of the node.
 * @param {{problems: Api.OverviewProblem[], hasLinks?: boolean}} props
 */
export const Problems = ({ problems, hasLinks }) => html`
    <ul class="problems">
        ${problems.map(({ severity, code, text, advice, vhost, queue, exchange, node }) => html`
            <li class=${severity === 'notice' ? '' : severity}>
                <${Badge} tone=${severity === 'notice' ? 'accent' : severity}>${severity}<//>
                <div>
                    <strong>${text}</strong>
                    <${Advice} text=${advice} isFolded=${(queue ?? exchange) != null || WITH_BUTTON.test(advice)} />
                </div>
                ${hasLinks && queue != null && html`
                    <a href=${link('queues', queue, { vhost, state: code === 'parked' && code })}>Open the queue</a>`}
                ${hasLinks && exchange != null && code !== 'exchange-deleted' && html`
                    <a href=${link('exchanges', exchange, { vhost })}>Open the exchange</a>`}
                ${hasLinks && queue == null && node != null && hasRole('monitor') && html`
                    <a href=${link('cluster')}>Open the cluster</a>`}
                ${code === 'limit' && advice.includes('raftmq ') && html`
                    <a href=${advice.includes('raftmq vhost') ? link('vhosts', vhost) : link('limits')}>Raise the limit</a>`}
            </li>`)}
    </ul>`;

/**
 * What to do. The advice is folded if the console has a button or a page for it.
 * @param {{text: string, isFolded?: boolean}} props
 */
export const Advice = ({ text, isFolded }) => text && (isFolded && COMMAND.test(text)
    ? html`<details><summary>What to do</summary><p>${withCommands(text)}</p></details>` : html`<p>${withCommands(text)}</p>`);

// A command in an advice ends at a semicolon, a comma or a bracket, unless that is quoted.
const COMMAND = /(raftmq(?: (?:'[^']*'|\\'|[^\s;,(])+)+)/;

/** @param {string} advice */
const withCommands = advice => advice.split(COMMAND).map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));
