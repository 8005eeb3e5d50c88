// Where nodes and clients stand in the picture.
import { narrow } from './dom.js';

const layouts = {
    wide: { width: 720, height: 500, x: 360, y: 256, across: 212, down: 188, P: [58, 48], A: [662, 48], B: [662, 142] },
    narrow: { width: 380, height: 510, x: 190, y: 298, across: 142, down: 156, P: [50, 32], A: [242, 32], B: [333, 32] },
};

/** Returns the size of the picture, and for each node id or client its x, y and radius. */
export function layOut(frame) {
    const layout = narrow.matches ? layouts.narrow : layouts.wide;
    const count = frame.nodes.length;
    const scale = count <= (narrow.matches ? 5 : 7) ? 1 : count <= 7 ? 0.86 : 0.72;

    // With an odd number no node is at the bottom, so the circle can move down.
    const lowest = Math.max(...frame.nodes.map((_, i) => -Math.cos((2 * Math.PI * i) / count)));
    const middle = layout.y + ((1 - lowest) * layout.down) / 2 - 8;
    const places = new Map(
        frame.nodes.map((node, i) => [
            String(node.id),
            {
                x: layout.x + layout.across * Math.sin((2 * Math.PI * i) / count),
                y: middle - layout.down * Math.cos((2 * Math.PI * i) / count),
                radius: 42 * scale,
            },
        ]),
    );
    for (const client of ['P', 'A', 'B']) {
        places.set(client, { x: layout[client][0], y: layout[client][1], radius: 40 });
    }

    return { width: layout.width, height: layout.height, scale, places };
}

/** A point between the edges of two places, moved to the right of the direction of travel. */
export function between(from, to, share, aside = 0) {
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
    const along = from.radius + share * (length - from.radius - to.radius);
    const angle = (Math.atan2(dy, dx) * 180) / Math.PI;
    return { x: from.x + dx * along - dy * aside, y: from.y + dy * along + dx * aside, angle };
}

export const translate = ({ x, y }) => `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
