// One node: why it is trusted or suspected, and what another threshold would do.
import { may } from './access.js';
import { get, post } from './api.js';
import { duration, now, time } from './clock.js';
import { $, badge, counted, element, marked, nodeName, onSubmit, paragraph, update, updateList, withQuery } from './dom.js';
import { changeID, eventRow, fold, literally } from './events.js';
import { has } from './incidents.js';
import * as job from './job.js';
import { told } from './receivers.js';

// What the table of levels shows instead of the notation, by the origin of the policy.
const POLICY_NAMES = { job: 'its due time and margin', default: 'default (adaptive)' };
// Why the timeout is what it is, by what decides it. The detector has its own sentences for an unusually long timeout.
const TIMEOUT_REASONS = {
  threshold: 'Phi learned it from the gaps between the heartbeats. Less regular gaps would make it longer.',
  minimum: 'The heartbeats are regular enough for the minimum timeout. Longer gaps would raise it.',
  maximum: 'The gaps between the heartbeats call for a longer timeout, but this is the maximum.',
  fixed: 'The timeout is fixed, so it does not follow the heartbeats.',
  stalls: 'The timeout covers the stalls that this node has again and again.',
  batches: 'The timeout covers the time between two batches of heartbeats.',
  start: 'This is the time that a node gets for its start.',
};
// The charts that leave the details for the top of the page, by their captions in `NodeCharts`.
const LEAD_CHARTS = { 'Last arrivals': 'arrivals', 'φ against the silence': 'curve' };
// The stops of the slider, by the kind of the present policy.
const STOPS = {
  mistakes: ['1/10s', '1/1m', '1/10m', '1/1h', '1/1d', '1/7d', '1/30d', '1/365d'],
  phi: ['1', '2', '3', '5', '8', '10', '12', '16'],
  price: ['1', '10', '100', '1000', '15000', '100000', '1000000', '10000000'],
  threshold: ['1', '2', '3', '3.5', '4', '4.5', '5', '6'],
  timeout: ['1.5x', '2x', '3x', '4x', '5x', '10x', '15x', '30x'],
};
// The only markup that the page takes from the detector, whose module `Charts` escapes every text in it.
const markup = globalThis.trustedTypes?.createPolicy('charts', { createHTML: (text) => text });
const fields = $('what-if').elements;
const INCIDENTS_EVERY_MS = 3000;
let name, levels, suggestedFor, incidentsDue;

export function open(wanted) {
  [name, levels, suggestedFor] = [wanted, null, null];
  update($('node-title'), marked(name));
  incidentsDue = 0;
  update($('node-note'), 'Reading its recent heartbeats…');
  for (const id of ['outcome', 'maintained', 'suggestion', 'node-incidents']) update($(id));
  for (const id of ['what-if', 'maintain']) $(id).reset();
  $('node-body').hidden = true;
  $('node-history').href = withQuery('#history', { node: literally(name) });
}

function levelRow(level) {
  const facts = { origin: level.origin, budget: level.budget_in_force ?? 'none', timeout: duration(level.threshold_seconds) };
  return element('tr', {}, element('th', { scope: 'row' }, marked(level.name)), element('td', {}, badge(level.state)),
    element('td', {}, marked(POLICY_NAMES[level.origin] ?? level.policy)),
    ...Object.entries(facts).map(([label, text]) => element('td', { 'data-label': label }, marked(text))));
}

function condition({ node, levels: all, down = false }) {
  if (node.state === 'suspected') return down ? 'down' : 'suspected';
  if (!['trusted', 'learning'].includes(node.state)) return node.state;
  return all[0].threshold_seconds == null ? 'no-timeout' : node.missing ? 'late' : 'up';
}

/** The state without statistics. */
function facts({ node, levels: [first], job: runs, elsewhere, address, target, probes, failure, host }) {
  const state = [
    node.state === 'suspected' && node.since && `Suspected for ${duration(Math.max(1, Math.round((now() - Date.parse(node.since)) / 1000)))}, since ${time(node.since)}.`,
    host?.explanation,
    node.pause && `Paused for another ${duration(node.pause.seconds_left)}${node.pause.reason && `: ${node.pause.reason}`}.`,
    node.alert_pause && `Its alerts are paused for another ${duration(node.alert_pause.seconds_left)}${node.alert_pause.reason && `: ${node.alert_pause.reason}`}.`,
  ];
  const ago = `${node.silence_seconds < 1 ? 'less than a second' : duration(node.silence_seconds)} ago`;
  const every = node.expected_seconds == null ? '' : ` every ${duration(node.expected_seconds)}`;
  const ofTarget = [
    `Phi probes ${target}${every}${address ? `, from ${address}` : ''}.`,
    node.silence_seconds == null ? 'No probe has succeeded yet.' : `It was last up ${ago}.`,
    probes?.failed > 0 && `${probes.failed} of its last ${probes.count} probes failed (${Math.round(100 * probes.failed / probes.count)}%).`,
    probes?.last_error && !failure && `The last error was: ${probes.last_error}.`,
  ];
  const ofSender = [
    node.silence_seconds == null ? 'It was never heard.' : `Last heard ${ago}${address ? `, from ${address}` : ''}.`,
    every && `A heartbeat is expected${every}.`,
  ];
  const heartbeats = [
    ...(target ? ofTarget : ofSender),
    condition({ node, levels: [first] }) === 'no-timeout' && 'It has no timeout yet: Phi needs more heartbeats, or an announced interval, to tell when it is late.',
  ];
  return [...state, ...(elsewhere ? ['This detector knows it only from its cluster.'] : runs ? [] : heartbeats)].filter(Boolean).join(' ');
}

