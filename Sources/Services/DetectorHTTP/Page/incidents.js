// Incidents: the open ones above the fleet, and the past ones as history. Each opens to its nodes and its events.
import { get } from './api.js';
import { duration, now, time } from './clock.js';
import { $, counted, element, marked, nodeLink, paragraph, sign, update, updateList, withQuery } from './dom.js';
import { eventRow, fold, literally } from './events.js';
import { told } from './receivers.js';

/**
 * @typedef {object} Incident
 * @property {string} id
 * @property {string} kind
 * @property {number} revision
 * @property {string} subject
 * @property {string} summary
 * @property {?string} cause
 * @property {?{until: string, reason: string}} pause
 * @property {string} began
 * @property {?string} ended
 * @property {?string} end_reason
 * @property {?string} group
 * @property {number} count
 * @property {string[]} nodes
 * @property {string[]} [runs]
 * @property {string} [host]
 * @property {string[]} groups
 * @property {Record<string, string>} labels
 * @property {boolean} silenced
 * @property {import('./receivers.js').Delivery[]} [receivers] Absent if the incident has ended, or if the detector does not know.
 * @typedef {{group: string, node: string, state: string}} Row Of the overview.
 */

const FEW = 5;
/** The usual heights in pixels of what is above the open incidents, and of one incident. */
const HEIGHTS = { wide: { above: 200, incident: 85 }, phone: { above: 220, incident: 150 } };
const MIN_SHOWN = 3;
const phone = matchMedia('(max-width: 40rem)');
const PAGE = 50;
const MAX_NAMES = 24;
/** Requests for the events of one incident, and the lines that they may become. */
const [MAX_PAGES, MAX_LINES] = [40, 100];
/** Nodes that do the same with less time between them share a line. */
const TOGETHER_MS = 10_000;

/** @type {WeakMap<Element, Incident>} */
const incidentOf = new WeakMap();
/** @type {?{incidents: {count: number, worst: Incident[]}}} */
let overview = null;
let showsAll = false;
/** @type {Incident[]} Those that ended, the last one first. */
let past = [];
/** @type {?AbortController} */
let reading = null;

/**
 * An incident names only its first nodes. Beyond them, its groups and labels decide.
 * @param {Incident} incident
 * @param {{group: string, node: string, labels?: Record<string, string>}} node
 */
export function has(incident, { group, node, labels }) {
  if (incident.nodes.includes(`${group}/${node}`)) return true;
  return (incident.count > incident.nodes.length || incident.kind === 'domain') && (!incident.groups.length || incident.groups.includes(group))
    && (labels ? Object.entries(incident.labels).every(([name, value]) => labels[name] === value) : incident.count > incident.nodes.length);
}

/** @param {Incident} incident */
const isOutage = (incident) => incident.kind === 'node' || incident.kind === 'domain';

/**
 * Whether an open incident stands for this node.
 * @param {Row} row
 */
export const covers = (row) => row.state === 'suspected' && overview.incidents.worst.some((incident) => isOutage(incident) && has(incident, row));
export const coveredCount = () => overview.incidents.worst.filter(isOutage).reduce((sum, { count }) => sum + count, 0);

/** @param {Incident} incident */
function period(incident) {
  return {
    from: new Date(Date.parse(incident.began) - 1000).toISOString(),
    to: new Date((incident.ended ? Date.parse(incident.ended) : now()) + 1000).toISOString(),
  };
}

/** @param {Incident} incident */
async function read(incident) {
  const scope = incident.kind === 'node' && incident.count === 1 ? { node: literally(incident.nodes[0]) } : { group: incident.group };
  const events = [];
  let next = {};
  for (let page = 0; next && page < MAX_PAGES; page++) {
    const answer = await get('history', { ...period(incident), ...scope, ...next });
    events.push(...answer.entries.flatMap((entry) => entry.event ?? []).filter((event) => {
      if (event.incident) return event.incident.id === incident.id && event.code !== 'incident-changed';
      return event.node ? has(incident, { labels: {}, ...event }) : event.kind === 'hold' || incident.kind === 'blind';
    }));
    next = answer.next;
  }
  return { events, isComplete: !next };
}

/** @param {object[][]} changes From `fold`. */
function lines(changes) {
  const [runs, last] = [[], new Map()];
  for (const change of changes) {
    const [{ node, at, to, code }] = change;
    const kind = node && `${to ?? code} ${change.map(({ level }) => level)}`;
    const run = kind && last.get(kind);
    if (run && Date.parse(at) - run.at < TOGETHER_MS && !run.names.has(`${change[0].group}/${node}`)) run.at = Date.parse(at);
    else last.set(kind, runs[runs.push({ change, at: Date.parse(at), names: new Set() }) - 1]);
    last.get(kind).names.add(`${change[0].group}/${node}`);
  }
  return runs;
}

/** @param {HTMLDetailsElement} details */
async function showBody(details) {
  const incident = incidentOf.get(details);
  const [names, note, list] = details.lastElementChild.children;
  const rest = incident.count - Math.min(MAX_NAMES, incident.nodes.length);
  update(names, ...incident.nodes.slice(0, MAX_NAMES).map((name) => element('li', {}, nodeLink(name))),
    ...(rest > 0 ? [element('li', { class: 'pale' }, `and ${counted(rest, 'other node')}`)] : []));
  if (!list.children.length) update(note, 'Reading its events…');
  try {
    const { events, isComplete } = await read(incident);
    const runs = lines(fold(events));
    update(list, ...runs.slice(0, MAX_LINES).map((run) => eventRow(run.change, run.names.size - 1)));
    const remark = !runs.length ? 'The detector no longer has its events. ' : isComplete && runs.length <= MAX_LINES ? '' : 'These are its first events. ';
    update(note, remark, element('a', { href: withQuery('#history', period(incident)) }, 'All events of this time'));
  } catch (error) {
    update(note, `Cannot read its events: ${error.message}.`);
  }
}

