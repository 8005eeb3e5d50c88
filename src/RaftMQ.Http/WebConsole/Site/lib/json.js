// JSON whose numbers keep their type and all their digits. A JavaScript number would round a long, and would turn 1.0 into 1.

/** The fields in which users choose the values. Their numbers are only shown and sent again, never computed with. */
const OF_USERS = ['headers', 'notes', 'definition'];

/**
 * Parses JSON. A number that JavaScript would change becomes an object that JSON.stringify writes as it was.
 * @param {string} text @returns {unknown}
 */
export const parseExactly = text =>
    JSON.parse(text, (_, value, context) =>
        typeof value === 'number' && context?.source && context.source !== `${value}` ? JSON.rawJSON(context.source) : value,
    );

/**
 * Parses a response. Only the values that users have chosen are parsed exactly.
 * @param {string} text
 */
export function parseResponse(text) {
    const parsed = JSON.parse(text);
    if (OF_USERS.some(field => text.includes(`"${field}":`))) {
        graft(parsed, asRecord(parseExactly(text)));
    }

    return parsed;
}

/** @param {unknown} value */
const asRecord = value => /** @type {Record<string, unknown>} */ (value);

/** @param {Record<string, unknown>} parsed @param {Record<string, unknown>} exact */
function graft(parsed, exact) {
    for (const key of parsed && typeof parsed === 'object' ? Object.keys(parsed) : []) {
        if (OF_USERS.includes(key)) {
            parsed[key] = exact[key];
        } else {
            graft(asRecord(parsed[key]), asRecord(exact[key]));
        }
    }
}
