// The newest events.
import { time } from './clock.js';
import { $, badge, element, marked, nodeLink, onSubmit, update, updateList, withQuery } from './dom.js';

const FILTERS = ['node', 'level', 'kind', 'to'];
const [MANY, SEARCHED] = [100, 5000];
const SAME_MS = 1000;
const REDRAW_MS = 500;
const REASONS = {
  'other-epoch': 'The detector began a new event log. Earlier events are gone.',
  gone: 'More happened meanwhile than the event log keeps. History may have the rest.',
  future: 'The event log of the detector was set back.',
};
let newest = [];
let levels = [];
let capacity = 0;
let note = '';
let drawn = -Infinity;

export const eventID = (event) => `${event.epoch}-${event.sequence}`;
/** A pattern that matches only this name. */
export const literally = (name) => name.replace(/[\\*?[]/g, '\\$&');

export function setLevels(names) {
  levels = names;
}

/** Lists of events in their order. The same change of a node at several levels is one list. */
export function fold(events) {
  const [changes, last] = [[], new Map()];
  for (const event of events) {
    const key = event.kind === 'transition' && `${event.group}/${event.node}/${event.to}`;
    const change = key && last.get(key);
    const isSame = change && Math.abs(Date.parse(event.at) - Date.parse(change[0].at)) < SAME_MS && change.every(({ level }) => level !== event.level);
    if (isSame) change.push(event);
    else last.set(key, changes[changes.push([event]) - 1]);
  }
  return changes.map((change) => change.sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level)));
}
export const changeID = (change) => `${eventID(change[0])}-${change.length}`;

function verdict(change) {
  const where = change.length === levels.length ? '' : ` level ${change.map(({ level }) => level).join(', ')}`;
  return element('span', {}, badge(change[0].to), element('span', { class: 'pale' }, where));
}

/** One line for a list of `fold`, which may stand for `others` more nodes. Its time is a permalink. */
export function eventRow(change, others = 0) {
  const [event] = change;
  const name = event.node && `${event.group}/${event.node}`;
  const [from, to] = [name ? -60_000 : -1, 60_000].map((offset) => new Date(Date.parse(event.at) + offset).toISOString());
  return element('li', { 'data-events': change.map(eventID).join(' ') },
    element('a', { href: withQuery('#history', { from, to, node: name && literally(name), event: eventID(event) }) }, time(event.at, { date: true })),
    element('span', {}, name ? nodeLink(name) : marked(event.group ? `group ${event.group}` : 'detector'), others ? ` and ${others.toLocaleString('en')} more` : ''),
    event.kind === 'transition' ? verdict(change) : badge('notice', event.kind === 'notice' ? event.code : `${event.kind} ${event.code}`),
    marked(event.explanation));
}

/** Takes the filters of the address, or null in another view. Returns the parameters of the stream. */
export function open(parameters) {
  const filters = Object.fromEntries(FILTERS.map((name) => [name, parameters?.[name] ?? '']));
  for (const name of FILTERS) $('filter').elements[name].value = filters[name];
  $('freeze').ariaPressed = 'false';
  [newest, capacity] = [[], parameters ? MANY : 0];
  return { ...filters, tail: Object.values(filters).some(Boolean) ? SEARCHED : capacity };
}

export function restart(reason) {
  if (capacity) [newest, note] = [[], REASONS[reason] ?? ''];
}

export function refuse(reason) {
  [newest, capacity, note] = [[], 0, `Invalid filter: ${reason}.`];
}

export function add(event) {
  newest.unshift(event);
  newest.length = Math.min(newest.length, capacity);
}

export function draw() {
  if ($('freeze').ariaPressed === 'true' || performance.now() - drawn < REDRAW_MS) return;
  drawn = performance.now();
  updateList($('stream'), fold(newest), changeID, eventRow);
  update($('events-note'), note || (newest.length ? '' : 'No recent event matches.'));
}

onSubmit($('filter'), (filters) => {
  location.hash = withQuery('#events', filters);
});
$('freeze').onclick = () => {
  $('freeze').ariaPressed = $('freeze').ariaPressed !== 'true';
};
