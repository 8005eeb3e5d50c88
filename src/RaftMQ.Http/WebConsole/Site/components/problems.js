import { duration, moment } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';
import { Badge } from './parts.js';

/** @param {string} code */
export const isOfClient = code => code === 'failing-client' || code === 'connection-leak';

/**
 * What is wrong and what to do, in the words of the node.
 * @param {{problems: Api.OverviewProblem[], hasLinks?: boolean}} props
 */
export const Problems = ({ problems, hasLinks }) => html`
    <ul class="problems">
        ${problems.map(
            ({ severity, code, title, text, cause, advice, commands, limitOf, vhost, queue, exchange, node, ...more }) => html`
            <li class=${severity === 'notice' ? '' : severity}>
                <${Badge} tone=${severity === 'notice' ? 'accent' : severity}>${severity}<//>
                <div>
                    <strong>${title}</strong> <${Since} ...${more} />
                    <p class="cause"><${Cause} text=${text} cause=${cause} /></p>
                    <${Advice} text=${advice} commands=${commands} />
                </div>
                ${more.message && html`<a href=${link('trace', more.message, { vhost: vhost ?? '/' })}>Trace the message</a>`}
                ${more.trash && html`<a href=${link('trash', `${more.trash}`, { vhost })}>Open the trash</a>`}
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
                    && isOfClient(code)
                    && hasRole('monitor')
                    && html`
                    <a href=${link('connections', '', { errors: code === 'failing-client' && 'all' })}>Open the connections</a>`
                }
                ${
                    hasLinks
                    && queue == null
                    && node != null
                    && !isOfClient(code)
                    && hasRole('monitor')
                    && html`
                    <a href=${link('cluster')}>Open the cluster</a>`
                }
                ${
                    limitOf
                    && html`
                    <a href=${limitOf === 'vhost' ? link('vhosts', vhost ?? '') : link('limits')}>Raise the limit</a>`
                }
            </li>`,
        )}
    </ul>`;

/** @param {Pick<Api.OverviewProblem, 'sinceMs' | 'mayBeOlder'>} props */
function Since({ sinceMs, mayBeOlder }) {
    if (sinceMs == null) {
        return null;
    }

    const age = duration(roughly(Math.max(1_000, Date.now() - sinceMs)));
    return html`<span class="hint since">${mayBeOlder ? 'at least since' : 'since'} ${moment(sinceMs)} (${age})</span>`;
}

/**
 * Rounds down to whole seconds, or to whole minutes after the first minute.
 * @param {number} ms
 */
const roughly = ms => ms - (ms % (ms < 60_000 ? 1_000 : 60_000));

/**
 * The text of a problem is the name of its subject and then its cause. The name stands out.
 * @param {{text: string, cause?: string}} props
 */
const Cause = ({ text, cause = text }) =>
    text.endsWith(cause) ? html`<span class="subject">${text.slice(0, text.length - cause.length)}</span>${cause}` : text;

/**
 * What to do. An advice with commands is folded, because the console has a button or a page for each.
 * @param {{text: Maybe<string>, commands: Maybe<string[]>}} props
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
