// The bar at the top: the step of a story, a run of the simulator, or a broken invariant.
import { byId, html, list, set } from './dom.js';

export function drawStory(frame) {
    const { story, run, failure } = frame;
    const isGuided = Boolean(story) && !story.isLeft;
    set(byId('story'), { class: failure ? 'card failed' : 'card', 'data-ended': frame.isStopped });
    set(byId('sentence'), { text: sentenceOf(frame) });
    set(byId('finding'), { hidden: !failure, text: failure?.message ?? '' });
    set(byId('remark'), { text: remarkOf(frame) });
    byId('choice').value = story?.name ?? (run ? 'run' : 'free');
    set(byId('run-choice'), { hidden: !run, text: run ? `Simulator, seed ${run.seed}` : '' });
    list(
        byId('claims'),
        isGuided ? story.claims : [],
        claim => `${claim.text} ${claim.holds}`,
        (parent, claim) =>
            html(parent, 'li', { class: claim.holds ? 'holds' : 'fails', text: (claim.holds ? '' : 'Not true: ') + claim.text }),
    );
    const steps = Array.from({ length: story?.steps ?? 0 }, (_, i) => i + 1);
    list(
        byId('steps'),
        steps,
        step => step,
        (parent, step) => html(parent, 'button', { text: step, 'aria-label': `Step ${step}`, 'data-step': step }),
        (button, step) => set(button, { 'aria-current': step === story.step && 'step' }),
    );
    showButton('leave', isGuided, story ? 'next' : 'play');
    showButton('to-end', run && !frame.isStopped, 'back');
    set(byId('next'), {
        hidden: !story,
        class: frame.isStopped || !isGuided ? 'primary' : null,
        text: !isGuided ? 'Resume the story' : story.step < story.steps ? 'Next step' : 'Next story',
    });
}

/** A button that hides passes the focus to another one. The browser would drop it. */
function showButton(id, isShown, successor) {
    if (!isShown && document.activeElement === byId(id)) {
        byId(successor).focus({ preventScroll: true });
    }

    set(byId(id), { hidden: !isShown });
}

function sentenceOf({ story, run, failure, isStopped }) {
    if (failure) {
        return failure.title
            ? `Invariant ${failure.invariant} is broken: “${failure.title}.”`
            : `The run has failed (${failure.invariant}).`;
    }

    if (run) {
        return `Seed ${run.seed} ${isStopped ? 'has ended without a failure' : 'of the simulator, event for event'}.`;
    }

    return !story
        ? 'This is the production code of RaftMQ, running in your browser. Try to break it.'
        : story.isLeft
          ? 'You have taken over. Do what you like, and resume the story at any time.'
          : story.sentence;
}

function remarkOf({ story, run, failure }) {
    if (run) {
        return (
            `${run.events.toLocaleString('en')} events · ${run.clients} clients · trace hash ${run.traceHash} · `
            + `faults: ${run.faults || 'none'}`
        );
    }

    return failure
        ? 'No cluster survives the loss of most of its disks. If you did less, you found a bug: send us the link.'
        : story && !story.isLeft
          ? ''
          : 'Click a node to select it, or a link to cut it. Every invariant is checked as it runs.';
}
