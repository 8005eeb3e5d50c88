// Numbers and times as people read them. An unknown value is a dash.
const UNKNOWN = '–';
const whole = new Intl.NumberFormat('en-US');
const oneDecimal = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 4 });

export const number = value => (value == null ? UNKNOWN : whole.format(value));
export const short = value => compact.format(value);
export const rate = value => (value == null ? UNKNOWN : oneDecimal.format(value < 100 ? value : Math.round(value)));
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
export const bytes = value => scaled(value, [['B', 1024], ['KiB', 1024], ['MiB', 1024], ['GiB', 1024], ['TiB', 1024], ['PiB']]);
export const duration = ms => scaled(ms, [['ms', 1000], ['s', 60], ['min', 60], ['h', 24], ['d']]);

/** `14:05:09`, in the time zone of the browser. */
export const clock = ms => new Date(ms).toTimeString().slice(0, 8);

/** `2026-12-24 14:05:09`, in the time zone of the browser. */
export function time(ms) {
    const date = new Date(ms);
    const [month, day] = [date.getMonth() + 1, date.getDate()].map(part => String(part).padStart(2, '0'));
    return `${date.getFullYear()}-${month}-${day} ${clock(ms)}`;
}

const MAX_INDENT = 12;

/** Indents JSON, and returns other text as it is. JSON.stringify would round long numbers, and hide repeated keys. */
export function indentJson(text) {
    try {
        JSON.parse(text);
    } catch {
        return text;
    }

    let depth = 0;
    const line = change => {
        depth += change;
        return `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
    };
    return text.replace(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g, token => (
        token === '{' || token === '[' ? token + line(1) : token === '}' || token === ']' ? line(-1) + token
            : token === ',' ? token + line(0) : token === ':' ? ': ' : token.trim()));
}

function scaled(value, units) {
    if (value == null) {
        return UNKNOWN;
    }

    const [[unit, perNext], ...larger] = units;
    return value >= perNext ? scaled(value / perNext, larger) : `${oneDecimal.format(value)} ${unit}`;
}
