// Finds the repeated steps in the trace of a message, such as the deliveries and rejects of a retry loop.

const MIN_TIMES = 3;
const MAX_CYCLE_LENGTH = 12;

/** Intervals that differ from their median by at most this share count as equal. */
const TOLERANCE = 0.25;

/**
 * From the event at `start`, a cycle of `length` events happens `times` times. A single event has the length 1, and happens once.
 * @typedef {{start: number, length: number, times: number}} Run
 */

/**
 * The client is no part of a step, because any consumer of a queue may get the next delivery.
 * @param {Api.EventResponse} event
 */
const stepOf = ({ kind, queue, exchange, cause, queues, isLoss }) =>
    JSON.stringify([kind, queue, exchange, cause, queues, isLoss]);

/**
 * Divides events into runs. At each event, the cycle that covers the most events wins.
 * @param {Api.EventResponse[]} events
 */
export function runsOf(events) {
    const steps = events.map(stepOf);

    /** @type {Run[]} */
    const runs = [];
    for (let start = 0; start < steps.length;) {
        let best = { start, length: 1, times: 1 };
        for (let length = 1; length <= MAX_CYCLE_LENGTH; length++) {
            let end = start + length;
            while (end < steps.length && steps[end] === steps[end - length]) {
                end++;
            }

            const times = Math.floor((end - start) / length);
            if (times >= MIN_TIMES && times * length > best.times * best.length) {
                best = { start, length, times };
            }
        }

        runs.push(best);
        start += best.times * best.length;
    }
    return runs;
}

/**
 * The time from one cycle to the next, in milliseconds. It is null if that time varies, for example with a growing retry delay.
 * @param {Api.EventResponse[]} events @param {Run} run
 */
export function intervalOf(events, { start, length, times }) {
    const timeOf = (/** @type {number} */ cycle) => events[start + cycle * length].timeMs;
    const intervals = Array.from({ length: times - 1 }, (_, cycle) => timeOf(cycle + 1) - timeOf(cycle)).sort((a, b) => a - b);
    const median = intervals[Math.floor(intervals.length / 2)];

    // A few other intervals are allowed. For example, the node leaves out the middle of a very long trace.
    const usual = intervals.filter(interval => Math.abs(interval - median) <= TOLERANCE * median);
    return median > 0 && usual.length >= 0.8 * intervals.length ? median : null;
}
