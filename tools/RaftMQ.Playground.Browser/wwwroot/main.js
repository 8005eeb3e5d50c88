// Connects the buttons, the keyboard and the address bar with the engine.
import { linkAction } from './controls.js';
import { byId, html, narrow, reducedMotion, seconds, set } from './dom.js';
import { Engine } from './engine.js';
import { Player } from './player.js';

const firstAddress = 'story=election';
const addressDelayMs = 400;
let stories = [];
// biome-ignore lint/correctness/noUnusedVariables: the operator ||= reads the variable.
let addressTimer = 0;

const engine = new Engine({
    onStories(all) {
        stories = all;
        for (const [i, { name, title }] of all.entries()) {
            html(byId('stories'), 'option', { value: name, text: `${i + 1}. ${title}` });
        }
    },
    onProgress: now => set(byId('progress'), { hidden: false, text: `Replaying the seed: ${seconds(now)}` }),
    onAnswer() {
        if (!engine.isBusy && document.body.hasAttribute('aria-busy')) {
            endWait();
            player.redraw();
        }

        addressTimer ||= setTimeout(writeAddress, addressDelayMs);
        player.wake();
    },
    onError(text) {
        endWait();
        player.isPlaying = false;
        set(byId('error'), { hidden: false, text: `${text}.` });
    },
});
const player = new Player(engine);

function send(command, argument, isPlaying = player.isPlaying) {
    player.isPlaying = isPlaying;
    set(document.body, { 'aria-busy': 'true' });
    set(byId('error'), { hidden: true });
    engine.send(command, argument, !isPlaying);
}

function endWait() {
    set(document.body, { 'aria-busy': null });
    set(byId('progress'), { hidden: true });
}

// A position is opened for looking at it. Nothing moves by itself if the visitor prefers that.
const open = address => send('Open', address, !/(^|&)at=/.test(address) && !reducedMotion.matches);
const openLocation = () => open(location.hash.slice(1).replaceAll('%2C', ',') || firstAddress);

function writeAddress() {
    addressTimer = 0;
    if (engine.frame && !document.body.hasAttribute('aria-busy') && byId('error').hidden) {
        history.replaceState(null, '', `#${engine.frame.address}&at=${engine.now}`);
    }
}

function next() {
    const { name, step, steps, isLeft } = engine.frame.story;
    const following = stories[stories.findIndex(story => story.name === name) + 1];
    if (isLeft || step < steps) {
        send('GoToStep', isLeft ? step : step + 1, true);
    } else {
        open(following ? `story=${following.name}` : 'nodes=5');
    }
}

function playOrStop() {
    if (engine.frame.isStopped && engine.frame.story && !engine.frame.failure) {
        next();
    } else {
        send('Play', 0, !player.isPlaying);
    }
}

function select(node) {
    player.selected = Number(node);
    player.redraw();
}

async function share() {
    writeAddress();
    const isCopied = await navigator.clipboard?.writeText(location.href).then(
        () => true,
        () => false,
    );
    set(byId('share'), { text: isCopied ? 'Copied' : 'See the address bar' });
    setTimeout(() => set(byId('share'), { text: 'Copy link' }), 2000);
}

function switchTheme() {
    const style = document.documentElement.style;
    const isDark = style.colorScheme ? style.colorScheme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
    style.colorScheme = isDark ? 'light' : 'dark';
}

const clicks = {
    play: playOrStop,
    back: () => send('StepBack', undefined, false),
    forward: () => send('StepForward', undefined, false),
    leave: () => send('Do', 'leave', true),
    'to-end': () => open(`${engine.frame.address}&at=end`),
    'new-cluster': () => open(`seed=${1 + Math.floor(Math.random() * 9999)}&nodes=${byId('size').value}`),
    theme: switchTheme,
    next,
    share,
};

const changes = {
    choice: name => open(name === 'free' ? 'nodes=5' : `story=${name}`),
    timeline: at => send('Seek', Number(at), false),
    link: () => send('Do', linkAction(player.selected)),
    node: select,
    peer: () => player.redraw(),
};

function activate(element) {
    const { action, node, step } = element?.dataset ?? {};
    if (!element || !engine.frame || element.getAttribute('aria-disabled') === 'true') {
        return;
    }

    if (action && engine.frame.clients) {
        send('Do', action);
    } else if (node) {
        select(node);
    } else if (step) {
        send('GoToStep', Number(step), true);
    } else {
        clicks[element.id]?.();
    }
}

addEventListener('click', ({ target }) => activate(target.closest('button, [data-action], [data-node]')));
addEventListener('change', ({ target }) => changes[target.id]?.(target.value));
addEventListener('hashchange', openLocation);
addEventListener('keydown', event => {
    const { target, key } = event;
    const isTaken = target.matches(key === ' ' ? 'button, input, select, summary, pre' : 'input, select, pre');
    const element =
        target.dataset.node && (key === ' ' || key === 'Enter')
            ? target
            : isTaken
              ? null
              : byId({ ' ': 'play', ArrowLeft: 'back', ArrowRight: 'forward' }[key]);
    if (event.repeat && (element || key === 'Enter') && document.body.hasAttribute('aria-busy')) {
        // A key that is held repeats faster than the worker replays.
        event.preventDefault();
    } else if (element && !event.altKey && !event.ctrlKey && !event.metaKey) {
        event.preventDefault();
        activate(element);
    }
});
byId('speed').addEventListener('input', () => player.redraw());
byId('details').addEventListener('toggle', () => engine.frame && send('Play', 0, false));
narrow.addEventListener('change', () => player.redraw());
openLocation();
