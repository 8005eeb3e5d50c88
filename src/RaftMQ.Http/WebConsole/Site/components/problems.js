import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';
import { Badge } from './parts.js';

/**
 * What is wrong and what to do, in the words of the node.
 * @param {{problems: Api.OverviewProblem[], hasLinks?: boolean}} props
 */
export const Problems = ({ problems, hasLinks }) => html`
    <ul class="problems">
        ${problems.map(
            ({ severity, code, text, advice, commands, limitOf, vhost, queue, exchange, node }) => html`
            <li class=${severity === 'notice' ? '' : severity}>
                <${Badge} tone=${severity === 'notice' ? 'accent' : severity}>${severity}<//>
                <div>
                    <strong>${text}</strong>
                    <${Advice} text=${advice} commands=${commands} />
                </div>
                ${
                    hasLinks
                    && queue != null
                    && html`
                    <a href=${link('queues', queue, { vhost, state: code === 'parked' && code })}>Open the queue</a>`
                }
                ${
                    hasLinks
                    && exchange != null
                    && code !== 'exchange-deleted'
                    && html`
                    <a href=${link('exchanges', exchange, { vhost })}>Open the exchange</a>`
                }
                ${
                    hasLinks
                    && queue == null
                    && node != null
                    && hasRole('monitor')
                    && html`
                    <a href=${link('cluster')}>Open the cluster</a>`
                }
                ${
                    limitOf
                    && html`
                    <a href=${limitOf === 'vhost' ? link('vhosts', vhost) : link('limits')}>Raise the limit</a>`
                }
            </li>`,
        )}
    </ul>`;

/**
 * What to do. An advice with commands is folded, because the console has a button or a page for each.
 * @param {{text: string, commands?: string[]}} props
 */
export const Advice = ({ text, commands }) =>
    text
    && (commands
        ? html`<details><summary>What to do</summary><p>${withCommands(text, commands)}</p></details>`
        : html`<p>${text}</p>`);

/**
 * Shows the commands as code. They are in the order of the text.
 * @param {string} text @param {string[]} commands
 * @returns {unknown[]}
 */
function withCommands(text, [command, ...later]) {
    const start = command ? text.indexOf(command) : -1;
    return start < 0
        ? [text]
        : [text.slice(0, start), html`<code>${command}</code>`, ...withCommands(text.slice(start + command.length), later)];
}
