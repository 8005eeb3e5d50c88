// Lines over time, drawn by uPlot. The legend has the current values as text.
import { clock, short } from '../lib/format.js';
import { html, useEffect, useRef, useState } from '../lib/preact.js';

const HEIGHT = 150;
const SHORTEST_SECONDS = 30;
const PIXELS_PER_TIME = 120;

// Rates are often equal. Dashes keep all lines visible, and do not depend on seeing colours.
const DASHES = [[], [6, 4], [2, 3], [10, 3, 2, 3], [2, 6], [14, 4]];

/**
 * `valuesOf` returns the values of a point, by the ids of the series.
 * @template {Record<string, number>} Values
 * @param {{label: string, points: ChartPoint[], series: readonly {id: keyof NoInfer<Values>, title: string, hint?: string}[],
 *     valuesOf: (point: Partial<ChartPoint>) => Values, format: (value: number) => string, isWhole?: boolean}} props
 */
export function Chart({ label, points, series, valuesOf, format, isWhole }) {
    const element = useRef(/** @type {HTMLElement} */ (null));
    const plot = useRef(/** @type {uPlot} */ (null));
    const [pointed, setPointed] = useState(/** @type {number} */ (null));
    useEffect(() => {
        plot.current = new uPlot(optionsOf(element.current, series, isWhole, setPointed), null, element.current);
        const observer = new ResizeObserver(([{ contentRect }]) =>
            plot.current.setSize({ width: contentRect.width, height: HEIGHT }),
        );
        observer.observe(element.current);

        // The style sheet gives the colour a transition, so that a new theme causes this event.
        element.current.ontransitionend = () => plot.current.redraw();
        return () => {
            observer.disconnect();
            plot.current.destroy();
        };
    }, []);
    useEffect(
        () =>
            plot.current.setData([
                points.map(point => point.timeMs / 1000),
                ...series.map(({ id }) => points.map(point => valuesOf(point)?.[id] ?? null)),
            ]),
        [points],
    );

    const shown = points[pointed] ?? points.at(-1) ?? {};
    return html`
        <dl class="legend">
            ${series.map(
                ({ id, title, hint }, index) => html`
                <div title=${hint}>
                    <dt><span class="swatch" data-series=${index}></span>${title}</dt>
                    <dd>${format(valuesOf(shown)?.[id])}</dd>
                </div>`,
            )}
        </dl>
        <div class="chart" ref=${element} role="img" aria-label=${label}></div>`;
}

/**
 * @param {HTMLElement} element
 * @param {readonly unknown[]} series
 * @param {boolean} isWhole
 * @param {(index: number) => void} onPoint
 * @returns {uPlot.Options}
 */
function optionsOf(element, series, isWhole, onPoint) {
    // The colours come from the style sheet, so they follow the theme.
    const text = () => getComputedStyle(element).color;
    const grid = () => getComputedStyle(element).borderTopColor;
    const swatch = (/** @type {number} */ index) => () =>
        getComputedStyle(element.parentElement.querySelector(`[data-series="${index}"]`)).color;
    const axis = { stroke: text, font: '11px system-ui, sans-serif', ticks: { show: false } };
    const wholeSteps = Array.from({ length: 48 }, (_, step) => [1, 2, 5][step % 3] * 10 ** Math.floor(step / 3));
    return {
        width: element.clientWidth,
        height: HEIGHT,
        padding: [8, 28, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false }, points: { show: false } },
        hooks: { setCursor: [plot => onPoint(plot.cursor.idx)] },
        scales: {
            x: { range: plot => rangeOf(plot.data[0]) },
            y: { range: (_plot, _least, most) => [0, Math.max(4, 1.15 * most)] },
        },
        axes: [
            {
                ...axis,
                size: 26,
                grid: { show: false },
                values: (_, times) => times.map(time => clock(1000 * time)),
                splits: (plot, _axis, first, last) => timesBetween(first, last, plot.bbox.width / devicePixelRatio),
            },
            {
                ...axis,
                size: 46,
                grid: { stroke: grid, width: 1 },
                values: (_, values) => values.map(short),
                ...(isWhole && { incrs: wholeSteps }),
            },
        ],
        series: [
            {},
            ...series.map((_, index) => ({
                stroke: swatch(index),
                width: 2,
                dash: DASHES[index].map(length => length * devicePixelRatio),
                points: { show: false },
            })),
        ],
    };
}

/**
 * The times that get a label, including both ends. A narrow chart may contain only one of uPlot's round times.
 * @param {number} first @param {number} last @param {number} pixels
 */
function timesBetween(first, last, pixels) {
    const gaps = Math.max(1, Math.floor(pixels / PIXELS_PER_TIME));
    return Array.from({ length: gaps + 1 }, (_, index) => first + ((last - first) * index) / gaps);
}

/** @param {uPlot.AlignedData[0]} times @returns {[number, number]} */
const rangeOf = times => (times?.length ? [Math.min(times[0], times.at(-1) - SHORTEST_SECONDS), times.at(-1)] : [null, null]);

/**
 * A small chart without axes, for a row of a table. It begins at 0.
 * @param {{label: string, values: number[]}} props
 */
export function Sparkline({ label, values }) {
    const most = Math.max(1, ...values);
    const points = values.map((value, index) => `${(80 * index) / (values.length - 1)},${19 - (18 * value) / most}`);
    return (
        values.length > 1
        && html`
        <svg class="sparkline" viewBox="0 0 80 20" role="img" aria-label="${label}: from ${values[0]} to ${values.at(-1)}">
            <polyline points=${points.join(' ')} />
        </svg>`
    );
}
