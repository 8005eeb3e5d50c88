// What an operator does with several selected messages. Each message has its own request, and the result counts the outcomes.
import { attempt } from '../lib/api.js';
import { curl } from '../lib/command.js';
import { count, number } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { deleteDelayedMessage, deleteMessage, moveMessage, redriveMessage, sendDelayedMessage } from './single-message.js';
import { TRASH_RULE, withUndo } from './trash.js';

/** @typedef {{id: string, data?: Api.RemovalResponse, error?: ApiError}} Outcome */

/**
 * @param {(name: string, message: ListedMessage) => AnyAction} single
 * @param {{past: string, text?: string, loss?: string}} words
 * @returns {(name: string, messages: ListedMessage[]) => AnyAction}
 */
const forSeveral =
    (single, { past, text, loss }) =>
    (name, messages) => {
        const actions = messages.map(message => single(name, message));
        const { verb, request, isAllowed } = actions[0];
        const fields = actions.map(action => /** @type {Field[]} */ (action.fields ?? []));
        return {
            title: `${verb}: ${count(messages.length, 'selected message')}`,
            verb,
            isAllowed,
            text,
            loss,

            // A field is prefilled only if the value is right for all messages. Dead letters may come from several queues.
            fields: fields[0].map((field, index) =>
                fields.every(ofOne => ofOne[index].value === field.value) ? field : { ...field, value: undefined },
            ),
            takesKey: true,
            request,
            command: values => actions.map(action => required(action.command)(values)).join('\n'),
            curl: values => actions.map(action => curl(required(action.request)(values))).join('\n'),

            // One after the other, so that moved messages keep their order.
            // After an outage, each further request would wait, too.
            async send({ key }, values) {
                // A request names the virtual host that is shown, and the operator may choose another one meanwhile.
                const requests = actions.map(action => required(action.request)(values));
                /** @type {Outcome[]} */
                const outcomes = [];
                for (const [index, each] of requests.entries()) {
                    const { data, error } = await attempt({ ...each, key: `${key}-${index}` });
                    outcomes.push({ id: messages[index].id, data, error });
                    if (error?.isOutage) {
                        break;
                    }
                }

                return outcomes;
            },
            done: outcomes => resultOf(past, outcomes, messages.length),
        };
    };

/** @param {string} past @param {Outcome[]} outcomes @param {number} total */
function resultOf(past, outcomes, total) {
    const done = outcomes.filter(({ error }) => !error).length;
    if (done === total) {
        return withUndo(
            `${past} ${count(total, 'message')}.`,
            outcomes.flatMap(({ data }) => data ?? []),
        );
    }

    const byCause = Map.groupBy(
        outcomes.flatMap(({ id, error }) => (error ? [{ id, error }] : [])),
        ({ error }) => causeOf(error),
    );
    return {
        title: `${past} ${number(done)} of ${count(total, 'message')}`,
        text: html`
            ${[...byCause].map(
                ([cause, some]) => html`
                <div class="note warning">
                    <p><strong>${count(some.length, 'message')}:</strong> ${cause}</p>
                    <p class="hint">${some.map(({ id }) => id).join(', ')}</p>
                </div>`,
            )}
            ${
                outcomes.length < total
                && html`
                <p class="note warning"><strong>${count(total - outcomes.length, 'message')}:</strong> Not tried.</p>`
            }`,
    };
}

/** @param {ApiError} error */
function causeOf({ code, message, detail, isOutcomeUnknown }) {
    if (code === 'no-such-message') {
        return 'Already gone. For example, a consumer has acked the message, or it has expired.';
    }

    return `${message}. ${isOutcomeUnknown ? 'The change may have been made.' : detail}`;
}

export const deleteSeveral = forSeveral(deleteMessage, {
    past: 'Deleted',
    loss: `The messages will be removed. They do not become dead letters. ${TRASH_RULE}`,
});

export const moveSeveral = forSeveral(moveMessage, {
    past: 'Moved',
    text:
        'The messages go to the end of the target queue, in the order of the list. '
        + 'Their failure count, delay, time to live and dead-letter history are cleared.',
});

export const redriveSeveral = forSeveral(redriveMessage, {
    past: 'Redrove',
    text: 'The messages become ready now. Parked messages start again with 0 failures.',
});

export const deleteSeveralDelayed = forSeveral(deleteDelayedMessage, {
    past: 'Deleted',
    loss: 'The messages will be removed. No queue gets them from this exchange.',
});

export const sendSeveralDelayed = forSeveral(sendDelayedMessage, {
    past: 'Ended the delay of',
    text: 'The delays end now, and the exchange routes the messages with its current bindings.',
});