/** Keeps each number on the line of its unit. */
const unbroken = (text) => text.replace(/(?<=\d) (?=(ms|s|min|h|d)\b)/g, '\u00a0');

/** The last arrivals, the timeout that followed them, and φ. A job has its runs instead. */
function showTimeout({ node, levels: [first], job: runs, elsewhere, target, charts }) {
  $('lead').hidden = Boolean(runs || elsewhere) || first.threshold_seconds == null;
  // With as many digits as the detector's sentences beside it.
  const seconds = first.threshold_seconds;
  update($('timeout'), seconds >= 1 && seconds < 60 ? `${Number(seconds.toPrecision(3))} s` : duration(seconds));
  update($('timeout-meaning'), `The node is suspected after this time without ${target ? 'any answer' : 'a heartbeat'}.`);
  update($('timeout-reason'), unbroken(first.timeout_reason ?? TIMEOUT_REASONS[first.decided_by] ?? ''));
  $('phi-meaning').hidden = node.phi == null;
  const figures = [...new DOMParser().parseFromString(markup?.createHTML(charts) ?? charts, 'text/html').body.children];
  const placeOf = (figure) => (!$('lead').hidden && LEAD_CHARTS[figure.querySelector('figcaption').textContent]) || 'charts';
  for (const place of [...Object.values(LEAD_CHARTS), 'charts']) update($(place), ...figures.filter((figure) => placeOf(figure) === place));
}

/** Only the first sentence, which says when an alert comes. The details have the reasons. */
function showAlert({ alert }) {
  update($('node-alert'), unbroken(alert?.explanation.split(/(?<=\.) /)[0] ?? ''));
}

/** Asks again only after a further suspicion or another policy. The page does without the suggestion if the request fails. */
async function showSuggestion({ verdicts, levels: [first] }) {
  const state = JSON.stringify([name, first.policy, verdicts.findLast((verdict) => verdict.from === 'suspected')?.sequence]);
  if (state === suggestedFor) return;
  suggestedFor = state;
  const { suggestions = [], notes = [] } = await get('suggest', { node: literally(name) }).catch(() => ({}));
  if (state !== suggestedFor) return;
  const parts = suggestions.flatMap(({ sentences, command }) => [paragraph(sentences.join(' ')), element('p', {}, element('code', {}, marked(command)))]);
  update($('suggestion'), ...parts, ...notes.map((note) => paragraph(note)));
}

/** A verdict's own explanation speaks of the heartbeats that the prober sends. */
function ofProbes(verdict) {
  if (verdict.failure) return { ...verdict, explanation: `Its probes fail: ${verdict.failure}.` };
  return ['learning', 'trusted'].includes(verdict.to) ? { ...verdict, explanation: 'Its probes succeed.' } : verdict;
}

/** The page keeps what it shows if the request fails. */
async function showIncidents({ node, down }) {
  if (performance.now() < incidentsDue) return;
  incidentsDue = performance.now() + INCIDENTS_EVERY_MS;
  const asked = name;
  const answer = await get('incidents', {}).catch(() => null);
  if (!answer || asked !== name) return;
  const naming = answer.open.filter((incident) => incident.nodes.includes(name));
  // A large incident names only its first nodes.
  const own = naming.length || !down ? naming : answer.open.filter((incident) => has(incident, node));
  const link = ({ id, subject, began }) => withQuery('#incident', { id, subject, at: Math.floor(Date.parse(began) / 1000) });
  update($('node-incidents'), ...own.map((incident) => element('p', {}, 'Open incident: ', element('a', { href: link(incident) }, marked(incident.summary)), ...told(incident))));
}