function makeCard() {
  const details = element('details', {}, element('summary'),
    element('div', {}, element('ul', { class: 'names' }), element('p', { class: 'pale' }), element('ol', { class: 'events' })));
  details.ontoggle = () => details.open && showBody(details);
  return element('li', {}, details);
}

/** @param {Incident} incident */
function look(incident) {
  if (incident.ended) return incident.end_reason === 'recovered' ? 'up' : 'left';
  return incident.silenced ? 'paused' : isOutage(incident) ? 'down' : 'late';
}

/** @param {Incident} incident */
function when({ began, ended }) {
  const seconds = ((ended ? Date.parse(ended) : now()) - Date.parse(began)) / 1000;
  const length = duration(Math.max(1, Math.round(seconds)));
  return [element('strong', {}, ended ? length : `for ${length}`), ' ',
    element('span', { class: 'pale' }, ended ? `from ${time(began, { date: true, seconds: false })}` : `since ${time(began, { seconds: false })}`)];
}

/**
 * Whether its machines still answer, and what went wrong with its newest jobs.
 * @param {Incident} incident
 */
function runs(incident) {
  return [incident.host, ...(incident.runs ?? []).slice(0, FEW)].filter(Boolean).map((run) => element('span', { class: 'remark pale' }, marked(run)));
}

/**
 * How it ended, or why it is silenced.
 * @param {Incident} incident
 */
function remark({ ended, cause, summary, silenced, pause }) {
  if (ended) return cause ? [element('span', { class: 'remark pale' }, 'Ended: ', marked(summary))] : [];
  if (!silenced) return [];
  const until = pause ? ` until ${time(pause.until, { seconds: false })}` : '';
  return [element('span', { class: 'remark pale' }, `Paused${until}, so no alerts`, ...(pause?.reason ? [': ', marked(pause.reason)] : []))];
}

/**
 * @param {HTMLElement} list
 * @param {Incident[]} incidents
 */
export function showList(list, incidents) {
  updateList(list, incidents, (/** @type {Incident} */ { id }) => id, makeCard).forEach((item, index) => {
    const [details, incident] = [item.firstElementChild, incidents[index]];
    const isRevised = incidentOf.get(details)?.revision !== incident.revision;
    incidentOf.set(details, incident);
    item.className = `incident ${look(incident)}`;
    update(details.firstElementChild, sign(look(incident)),
      element('span', { class: 'cause' }, marked(incident.cause ?? incident.summary), ...runs(incident), ...remark(incident)),
      element('span', { class: 'when' }, ...when(incident)), ...told(incident));
    if (isRevised && details.open) showBody(details);
  });
}

/** How many incidents fit on the screen. It does not measure them, so that the number stays the same while their texts change. */
function screenful() {
  const { above, incident } = phone.matches ? HEIGHTS.phone : HEIGHTS.wide;
  return Math.max(MIN_SHOWN, Math.floor((document.documentElement.clientHeight - above) / incident));
}

/** @param {typeof overview} newest */
export function show(newest) {
  overview = newest;
  const { count, worst } = overview.incidents;
  // The overview has only the worst of very many incidents. Then the control for the rest is a link to the history, which has them all.
  const isComplete = worst.length === count;
  $('open').hidden = !count;
  showList($('open-incidents'), showsAll && isComplete ? worst : worst.slice(0, screenful()));
  const showAll = `Show all ${counted(count, 'open incident')}`;
  $('more-incidents').hidden = !isComplete || count <= screenful();
  update($('more-incidents'), showsAll ? 'Show fewer' : showAll);
  $('all-incidents').hidden = isComplete;
  update($('all-incidents'), showAll);
}

export function closeHistory() {
  reading?.abort();
  reading = null;
}

/** @param {number} [cursor] Where the earlier ones begin. Without it, the newest ones are read again. */
export async function openHistory(cursor) {
  if (!reading) past = [];
  closeHistory();
  const { signal } = (reading = new AbortController());
  try {
    const { open, closed, next } = await get('incidents', { limit: PAGE, cursor }, signal);
    if (cursor != null || !past.length) {
      $('earlier').hidden = next == null;
      $('earlier').onclick = () => openHistory(next);
    }
    closed.reverse();
    past = [...new Map((cursor == null ? [...closed, ...past] : [...past, ...closed]).map((incident) => [incident.id, incident])).values()];
    const byBeginning = [...past].sort((a, b) => Date.parse(b.began) - Date.parse(a.began));
    showList($('past-incidents'), [...open.reverse().slice(0, 10 * PAGE), ...byBeginning]);
    update($('incidents-note'), open.length + past.length ? '' : paragraph('No incident so far. One opens when a node stays suspected, or a group has too few nodes.'));
  } catch (error) {
    if (!signal.aborted) update($('incidents-note'), paragraph(`Cannot read the incidents: ${error.message}.`));
  }
}

$('more-incidents').onclick = () => {
  showsAll = !showsAll;
  show(overview);
};
