// The newest events.
import { time } from './clock.js';
import { $, badge, element, marked, nodeLink, onSubmit, update, updateList, withQuery } from './dom.js';

const FILTERS = ['node', 'level', 'kind', 'to'];
const [FEW, MANY, SEARCHED] = [10, 100, 5000];
const REDRAW_MS = 500;
const REASONS = {
  'other-epoch': 'The detector began a new event log. Earlier events are gone.',
  gone: 'More happened meanwhile than the event log keeps. History may have the rest.',
  future: 'The event log of the detector was set back.',
};
let newest = [];
let capacity = FEW;
let note = '';
let drawn = -Infinity;

export const eventID = (event) => `${event.epoch}-${event.sequence}`;
/** A pattern that matches only this name. */
export const literally = (name) => name.replace(/[\\*?[]/g, '\\$&');

/** Its time is a permalink. */
export function eventRow(event) {
  const name = event.node && `${event.group}/${event.node}`;
  const [from, to] = [name ? -60_000 : -1, 60_000].map((offset) => new Date(Date.parse(event.at) + offset).toISOString());
  return element('li', {},
    element('a', { href: withQuery('#history', { from, to, node: name && literally(name), event: eventID(event) }) }, time(event.at, { date: true })),
    element('span', {}, name ? nodeLink(name) : marked(event.group ? `group ${event.group}` : 'detector')),
    event.kind === 'transition'
      ? element('span', {}, badge(event.to), ' ', element('span', { class: 'pale' }, marked(`(${event.level})`)))
      : badge('notice', event.kind === 'notice' ? event.code : `${event.kind} ${event.code}`),
    marked(event.explanation));
}

/** Takes the filters of the address, or null for the short list. Returns the parameters of the stream. */
export function open(parameters) {
  const filters = Object.fromEntries(FILTERS.map((name) => [name, parameters?.[name] ?? '']));
  for (const name of FILTERS) $('filter').elements[name].value = filters[name];
  $('freeze').ariaPressed = 'false';
  capacity = parameters ? MANY : FEW;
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
  updateList($('stream'), newest, eventID, eventRow);
  update($('events-note'), note || (newest.length ? '' : 'No recent event matches.'));
}

onSubmit($('filter'), (filters) => {
  location.hash = withQuery('#events', filters);
});
$('freeze').onclick = () => {
  $('freeze').ariaPressed = $('freeze').ariaPressed !== 'true';
};
