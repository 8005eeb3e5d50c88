// Durations and sizes as users type them, such as `90 s` or `16 MiB`. The API has milliseconds and bytes.

/** The largest unit comes first. */
const UNITS = {
    duration: { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 },
    size: { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 },
};

/** @typedef {keyof typeof UNITS} Quantity */

/** @param {Field['kind']} kind @returns {kind is Quantity} */
export const hasUnit = kind => kind === 'duration' || kind === 'size';

/**
 * The kind of input for a setting or a limit of the API.
 * @param {string} name @returns {Quantity | 'number'}
 */
export const kindOf = name => (name.endsWith('Ms') ? 'duration' : name.endsWith('Bytes') ? 'size' : 'number');

/**
 * An amount in the largest unit that needs no rounding.
 * @param {Quantity} quantity @param {number} amount
 */
export function withUnit(quantity, amount) {
    const [unit, factor] = Object.entries(UNITS[quantity]).find(([, each]) => amount % each === 0) ?? ['', 1];
    return amount === 0 ? '0' : `${amount / factor} ${unit}`;
}

/**
 * NaN if the text is no whole amount. Only 0 needs no unit: somebody who types 48 may mean hours.
 * @param {Quantity} quantity @param {string} text
 */
export function amountIn(quantity, text) {
    const [, digits, name] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]*)\s*$/i.exec(text) ?? [];
    const [, factor = Number.NaN] =
        Object.entries(UNITS[quantity]).find(([unit]) => unit.toLowerCase() === name?.toLowerCase()) ?? [];
    const amount = Number(digits) === 0 ? 0 : Number((Number(digits) * factor).toFixed(3));
    return Number.isInteger(amount) ? amount : Number.NaN;
}

/** @param {Quantity} quantity */
export const unitRule = quantity => `Write a number and one of the units ${Object.keys(UNITS[quantity]).reverse().join(', ')}.`;
