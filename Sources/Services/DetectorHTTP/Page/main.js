// Connects the stream with the views. The detector decides all that they say; the page only lets its countdowns run.
import { askForToken, onToken, setRights } from './access.js';
import { Stream, get, savedToken } from './api.js';
import { Refresher } from './bars.js';
import { duration, hasClock, now, setClock, time } from './clock.js';
import { $, counted, keepHeight, paragraph, update } from './dom.js';
import * as events from './events.js';
import * as headline from './headline.js';
import * as history from './history.js';
import * as incidents from './incidents.js';
import * as linked from './linked.js';
import * as node from './node.js';
import * as outages from './outages.js';
import * as problems from './problems.js';
import * as receivers from './receivers.js';
import * as roster from './roster.js';

const PAUSE_SHOWN_MS = 15_000;
const GLANCE_MS = 5000;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
const pastIncidents = new Refresher(() => incidents.openHistory().then(() => 60_000));
const linkedIncident = new Refresher(() => linked.open(route().parameters).then(() => 15_000));
let subscription = {};
let lastPause, lastBeacon;

function showBanners(sentences, { isOffline }) {
  document.body.classList.toggle('offline', isOffline);
  update($('banners'), ...sentences.map((sentence) => paragraph(sentence)));
}

function explain(error) {
  if (!error?.status) return 'No connection to the detector. Trying again.';
  // The detector's own sentence is for programs, which send a header.
  if (error.status === 401 && error.code && !savedToken()) return 'This detector shows its nodes only to people who have a token.';
  return `The detector refused: ${error.message}.`;
}

const stream = new Stream({
  hello(hello) {
    // Once for each version: a cache may keep serving the old page.
    if (hello.version !== document.documentElement.dataset.version && sessionStorage.getItem('reloaded') !== hello.version) {
      sessionStorage.setItem('reloaded', hello.version);
      location.reload();
    }
    setRights(hello);
    events.setLevels(hello.levels);
  },
  snapshot: ({ reason }) => events.restart(reason),
  beacon({ at, warnings }) {
    const isFirst = !hasClock();
    setClock((lastBeacon = at));
    if (isFirst && route().view === 'period') history.open(route().parameters);
    const wasPaused = lastPause && now() - Date.parse(lastPause.at) < PAUSE_SHOWN_MS;
    showBanners(wasPaused ? [lastPause.explanation, ...warnings] : warnings, { isOffline: false });
  },
  message(event) {
    // A shorter pause hardly delays a verdict.
    if (event.code === 'detector-paused' && event.numbers.seconds >= 1) lastPause = event;
    events.add(event);
    if (event.kind === 'transition') roster.hurry();
    if (event.incident) for (const refresher of [pastIncidents, linkedIncident]) refresher.hurry();
    outages.notice(event);
  },
  overview(overview) {
    headline.show(overview.headline);
    incidents.show(overview);
    problems.show(overview);
    receivers.show(overview);
    roster.setOverview(overview);
    $('empty').hidden = overview.selected > 0;
    const { count, seconds } = overview.mistakes;
    update($('mistakes'), `${counted(count, 'false suspicion')} in the last ${duration(Math.max(60, seconds))}.`);
  },
  names: roster.setNames,
  cells: roster.setCells,
  node: node.show,
  broken(error) {
    if (['malformed', 'unknown-node'].includes(error?.code) && (subscription.tail || 'follow' in subscription)) {
      // The address has an invalid filter or name. The rest of the page goes on.
      events.refuse(error.message);
      node.show({ error });
      subscription = { view: 'overview', tail: 0 };
      return connect();
    }
    const age = lastBeacon ? ` This page shows the state of ${time(lastBeacon)}.` : '';
    const reason = explain(error);
    showBanners([reason + age], { isOffline: true });
    headline.showOffline();
    if (error?.status === 401 || error?.status === 403) askForToken(reason);
  },
});

/** The history of a period has the address of the incidents, with parameters. */
function route() {
  const [, name, query] = /^#?([^?]*)(.*)$/s.exec(location.hash);
  const view = name === 'history' && query ? 'period' : ['node', 'events', 'history', 'incident'].includes(name) ? name : 'fleet';
  return { view, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

/** A hidden tab has no stream, and so queues nothing. That also frees one of the six connections that a browser opens to a host. */
function connect() {
  if (document.hidden) stream.close();
  else stream.open({ ...subscription, scope: 'cluster' });
}

/** The title and the icon of a hidden tab are all that its reader sees. */
async function glance() {
  if (!document.hidden) return;
  const overview = await get('overview', { limit: 1 }, AbortSignal.timeout(2 * GLANCE_MS)).catch(() => null);
  if (!document.hidden) return;
  if (overview) headline.show(overview.headline);
  else headline.showOffline();
}

function navigate() {
  const { view, parameters } = route();
  document.body.dataset.view = view;
  for (const part of document.querySelectorAll('[data-views]')) part.hidden = !part.dataset.views.split(' ').includes(view);
  for (const link of document.querySelectorAll('nav a')) link.ariaCurrent = link.hash === `#${['period', 'incident'].includes(view) ? 'history' : view}` ? 'page' : null;
  headline.setSubject({ node: parameters.name, events: 'Events', history: 'History', period: 'History', incident: 'Incident' }[view]);
  for (const part of [roster, outages, history, linked]) part.close();
  pastIncidents.stop();
  linkedIncident.stop();
  incidents.closeHistory();
  if (view === 'fleet') roster.open(parameters);
  if (view === 'node') node.open(parameters.name ?? '');
  if (view === 'node') outages.open(parameters);
  if (view === 'history') pastIncidents.restart();
  if (view === 'incident') linkedIncident.restart();
  if (view === 'period' && hasClock()) history.open(parameters);
  subscription = { ...events.open(view === 'events' ? parameters : null), view: view === 'fleet' ? view : 'overview' };
  if (view === 'node') subscription.follow = parameters.name;
  stream.lastID = '';
  connect();
}

function tick() {
  setTimeout(() => requestAnimationFrame(tick), reducedMotion.matches ? 1000 : 100);
  if (!hasClock()) return;
  update($('clock'), time(now(), { date: true }));
  if (!document.body.classList.contains('offline')) for (const part of [problems, roster, outages, pastIncidents, linkedIncident]) part.tick();
  events.draw();
}

addEventListener('hashchange', () => {
  const former = document.body.dataset.view;
  navigate();
  if (former !== document.body.dataset.view) scrollTo(0, 0);
  if (!document.activeElement.checkVisibility()) $('summary').focus();
});
document.addEventListener('visibilitychange', connect);
update($('base'), new URL('.', location.href).href);
for (const part of document.querySelectorAll('.steady > *')) keepHeight(part);
setInterval(glance, GLANCE_MS);
onToken(connect);
navigate();
tick();
