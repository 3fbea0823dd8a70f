// The nodes that need attention, the worst first.
import { duration, hasClock, now, time } from './clock.js';
import { $, badge, counted, element, marked, nodeLink, shape, update, updateList } from './dom.js';

const FEW = 8;
const SHRINK_MS = 20_000;
let overview;
let showsAll = false;
let rows = [];
let filled = 0;

function sparkline({ gaps_seconds: gaps, expected_seconds: expected }) {
  if (!gaps.length) return '';
  const top = Math.max(...gaps, 2 * expected) || 1;
  const label = `${counted(gaps.length, 'gap')}, from ${duration(Math.min(...gaps))} to ${duration(Math.max(...gaps))}`;
  const bars = gaps.map((gap, index) => `M${index * 5} 20v${-Math.max(1, Math.round((20 * gap) / top))}h4V20z`);
  return shape('svg', { class: 'spark', viewBox: '0 0 80 20', role: 'img' }, shape('title', {}, label), shape('path', { d: bars.join('') }));
}

const nameOf = (node) => `${node.group}/${node.node}`;
const makeRow = (node) => element('tr', {}, element('th', { scope: 'row' }, nodeLink(nameOf(node))),
  element('td'), element('td'), element('td', { 'data-label': 'silent for' }), element('td'), element('td'));

export function show(newest) {
  overview = newest;
  const all = overview.nodes.filter((node) => node.reason);
  const nodes = showsAll ? all : all.slice(0, FEW);
  rows = updateList($('problems').tBodies[0], nodes, nameOf, makeRow).map(({ cells }, index) => ({ cells, node: nodes[index] }));
  for (const { cells, node } of rows) {
    update(cells[1], badge(['trusted', 'learning'].includes(node.state) ? 'missing' : node.state, node.state));
    update(cells[2], marked(node.reason));
    update(cells[5], sparkline(node));
  }
  $('problems').hidden = !nodes.length;
  $('empty').hidden = overview.selected > 0;
  $('more-problems').hidden = all.length <= FEW;
  update($('more-problems'), `Show the worst ${showsAll ? FEW : all.length}`);
  const rest = overview.problems - nodes.length;
  update($('problems-note'), !nodes.length ? 'No node needs attention.' : rest > 0 ? `And ${counted(rest, 'other node')}.` : '');
  if (hasClock()) tick();
  keepHeight();
}

/** Rows come and go. The fleet below them must not jump under the pointer each time. */
function keepHeight() {
  const list = $('problem-list');
  if (list.offsetHeight < list.parentElement.offsetHeight && performance.now() - filled < SHRINK_MS) return;
  filled = performance.now();
  list.parentElement.style.minHeight = `${list.offsetHeight}px`;
}

addEventListener('resize', () => {
  filled = -Infinity;
  keepHeight();
});

const running = (seconds) => (seconds < 100 ? `${Math.max(0, seconds).toFixed(1)} s` : duration(seconds));

export function tick() {
  for (const { cells, node } of rows) {
    const age = (now() - Date.parse(overview.at)) / 1000;
    update(cells[3], node.silence_seconds == null ? 'never heard' : running(node.silence_seconds + age));
    update(cells[4], node.seconds_left != null ? `suspected in ${running(node.seconds_left - age)}` : node.since ? `since ${time(node.since)}` : '');
  }
}

$('more-problems').onclick = () => {
  [showsAll, filled] = [!showsAll, -Infinity];
  show(overview);
};
