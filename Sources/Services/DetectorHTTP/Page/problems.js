// The nodes that need attention and are in no incident, the worst first.
import { duration, hasClock, now, time } from './clock.js';
import { $, badge, counted, element, marked, nodeLink, update, updateList } from './dom.js';
import { coveredCount, covers } from './incidents.js';

const FEW = 5;
/** The empty list stays for this long, so that a node that returns to it moves nothing. */
const LINGER_MS = 45_000;
/** A shorter suspicion shows only in the headline and in the node's row. */
const BRIEF_MS = 3000;
const NO_TIMEOUT = 'Phi needs more heartbeats, or an announced interval, to tell when it is late';
let overview;
let showsAll = false;
let rows = [];
let listed = -Infinity;

const nameOf = (node) => `${node.group}/${node.node}`;
const makeRow = (node) => element('tr', {}, element('th', { scope: 'row' }, nodeLink(nameOf(node))),
  element('td'), element('td'), element('td', { 'data-label': 'silent for' }), element('td'));

function condition({ state, down, share }) {
  if (!['trusted', 'learning'].includes(state)) return down ? 'down' : state;
  return share == null ? 'no-timeout' : 'late';
}

/** A late heartbeat, a pause, a reboot, and a job before its first run need no one. The fleet below shows them. */
const needsNoOne = (node) => ['late', 'paused', 'left'].includes(condition(node)) || node.reason === 'waiting for its first run';
const isBrief = (node) => condition(node) === 'suspected' && Date.parse(overview.at) - Date.parse(node.since) < BRIEF_MS;

export function show(newest) {
  overview = newest;
  const uncovered = overview.nodes.filter((node) => node.reason && !covers(node));
  const all = uncovered.filter((node) => !needsNoOne(node) && !isBrief(node));
  const nodes = showsAll ? all : all.slice(0, FEW);
  rows = updateList($('problems').tBodies[0], nodes, nameOf, makeRow).map(({ cells }, index) => ({ cells, node: nodes[index] }));
  for (const { cells, node } of rows) {
    update(cells[1], badge(condition(node)));
    update(cells[2], condition(node) === 'no-timeout' ? NO_TIMEOUT : marked(node.reason), node.failure ? element('q', {}, marked(node.failure)) : '');
  }
  if (nodes.length) listed = performance.now();
  $('problem-list').hidden = performance.now() - listed > LINGER_MS;
  $('problems').hidden = !nodes.length;
  $('more-problems').hidden = all.length <= FEW;
  update($('more-problems'), `Show ${showsAll ? FEW : all.length}`);
  // The overview lists only the worst nodes. If all of them need someone, there may be more.
  const { suspected = 0, held = 0, new: unheard = 0 } = overview.states;
  const total = uncovered.some(needsNoOne) ? all.length : suspected + held + unheard - coveredCount() - uncovered.filter(isBrief).length;
  const rest = Math.max(total, all.length) - nodes.length;
  update($('problems-note'), !nodes.length ? 'No node needs attention now.' : rest > 0 ? `And ${counted(rest, 'other node')}.` : '');
  if (hasClock()) tick();
}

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
  showsAll = !showsAll;
  show(overview);
};
