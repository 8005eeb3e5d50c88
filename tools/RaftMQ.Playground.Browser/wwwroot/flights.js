// Messages on their way. One that is too fast for the eye is not drawn; its link lights up instead.
import { byId, list, reducedMotion, set, svg } from './dom.js';
import { between, translate } from './layout.js';

const shortestFlightMs = 100;
const glowMs = 1000;

/** "speed" is the simulated time per real time; 0 while the page stands still. */
export function drawFlights(frame, { places }, now, speed) {
    const time = performance.now();
    const links = byId('links').keyed;
    const shown = frame.flights.filter(flight => {
        const isTooFast = flight.arrivesAt - flight.sentAt < shortestFlightMs * 1000 * speed;
        const link = links.get(`${flight.from}-${flight.to}`) ?? links.get(`${flight.to}-${flight.from}`);
        if (isTooFast && link && !flight.isLost) {
            link.glowsUntil = time + glowMs;
        }

        return !isTooFast && flight.arrivesAt > now && places.has(flight.from) && places.has(flight.to);
    });
    for (const link of links.values()) {
        set(link, { 'data-busy': speed > 0 && link.glowsUntil > time });
    }

    list(
        byId('flights'),
        shown,
        flight => `${flight.id} ${flight.label}`,
        createFlight,
        (group, flight) => {
            const share = reducedMotion.matches ? 0.3 : (now - flight.sentAt) / (flight.arrivesAt - flight.sentAt);
            const isCut =
                flight.isLost
                || frame.links.some(
                    link => link.state === 'cut' && String(link.from) === flight.from && String(link.to) === flight.to,
                );
            const place = between(places.get(flight.from), places.get(flight.to), isCut ? Math.min(share, 0.42) : share, 9);
            set(group, { transform: translate(place), opacity: isCut ? Math.min(0.6, 2 * (0.8 - share)).toFixed(2) : 1 });
            set(group.firstChild, { transform: `rotate(${place.angle.toFixed()})` });
        },
    );
}

function createFlight(parent, { kind, label }) {
    const group = svg(parent, 'g', { class: `flight ${kind}` });
    if (label) {
        const width = 14 + 6.6 * label.length;
        svg(group, 'g');
        svg(group, 'rect', { x: -width / 2, y: -10, width, height: 20, rx: 10 });
        svg(group, 'text', { y: 4, text: label });
    } else {
        svg(group, 'path', { d: kind === 'heartbeat' ? 'M7 0 L-5 5.5 L-2 0 L-5 -5.5 z' : 'M5 0 L-4 4 L-4 -4 z' });
    }

    return group;
}