export function show(answer) {
  if (answer.error) {
    const isUnknown = answer.error.code === 'unknown-node';
    $('node-body').hidden ||= isUnknown;
    update($('node-title'), marked(name));
    return update($('node-note'), isUnknown && levels ? 'The detector has forgotten this node.' : marked(`Cannot show this node: ${answer.error.message}.`));
  }
  $('node-body').hidden = false;
  update($('node-title'), nodeName(name), ' ', badge(condition(answer)));
  const failure = answer.failure && !answer.job ? [element('q', {}, marked(answer.failure))] : [];
  update($('node-facts'), ...[facts(answer)].filter(Boolean).map(marked), ...failure);
  showTimeout(answer);
  showAlert(answer);
  job.show(name, answer.job);
  showSuggestion(answer);
  showIncidents(answer);
  $('statistics').hidden = answer.levels[0].origin === 'job';
  update($('node-note'), ...Object.entries(answer.node.labels).flatMap(([key, value]) => [element('span', { class: 'label' }, marked(`${key}=${value}`)), ' ']));
  const notes = !answer.has_earlier_arrivals ? ['The fleet is too large to keep all arrivals. The charts begin when this page was opened.']
    : answer.charts ? [] : ['No two heartbeats arrived in the last minutes, so there are no charts.'];
  update($('sentences'), ...[...answer.sentences, ...notes].map((sentence) => paragraph(sentence)));
  update($('levels').tBodies[0], ...answer.levels.map(levelRow));
  updateList($('verdicts'), fold((answer.target ? answer.verdicts.map(ofProbes) : answer.verdicts).reverse()), changeID, eventRow);
  const isSame = answer.levels.every((level, index) => level.policy === levels?.[index]?.policy);
  levels = answer.levels;
  if (isSame) return;
  update(fields.level, ...levels.map((level) => element('option', { value: level.name }, level.name)));
  resetSlider();
}

const presentRule = () => /^(\w+)=([^,]*)(.*)$/.exec(levels[fields.level.selectedIndex].policy);

function resetSlider() {
  const [policy, kind, value] = presentRule();
  fields.slider.value = STOPS[kind].includes(value) ? STOPS[kind].indexOf(value) : 4;
  fields.slider.ariaValueText = fields.policy.value = policy;
}

const scope = () => ({ level: fields.level.value, ...{ node: { node: name }, group: { group: name.split('/')[0] } }[fields.scope.value] });

/** Sends a request, and shows the sentences for its answer, or its error. */
async function report(place, path, body, sentences) {
  const asked = name;
  const lines = await post(path, body).then(
    (answer) => sentences(answer).filter(Boolean).map((sentence) => paragraph(sentence)),
    (error) => [paragraph(`Failed: ${error.message}.`, { class: 'error' })]);
  if (asked === name) update($(place), ...lines);
}

const outcome = (run) => `${counted(run.mistakes, 'false suspicion')}, ${counted(run.outages, 'outage')}, and a median detection time of ${duration(run.median_detection_seconds)}`;
const worst = (run, nodes) => (nodes > 1 && run.most_mistakes.length ? ` Most false suspicions: ${run.most_mistakes.map((each) => `${each.node} (${each.mistakes})`).join(', ')}.` : '');
let trials = Promise.resolve();
let lastTrial = 0;

/** The detector replays for one request at a time. Of those that wait, only the last one is sent. */
function tryPolicy() {
  const number = ++lastTrial;
  trials = trials.then(() => number === lastTrial && report('outcome', 'what-if', { ...scope(), policy: fields.policy.value }, (answer) => answer.effect.estimate ? [answer.summary, answer.outlook] : [
    answer.summary,
    answer.outlook,
    `${answer.after.policy}: ${outcome(answer.after)} on your last ${duration(answer.seconds)} (${counted(answer.nodes, 'node')}).${worst(answer.after, answer.nodes)}`,
    answer.job && `The node is a job, and follows its own rule at present: ${answer.job}.`,
    `At present, with ${answer.job ? 'that rule' : answer.before.policy}: ${outcome(answer.before)}.${worst(answer.before, answer.nodes)}`,
    answer.before.heartbeats < 100 * answer.nodes && 'These are too few heartbeats to decide. Try again later.',
  ]));
}

const tune = (change) => may('tune')
  && (fields.scope.value === 'node' || confirm(`Change the policy for ${fields.scope.selectedOptions[0].text}?`))
  && report('outcome', 'tune', { ...scope(), ...change },
  (answer) => [`The policy is now ${answer.policy} (${answer.origin}).`,
    answer.after_day && `The median timeout is ${duration(answer.allows.median_seconds)}, and will settle at about ${duration(answer.after_day.median_seconds)} within a day.`,
    answer.warning && `Warning: ${answer.warning}.`]);

fields.level.onchange = resetSlider;
fields.slider.oninput = () => {
  const [, kind, , bounds] = presentRule();
  fields.slider.ariaValueText = fields.policy.value = `${kind}=${STOPS[kind][fields.slider.value]}${bounds}`;
};
fields.slider.onchange = fields.scope.onchange = tryPolicy;
onSubmit($('what-if'), tryPolicy);
$('apply').onclick = () => tune({ policy: fields.policy.value });
$('unset').onclick = () => tune({ unset: true });
onSubmit($('maintain'), ({ minutes, reason, alertsOnly }) => may('pause')
  && report('maintained', alertsOnly ? 'pause-alerts' : 'pause', { node: name, seconds: minutes * 60, reason },
    ({ until }) => [`${alertsOnly ? 'Alerts are paused' : 'Paused'} until ${time(until)}.`]));
$('resume').onclick = () => may('pause')
  && report('maintained', 'resume', { node: name }, (answer) => [answer.was_paused ? 'Resumed.' : 'The node was not paused.']);
$('forget').onclick = () => may('forget') && confirm(`Forget ${name}, and all that the detector learned about it?`)
  && report('maintained', 'forget', { node: name }, () => ['Forgotten.']);
