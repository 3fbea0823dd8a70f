// The events between two instants, and when the detector itself was down.
import { get } from './api.js';
import { duration, localTime, now, time } from './clock.js';
import { $, badge, counted, element, marked, onSubmit, shape, update, withQuery } from './dom.js';
import { eventID, eventRow, fold } from './events.js';

const PAGE = 300;
const BARS = 120;
let search;

/** When an event says that no node was watched; null if it does not. */
function downtime(event) {
  const isPause = ['detector-paused', 'suspended'].includes(event?.code) && !event.numbers.count;
  const seconds = event?.code === 'detector-started' ? event.numbers.away_seconds : isPause ? event.numbers.seconds : null;
  return seconds ? { from: Date.parse(event.at) - seconds * 1000, to: Date.parse(event.at), seconds } : null;
}

/** `changes` has each list of `fold` under its first event. */
function rows({ event, first_heartbeats: first }, changes, wanted) {
  if (first) {
    return element('li', {}, element('span', { class: 'pale' }, time(first.at, { date: true })), marked(`group ${first.group}`),
      badge('new', 'first heartbeats'), element('span', {}, `${counted(first.count, 'new node')} appeared.`));
  }
  if (!changes.has(event)) return [];
  const [row, down] = [eventRow(changes.get(event)), downtime(event)];
  if (changes.get(event).map(eventID).includes(wanted)) row.ariaCurrent = 'true';
  if (!down) return row;
  return [element('li', { class: 'downtime' }, `No node was watched from ${time(down.from)} to ${time(down.to)} (${duration(down.seconds)}).`), row];
}

function timeline(events, from, to) {
  const place = (at) => (BARS * (at - from)) / Math.max(1, to - from);
  const suspicions = events.filter((event) => event.to === 'suspected');
  const bars = [...Map.groupBy(suspicions, (event) => Math.min(BARS - 1, Math.floor(place(Date.parse(event.at)))))];
  const most = Math.max(...bars.map(([, found]) => found.length));
  const outages = events.map(downtime).filter(Boolean);
  const label = `Bars: ${counted(suspicions.length, 'suspicion')}. Dashed: ${counted(outages.length, 'downtime')} of the detector.`;
  return [
    shape('svg', { viewBox: `0 0 ${BARS} 10`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
      ...outages.map((down) => shape('rect', { class: 'downtime', x: place(down.from), width: place(down.to) - place(down.from), height: 10 })),
      ...bars.map(([x, found]) => shape('path', { d: `M${x} 10v${-1 - (8 * found.length) / most}h.8V10z` }))),
    element('p', { class: 'pale' }, ...[time(from), label, time(to)].map((text) => element('span', {}, text))),
  ];
}

/** Yields pages of the list, from however many answers each needs. */
async function* pages(query, signal) {
  let [entries, answer] = [[], { next: {} }];
  do {
    while (answer.next && entries.length < PAGE) {
      answer = await get('history', { ...query, ...answer.next }, signal);
      entries = entries.concat(answer.entries);
    }
    yield { entries: entries.splice(0, PAGE), isLast: !answer.next && !entries.length, isMemoryOnly: answer.memory_only };
  } while (answer.next || entries.length);
}

/** History only counts first heartbeats, and a page may end before the event of a permalink. The event log may still have it. */
async function addLinked(entries, id, signal) {
  if (!id || entries.some(({ event }) => event && eventID(event) === id)) return;
  const [epoch, sequence] = id.split('-');
  const read = (prefix) => get('log', { epoch, prefix, since: sequence - 1, limit: 1 }, signal).then((page) => page.events, () => []);
  const events = (await Promise.all(['cluster/', ''].map(read))).flat();
  entries.unshift(...events.map((event) => ({ event })));
}

export function close() {
  search?.abort();
}

export function open(parameters) {
  close();
  const { signal } = (search = new AbortController());
  const to = Date.parse(parameters.to) || now();
  let from = Date.parse(parameters.from) || to - 3_600_000;
  const fields = $('period').elements;
  [fields.from.value, fields.to.value, fields.node.value] = [localTime(from), localTime(to), parameters.node ?? ''];
  const list = pages({ from: new Date(from).toISOString(), to: new Date(to).toISOString(), node: parameters.node }, signal);

  async function showNext() {
    $('later').hidden = true;
    for (const id of ['timeline', 'past']) update($(id));
    update($('history-note'), 'Searching…');
    try {
      if (from > to) throw new Error('From must be before To');
      const { entries, isLast, isMemoryOnly } = (await list.next()).value;
      const end = isLast ? to : Date.parse(Object.values(entries.at(-1))[0].at);
      await addLinked(entries, parameters.event, signal);
      signal.throwIfAborted();
      const events = entries.flatMap((entry) => entry.event ?? []);
      const changes = new Map(fold(events).map((change) => [change[0], change]));
      update($('timeline'), ...timeline(events, from, end));
      update($('past'), ...entries.flatMap((entry) => rows(entry, changes, parameters.event)));
      update($('history-note'), `${counted(entries.length, 'event')}, the oldest first${isLast ? '' : '; more follow'}.`,
        parameters.node ? ' Clear the field Nodes to see downtimes of the detector.' : '',
        isMemoryOnly ? ' Without a state store, the detector has no events from before its start.' : '');
      [$('later').hidden, from] = [isLast, end];
      $('past').querySelector('[aria-current] a')?.focus();
    } catch (error) {
      if (!signal.aborted) update($('history-note'), `Cannot read the history: ${error.message}.`);
    }
  }
  $('later').onclick = showNext;
  showNext();
}

onSubmit($('period'), ({ from, to, node }) => {
  location.hash = withQuery('#history', { from: new Date(from).toISOString(), to: new Date(to).toISOString(), node });
});
