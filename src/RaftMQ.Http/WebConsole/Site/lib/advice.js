// The node's general advice for these errors names a route or a field of the API. In the console, these texts replace it.
const ON_CLUSTER_PAGE = 'The Cluster page shows the members and their state.';

/** @type {Partial<Record<Api.ProblemResponse['code'], string>>} */
const ADVICE = {
    'settings-differ': 'Open the queue, and press Change settings.',
    'no-such-queue': 'Check the name, or create the queue on the Queues page.',
    'queue-not-empty': 'Messages have arrived since the preview. Open the dialog again to see them.',
    'single-active-consumer': 'Only a subscribed consumer can receive from this queue.',
    'is-stream': 'Browse the stream instead.',
    'no-such-offset': 'The page of the stream lists its readers.',
    'no-such-trash-entry': 'It may be restored already, or its time is over.',
    'queue-full': 'Consume messages, or raise the limit in the settings of the queue.',
    'message-too-large': 'Send a smaller message, or raise the limit in the settings of the queue or on the Limits page.',
    'no-such-exchange': 'Check the name, or create the exchange on the Exchanges page.',
    'no-route': 'Check the routing key and the bindings of the exchange.',
    'no-such-binding': 'Somebody may have removed it already.',
    'no-such-policy': 'Somebody may have deleted it already.',
    'no-such-vhost': 'Check the name, or create it on the page Virtual hosts.',
    'vhost-not-empty': 'Open the dialog again to see what it has now.',
    'vhost-protected': 'If you are sure, first run this in a terminal: raftmq vhost create NAME --protected false',
    'bad-receipt': 'Receive the message again.',
    'stale-receipt': 'Your minute was over, so the message has returned to its queue.',
    'not-a-member': 'Open the console of another node.',
    'bad-limit': '',
    'change-refused': ON_CLUSTER_PAGE,
    'change-in-progress': 'Try again when the other change has finished.',
    'too-few-voters': ON_CLUSTER_PAGE,
    'target-not-ready': ON_CLUSTER_PAGE,
};

/**
 * What has happened, and what to do in the console.
 * @param {Partial<Api.ProblemResponse>} problem
 */
export function detailOf({ code, generalAdvice, summary, title = '', detail }) {
    const advice = generalAdvice && code ? ADVICE[code] : undefined;
    if (advice == null || !summary) {
        return detail;
    }

    // The title is shown before the detail.
    const what = summary.toLowerCase().startsWith(title.toLowerCase()) ? summary.slice(title.length + ': '.length) : summary;
    return `${what && `${what[0].toUpperCase()}${what.slice(1)}. `}${advice}`;
}
