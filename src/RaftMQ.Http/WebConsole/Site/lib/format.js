// Numbers and times as people read them. An unknown value is a dash.
const UNKNOWN = '–';
const whole = new Intl.NumberFormat('en-US');
const oneDecimal = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 });

/** @param {Maybe<number>} value */
export const number = value => (value == null ? UNKNOWN : whole.format(value));
/** `1,366` or `13.7K`. @param {number} value */
export const short = value => (value < 10_000 ? whole : compact).format(value);
/** @param {Maybe<number>} value */
export const rate = value => (value == null ? UNKNOWN : oneDecimal.format(value < 100 ? value : Math.round(value)));
/** @param {Maybe<number>} value @param {string} noun */
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
/** @param {Maybe<number>} value */
export const bytes = value => scaled(value, [['B', 1024], ['KiB', 1024], ['MiB', 1024], ['GiB', 1024], ['TiB', 1024], ['PiB']]);
/** @param {Maybe<number>} ms */
export const duration = ms => scaled(ms, [['ms', 1000], ['s', 60], ['min', 60], ['h', 24], ['d']]);

/** The expiry that the API reports for an MQTT session without one. */
export const OPEN_ENDED_MS = 315_359_999_999;

/**
 * When an MQTT session ends.
 * @param {number} expiryMs
 */
export function sessionEnd(expiryMs) {
    if (expiryMs === OPEN_ENDED_MS) {
        return 'only if the broker needs its room';
    }

    return expiryMs ? `${duration(expiryMs)} after disconnect` : 'with the connection';
}

/**
 * `14:05:09`, in the time zone of the browser.
 * @param {number} ms
 */
export const clock = ms => new Date(ms).toTimeString().slice(0, 8);

/**
 * `2026-12-24 14:05:09`, in the time zone of the browser.
 * @param {number} ms
 */
export function time(ms) {
    const date = new Date(ms);
    const [month, day] = [date.getMonth() + 1, date.getDate()].map(part => String(part).padStart(2, '0'));
    return `${date.getFullYear()}-${month}-${day} ${clock(ms)}`;
}

/**
 * Only the clock for a time of today, otherwise also the date.
 * @param {number} ms
 */
export const moment = ms => (new Date(ms).toDateString() === new Date().toDateString() ? clock(ms) : time(ms));

/**
 * A name with a space at one end gets quotes. Otherwise it would look like another name.
 * @param {string} name
 */
export const visible = name => (name === name.trim() ? name : `"${name}"`);

const MAX_INDENT = 12;

/**
 * Indents JSON, and returns other text as it is. JSON.stringify would round long numbers, and hide repeated keys.
 * @param {string} text
 */
export function indentJson(text) {
    try {
        JSON.parse(text);
    } catch {
        return text;
    }

    let depth = 0;
    const line = (/** @type {number} */ change) => {
        depth += change;
        return `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
    };
    return text.replace(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g, token => {
        switch (token) {
            case '{':
            case '[':
                return token + line(1);
            case '}':
            case ']':
                return line(-1) + token;
            case ',':
                return token + line(0);
            case ':':
                return ': ';
            default:
                return token.trim();
        }
    });
}

/** @param {Maybe<number>} value @param {[unit: string, perNext?: number][]} units @returns {string} */
function scaled(value, units) {
    if (value == null) {
        return UNKNOWN;
    }

    const [[unit, perNext], ...larger] = units;
    return perNext && value >= perNext ? scaled(value / perNext, larger) : `${oneDecimal.format(value)} ${unit}`;
}
