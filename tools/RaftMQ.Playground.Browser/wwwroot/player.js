// Time: plays the cluster at the chosen speed, and draws each frame.
import { drawControls } from './controls.js';
import { byId, seconds, set } from './dom.js';
import { drawFlights } from './flights.js';
import { layOut } from './layout.js';
import { drawPanels } from './panels.js';
import { drawStage, drawTimers } from './stage.js';
import { drawStory } from './story.js';

const speeds = [1 / 10000, 1 / 3000, 1 / 1000, 1 / 400, 1 / 200, 1 / 100, 1 / 50, 1 / 25, 1 / 10, 1 / 4, 1, 3, 10];
const fastForward = 5;

// Above this speed, everything but timers and messages is drawn at most three times a second.
const calmSpeed = 1 / 9;
const calmIntervalMs = 340;
const longestFrameMs = 100;

export class Player {
    isPlaying = false;
    selected = 1;

    #engine;
    #drawn = null;
    #drawnAt = 0;
    #layout = null;
    #playedAt = 0;
    #isRequested = false;

    constructor(engine) {
        this.#engine = engine;
    }

    get #speed() {
        const chosen = speeds[byId('speed').value];
        return this.#engine.frame.story?.isFast ? chosen * fastForward : chosen;
    }

    /** Draws everything in the next frame. */
    redraw() {
        this.#drawn = null;
        this.wake();
    }

    wake() {
        if (!this.#isRequested && this.#engine.frame) {
            this.#isRequested = true;
            requestAnimationFrame(time => this.#onFrame(time));
        }
    }

    #onFrame(time) {
        this.#isRequested = false;
        const { frame, now, isBusy } = this.#engine;
        const speed = this.isPlaying && !frame.isStopped ? this.#speed : 0;
        if (speed > 0 && !isBusy) {
            this.#engine.send('Play', Math.max(1, Math.min(time - this.#playedAt, longestFrameMs) * 1000 * speed), false);
            this.#playedAt = time;
        }

        const isCalm = speed > calmSpeed;
        if (!this.#drawn || (frame !== this.#drawn && (!isCalm || time - this.#drawnAt >= calmIntervalMs))) {
            [this.#drawn, this.#drawnAt] = [frame, time];
            this.#drawState(frame, isCalm);
        }

        drawTimers(frame, now, isCalm);
        drawFlights(frame, this.#layout, now, speed);
        this.#drawTime(frame, now, speed);
    }

    #drawState(frame, isCalm) {
        this.selected = frame.nodes.some(node => node.id === this.selected) ? this.selected : frame.nodes[0].id;
        this.#layout = layOut(frame);
        set(document.body, { class: isCalm ? 'calm' : null });
        drawStage(frame, this.#layout, this.selected);
        drawPanels(frame);
        drawStory(frame);
        drawControls(frame, this.selected);
    }

    #drawTime(frame, now, speed) {
        const chosen = speeds[byId('speed').value];
        const text = chosen < 1 ? `${Math.round(1 / chosen)}× slower` : chosen > 1 ? `${chosen}× faster` : 'real time';
        set(byId('speed'), { 'aria-valuetext': text });
        set(byId('speed-text'), { text });
        set(byId('fast'), { hidden: !(speed > 0 && frame.story?.isFast) });
        set(byId('play'), { class: speed > 0 ? 'primary playing' : 'primary', 'aria-label': speed > 0 ? 'Stop time' : 'Play' });
        set(byId('clock'), { text: seconds(now) });
        const timeline = byId('timeline');
        if (!timeline.matches(':active') && !document.body.hasAttribute('aria-busy')) {
            set(timeline, { min: frame.start, max: Math.max(frame.furthest, now), 'aria-valuetext': seconds(now) }).value = now;
        }
    }
}
