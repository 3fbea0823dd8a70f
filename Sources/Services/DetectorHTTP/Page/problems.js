// The nodes that need attention and are in no incident, the worst first.
import { duration, hasClock, now, time } from './clock.js';
import { $, badge, counted, element, marked, nodeLink, update, updateList } from './dom.js';
import { coveredCount, covers } from './incidents.js';

const FEW = 5;
const SHRINK_MS = 20_000;
const NO_TIMEOUT = 'Phi needs more heartbeats, or an announced interval, to tell when it is late';
let overview;
let showsAll = false;
let rows = [];
let filled = 0;
let listed = -Infinity;

const nameOf = (node) => `${node.group}/${node.node}`;
const makeRow = (node) => element('tr', {}, element('th', { scope: 'row' }, nodeLink(nameOf(node))),
  element('td'), element('td'), element('td', { 'data-label': 'silent for' }), element('td'));

function condition({ state, down, share }) {
  if (!['trusted', 'learning'].includes(state)) return down ? 'down' : state;
  return share == null ? 'no-timeout' : 'late';
}

/** A pause, a reboot, and a job before its first run need no one. The fleet below shows them. */
const isAsPlanned = ({ state, reason }) => ['paused', 'left'].includes(state) || reason === 'waiting for its first run';

export function show(newest) {
  overview = newest;
  const uncovered = overview.nodes.filter((node) => node.reason && !covers(node));
  const all = uncovered.filter((node) => !isAsPlanned(node));
  const nodes = showsAll ? all : all.slice(0, FEW);
  rows = updateList($('problems').tBodies[0], nodes, nameOf, makeRow).map(({ cells }, index) => ({ cells, node: nodes[index] }));
  for (const { cells, node } of rows) {
    update(cells[1], badge(condition(node)));
    update(cells[2], condition(node) === 'no-timeout' ? NO_TIMEOUT : marked(node.reason), node.failure ? element('q', {}, marked(node.failure)) : '');
  }
  if (nodes.length) listed = performance.now();
  $('problem-list').hidden = !nodes.length && (coveredCount() > 0 || performance.now() - listed > SHRINK_MS);
  $('problems').hidden = !nodes.length;
  $('more-problems').hidden = all.length <= FEW;
  update($('more-problems'), `Show ${showsAll ? FEW : all.length}`);
  const rest = (all.length < uncovered.length ? all.length : overview.problems - coveredCount()) - nodes.length;
  update($('problems-note'), !nodes.length ? 'No node needs attention now.' : rest > 0 ? `And ${counted(rest, 'other node')}.` : '');
  if (hasClock()) tick();
  keepHeight();
}

/** Rows come and go. The fleet below them must not jump under the pointer each time. */
function keepHeight() {
  const list = $('problem-list');
  if (!list.hidden && list.offsetHeight < list.parentElement.offsetHeight && performance.now() - filled < SHRINK_MS) return;
  filled = performance.now();
  list.parentElement.style.minHeight = `${list.offsetHeight}px`;
}

addEventListener('resize', () => {
  filled = -Infinity;
  keepHeight();
});

const running = (seconds) => (seconds < 60 ? `${Math.max(0, seconds).toFixed(1)} s` : duration(seconds));

export function tick() {
  for (const { cells, node } of rows) {
    const age = (now() - Date.parse(overview.at)) / 1000;
    cells[3].dataset.label = node.silence_seconds == null ? '' : 'silent for';
    update(cells[3], node.silence_seconds == null ? 'never heard' : running(node.silence_seconds + age));
    update(cells[4], node.seconds_left != null ? `suspected in ${running(node.seconds_left - age)}` : node.since ? `since ${time(node.since)}` : '');
  }
}

$('more-problems').onclick = () => {
  [showsAll, filled] = [!showsAll, -Infinity];
  show(overview);
};
