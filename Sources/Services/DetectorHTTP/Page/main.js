// Connects the stream with the views. The detector decides all that they say; the page only lets its countdowns run.
import { askForToken, onToken, setRights } from './access.js';
import { Stream } from './api.js';
import { hasClock, now, setClock, time } from './clock.js';
import { $, paragraph, update } from './dom.js';
import * as events from './events.js';
import * as fleet from './fleet.js';
import * as history from './history.js';
import * as node from './node.js';
import * as problems from './problems.js';

const PAUSE_SHOWN_MS = 15_000;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
let subscription = {};
let lastPause, lastBeacon;

function showBanners(sentences, { isOffline }) {
  document.body.classList.toggle('offline', isOffline);
  update($('banners'), ...sentences.map((sentence) => paragraph(sentence)));
}

const stream = new Stream({
  hello(hello) {
    // Once for each version: a cache may keep serving the old page.
    if (hello.version !== document.documentElement.dataset.version && sessionStorage.getItem('reloaded') !== hello.version) {
      sessionStorage.setItem('reloaded', hello.version);
      location.reload();
    }
    setRights(hello);
  },
  snapshot: ({ reason }) => events.restart(reason),
  beacon({ at, warnings }) {
    const isFirst = !hasClock();
    setClock((lastBeacon = at));
    if (isFirst && route().view === 'history') history.open(route().parameters);
    const wasPaused = lastPause && now() - Date.parse(lastPause.at) < PAUSE_SHOWN_MS;
    showBanners(wasPaused ? [lastPause.explanation, ...warnings] : warnings, { isOffline: false });
  },
  message(event) {
    if (event.code === 'detector-paused') lastPause = event;
    events.add(event);
  },
  overview(overview) {
    const [counts, mistakes = ''] = overview.summary.split('; ');
    update($('counts'), counts);
    update($('mistakes'), mistakes);
    problems.show(overview);
    fleet.setTotal(overview.selected);
  },
  names: fleet.setNames,
  cells: fleet.setCells,
  node: node.show,
  broken(error) {
    if (['malformed', 'unknown-node'].includes(error?.code) && subscription.tail) {
      // The address has an invalid filter or name. The rest of the page goes on.
      events.refuse(error.message);
      node.show({ error });
      subscription = { view: 'overview', tail: 0 };
      return connect();
    }
    const age = lastBeacon ? ` This page shows the state of ${time(lastBeacon)}.` : '';
    const reason = error?.status ? `The detector refused: ${error.message}.` : 'No connection to the detector. Trying again.';
    showBanners([reason + age], { isOffline: true });
    if (error?.status === 401 || error?.status === 403) askForToken(reason);
  },
});

function route() {
  const [, name, query] = /^#?([^?]*)(.*)$/s.exec(location.hash);
  return { view: ['node', 'events', 'history'].includes(name) ? name : 'fleet', parameters: Object.fromEntries(new URLSearchParams(query)) };
}

/** A hidden tab receives nothing, and so queues nothing. It also frees one of the six connections that a browser opens to a host. */
function connect() {
  if (document.hidden) stream.close();
  else stream.open(subscription);
}

function navigate() {
  const { view, parameters } = route();
  for (const part of document.querySelectorAll('[data-views]')) part.hidden = !part.dataset.views.split(' ').includes(view);
  for (const link of document.querySelectorAll('nav a')) link.ariaCurrent = link.hash === `#${view}` ? 'page' : null;
  document.title = `${view === 'node' ? parameters.name : view} · Phi`;
  if (view === 'node') node.open(parameters.name ?? '');
  if (view === 'history' && hasClock()) history.open(parameters);
  else history.close();
  subscription = { ...events.open(view === 'events' ? parameters : null), view: view === 'fleet' ? view : 'overview' };
  if (view === 'node') subscription.follow = parameters.name;
  stream.lastID = '';
  connect();
}

function tick() {
  setTimeout(() => requestAnimationFrame(tick), reducedMotion.matches ? 1000 : 100);
  if (!hasClock()) return;
  update($('clock'), time(now(), { date: true }));
  if (!document.body.classList.contains('offline')) problems.tick();
  events.draw();
}

addEventListener('hashchange', () => {
  navigate();
  if (!document.activeElement.checkVisibility()) $('summary').focus();
});
document.addEventListener('visibilitychange', connect);
onToken(connect);
navigate();
tick();
