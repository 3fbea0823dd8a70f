// The runs of one job: the last one, the next one, those before, and the line for its crontab.
import { duration, now, time } from './clock.js';
import { $, badge, counted, element, marked, update } from './dom.js';

/**
 * @typedef {{at: string, status: string, duration_seconds?: number, reason?: string, output?: string, pings: number}} Run
 * @typedef {{rule: string, schedule?: string, due?: string, started?: string, margin_seconds?: number, max_duration_seconds?: number,
 *   interval_seconds?: number, parameters: Object<string, string>, advice?: string, remarks?: string[], unknown_run?: string, runs: Run[]}} Job
 */

/** @type {Object<string, string>} */
const STATES = { succeeded: 'up', failed: 'down', unfinished: 'late' };

/** @param {string} at */
const secondsUntil = (at) => (Date.parse(at) - now()) / 1000;
/** @param {string} at */
const ago = (at) => `${duration(Math.max(1, Math.round(-secondsUntil(at))))} ago`;

/** @param {string} output */
const lines = (output) => element('pre', { class: 'output', tabindex: 0 }, element('bdi', { dir: 'ltr' }, output));

/** @param {Job} job */
function lastRun({ runs, unknown_run: unknown }) {
  if (unknown) return [element('p', {}, badge('late', 'unknown'), ` The detector was down during the run of ${time(unknown)}.`)];
  const run = runs.find(({ status }) => status !== 'unfinished');
  if (!run) return [element('p', {}, 'No run has ended yet.')];
  const took = run.duration_seconds == null ? '' : ` It took ${duration(run.duration_seconds)}.`;
  return [
    element('p', {}, badge(STATES[run.status], run.status), ` ${ago(run.at)}, at ${time(run.at)}.${took}`),
    ...(run.reason ? [element('p', { class: 'error' }, marked(run.reason))] : []),
    ...(run.output ? [lines(run.output)] : []),
  ];
}

/** @param {Job} job */
function nextRun(job) {
  if (job.started) return `A run began ${ago(job.started)}, and may take ${duration(job.max_duration_seconds)}.`;
  if (!job.due) return 'Phi does not know when it is due.';
  const left = secondsUntil(job.due);
  return left > 0 ? `Due in ${duration(Math.max(1, Math.round(left)))}, at ${time(job.due)}.` : `It was due ${ago(job.due)}, at ${time(job.due)}.`;
}

/**
 * The last and the next run, for the job's row.
 * @param {{result?: string, ended?: string, started?: string, due?: string}} runs
 */
export function brief({ result, ended, started, due }) {
  const last = result ? `last run ${result}${ended ? ` ${ago(ended)}` : ''}` : 'no run yet';
  if (started) return `${last}; a run began ${ago(started)}`;
  if (!due) return last;
  const left = Math.round(secondsUntil(due));
  return `${last}; ${left > 0 ? `next in ${duration(left)}` : `due ${ago(due)}`}`;
}

/** @param {Run} run */
function runRow(run) {
  const words = run.reason ?? run.output?.split('\n').at(-1) ?? '';
  return element('tr', {}, element('th', { scope: 'row' }, time(run.at)), element('td', {}, badge(STATES[run.status], run.status)),
    element('td', {}, [run.duration_seconds != null && `took ${duration(run.duration_seconds)}`, run.pings > 1 && counted(run.pings, 'ping')].filter(Boolean).join(', ')),
    element('td', {}, words ? element('q', {}, element('bdi', {}, words)) : ''));
}

/**
 * Nothing in the result has a meaning for the shell. Each % is escaped, because cron would take it for a line break.
 * @param {string} text
 */
const escaped = (text) => encodeURIComponent(text).replace(/['!()]/g, (character) => `%${character.charCodeAt(0).toString(16)}`)
  .replaceAll('%20', '+').replaceAll('%2C', ',').replaceAll('%40', '@').replaceAll('%', '\\%');

/**
 * @param {string} name
 * @param {Job} job
 */
function crontabLine(name, { schedule, parameters, interval_seconds: interval }) {
  const usual = new Map([[60, '* * * * *'], [300, '*/5 * * * *'], [3600, '@hourly'], [86400, '@daily'], [604800, '@weekly']]);
  // A name keeps a plus as it is, so its blanks need the other escape.
  const path = name.split('/').map((part) => escaped(part).replaceAll('+', '\\%20')).join('/');
  const query = Object.entries(parameters).map(([key, value]) => `${key}=${key === 'tz' ? escaped(value).replaceAll('\\%2F', '/') : escaped(value)}`).join('&');
  const url = `${new URL('.', location.href).href.replaceAll('%', '\\%')}beat/${path}/$?${query && `?${query}`}`;
  return `${schedule ?? usual.get(interval ?? 0) ?? 'MINUTE HOUR * * *'} YOUR_COMMAND; curl -fsS --retry 5 --retry-connrefused -o /dev/null "${url}"`;
}

/**
 * @param {string} name
 * @param {Job} [job] Absent if the node is no job.
 */
export function show(name, job) {
  $('job').hidden = !job;
  if (!job) return;
  update($('last-run'), ...lastRun(job));
  update($('next-run'), nextRun(job));
  update($('job-rule'), marked(`${job.rule[0].toUpperCase()}${job.rule.slice(1)}.`));
  update($('job-advice'), [job.advice ?? '', ...job.remarks ?? []].join(' ').trim());
  $('job-runs').hidden = !job.runs.length;
  update($('runs'), ...job.runs.map(runRow));
  update($('crontab'), crontabLine(name, job));
}
