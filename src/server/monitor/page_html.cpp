// page_html.cpp: the status page's HTML. Data from the cluster is set as text, never as markup.
#include "server/monitor/page.hpp"

namespace raftcs::server {

std::string page_html() {
  return R"html(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>raftcs</title>
<style>
:root { color-scheme: light dark; --ink: #1f2328; --soft: #636c76; --line: #d8dee4; --back: #fff;
  --panel: #f6f8fa; --good: #1a7f37; --warning: #9a6700; --bad: #cf222e; --a: #0969da;
  --b: #bc4c00; }
@media (prefers-color-scheme: dark) { :root { --ink: #e6edf3; --soft: #9198a1; --line: #3d444d;
  --back: #0d1117; --panel: #151b23; --good: #3fb950; --warning: #d29922; --bad: #f85149;
  --a: #4493f8; --b: #f0883e; } }
body { margin: 0 auto; padding: 1.5rem; max-width: 70rem; background: var(--back);
  color: var(--ink); font: 15px/1.45 system-ui, sans-serif; }
h1 { font-size: 1.35rem; margin: 0; } h2 { font-size: 1rem; margin: 1.6rem 0 .5rem; }
.soft { color: var(--soft); } .good { color: var(--good); } .warning { color: var(--warning); }
.bad { color: var(--bad); }
#state p { font-size: 1.1rem; font-weight: 600; margin: .5rem 0 0; padding: .5rem .8rem;
  background: var(--panel); border-left: 4px solid; overflow-wrap: anywhere; }
#hint { margin: .5rem 0 0; } .wide { overflow-x: auto; }
.numbers { display: flex; flex-wrap: wrap; gap: .6rem 2rem; margin-top: 1rem; }
.numbers b { display: block; font-size: 1.25rem; font-variant-numeric: tabular-nums; }
table { border-collapse: collapse; width: 100%; }
th, td { text-align: left; padding: .35rem .8rem .35rem 0; border-bottom: 1px solid var(--line); }
th { color: var(--soft); font-weight: 500; } td { font-variant-numeric: tabular-nums; }
.plots { display: grid; gap: 1rem;
  grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%), 1fr)); }
figure { margin: 0; min-width: 0; padding: .8rem; background: var(--panel); border-radius: 6px; }
figcaption { display: flex; flex-wrap: wrap; gap: 0 1rem; }
figcaption span { color: var(--soft); } figcaption i { font-style: normal; font-weight: 700; }
svg { display: block; width: 100%; height: 9rem; margin-top: .4rem; }
svg text { fill: var(--soft); font-size: 11px; } svg line { stroke: var(--line); }
polyline { fill: none; stroke-width: 1.6; vector-effect: non-scaling-stroke; }
</style>
<h1 id="title">raftcs</h1>
<div id="state" role="status">Loading</div>
<p id="hint" class="soft"></p>
<h2>Members</h2>
<div class="wide"><table><thead><tr><th>Member<th>Role<th>Client address<th>Lag<th>Reachable</thead>
<tbody id="members"></tbody></table></div>
<h2>Services</h2>
<div class="wide"><table><thead><tr><th>Name<th>Type<th>Phase<th>Calls<th>Failed<th>Lag<th>Size
<th>State files<th>Transfers<th>Code<th>Worker memory</thead>
<tbody id="services"></tbody></table></div>
<section class="wide"><h2>Use of the workers in the last half minute</h2>
<table><thead><tr><th>Service<th>Method<th>Kind<th>Calls<th>Failed<th>Shed<th>Share
<th>Mean run<th>Mean wait</thead><tbody id="runs"></tbody></table></section>
<section class="wide"><h2>Calls since this node started</h2>
<table><thead><tr><th>Service<th>Method<th>Kind<th>Calls<th>Refused<th>Failed<th>Mean<th>p99</thead>
<tbody id="methods"></tbody></table></section>
<section class="wide"><h2>Tables</h2>
<table><thead><tr><th>Service<th>Table<th>Rows<th>Size</thead>
<tbody id="tables"></tbody></table></section>
<section class="wide"><h2>Indexes</h2>
<table><thead><tr><th>Service<th>Index<th>Declared by<th>State</thead>
<tbody id="indexes"></tbody></table></section>
<section class="wide"><h2>Live queries on this node</h2>
<table><thead><tr><th>Service<th>Watchers<th>Distinct calls<th>Runs</thead>
<tbody id="watches"></tbody></table></section>
<h2>The last five minutes</h2>
<div class="plots" id="plots"></div>
<h2>This node</h2>
<div class="numbers" id="numbers"></div>
<script>
'use strict';
const at = id => document.getElementById(id);
const svg = (name, attributes) => {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
};
const node = (name, text, kind) => {
  const made = document.createElement(name);
  made.textContent = text;
  if (kind) made.className = kind;
  return made;
};
const row = cells => {
  const made = document.createElement('tr');
  made.append(...cells.map(cell => cell instanceof Node ? cell : node('td', cell)));
  return made;
};
const whole = n => Math.round(n).toLocaleString('en');
const short = n => n >= 10 ? whole(n) : n.toLocaleString('en', { maximumSignificantDigits: 2 });
const duration = ms => ms >= 1000 ? `${short(ms / 1000)} s` : `${short(ms)} ms`;
const amount = (n, unit) => unit === 'ms' ? duration(n) : `${short(n)} ${unit}`;
const bytes = n => n >= 2 ** 30 ? (n / 2 ** 30).toFixed(1) + ' GiB'
  : n >= 2 ** 20 ? (n / 2 ** 20).toFixed(1) + ' MiB'
  : n >= 2 ** 10 ? (n / 2 ** 10).toFixed(1) + ' KiB' : n + ' B';
const calls = m => m.ok + m.refused + m.failed;
const failures = n => node('td', whole(n), n ? 'bad' : '');
const sum = (items, value) => items.reduce((all, item) => all + value(item), 0);
const serviceKind = v => v.fault ? (v.fault.warning ? 'warning' : 'bad')
  : v.phase === 'running' ? 'good' : v.phase === 'restoring' ? 'warning' : 'bad';
const causes = { call_failed: 'a call failed', process_crashed: 'its process keeps crashing',
  process_killed: 'its process keeps being killed', plugin_unavailable: 'no plugin file can run it',
  stalled: 'a call has not returned', checkpoint_failed: 'its checkpoints keep failing',
  engine_corrupt: 'its engine reports corrupt data', checkpoint_slow: 'a checkpoint takes long',
  backlog_unwritten: 'its backlog cannot be written',
  no_hard_links: 'its file system has no hard links',
  deployment_refused: 'its new code was refused', timer_failing: 'a timer or hook keeps failing',
  deployment_held: 'its new code is held', deployment_pending: 'its new code lacks a majority',
  timers_paused: 'its timers are paused', timers_late: 'its timers are late',
  import_unfinished: 'its import is not complete', index_failed: 'an index cannot be built',
  duplicate_plugin: 'two files offer it', code_not_kept: 'its code cannot be copied to the disk',
  late_error: 'its code has failed outside of a call',
  code_revived: 'superseded code was restored', files_differ: 'the members have different files',
  calls_delayed: 'its calls keep waiting for a busy worker',
  worker_killed: 'its workers keep being killed',
  task_waiting: 'a task waits for code that declares it',
  index_missing: 'its code needs an index that the leader has not built',
  code_superseded: 'its code is superseded', code_inactive: 'its code is not the active one' };
const failedIndex = v => (v.indexes || [])
  .find(i => i.state === 'failed' && i.declared_by === 'pending');
const cause = v => (causes[v.fault.code] || v.fault.code.replaceAll('_', ' '))
  + (v.fault.code === 'deployment_refused' && failedIndex(v)
    ? `, because index '${failedIndex(v).name}' cannot be built` : '');
const indexState = i => i.state === 'building'
  ? node('td', `building: ${whole(i.rows_done)} of ${whole(i.rows)} rows`, 'warning')
  : node('td', i.state, i.state === 'ready' ? 'good' : 'bad');
const apart = ms => `${Math.round(Math.abs(ms) / 1000)} s ${ms > 0 ? 'ahead' : 'behind'}`;
const kinds = ['good', 'warning', 'bad'];

// The step above a value, so that the axis stays still.
function ceiling(value) {
  const ten = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return [1, 2, 5, 10].map(n => n * ten).find(n => n >= value);
}

function plot(title, unit, lines) {
  const width = 400, height = 130, figure = document.createElement('figure');
  const caption = document.createElement('figcaption');
  caption.append(node('b', title));
  const top = ceiling(Math.max(...lines.flatMap(line => line.values), 0));
  const drawing = svg('svg', { viewBox: `0 0 ${width} ${height + 16}`, preserveAspectRatio: 'none',
    role: 'img', 'aria-label': title });
  for (const y of [0, height / 2, height])
    drawing.append(svg('line', { x1: 0, x2: width, y1: y + 1, y2: y + 1 }));
  for (const line of lines) {
    const points = line.values.map((value, i) =>
      `${width - (line.values.length - 1 - i) * width / 299},${1 + height - value / top * height}`);
    const drawn = svg('polyline', { points: points.join(' ') });
    drawn.style.stroke = `var(${line.color})`;
    drawing.append(drawn);
    const name = node('span', `${line.name} `), mark = node('i', '— ');
    mark.style.color = `var(${line.color})`;
    name.prepend(mark);
    name.append(node('b', amount(line.values.at(-1) || 0, unit)));
    caption.append(name);
  }
  figure.append(caption, drawing, node('span', `axis maximum: ${amount(top, unit)}`, 'soft'));
  return figure;
}

function section(id, rows) {
  at(id).replaceChildren(...rows.map(row));
  at(id).closest('section').hidden = rows.length === 0;
}

// What is wrong comes first. The node's own state is only one of the lines.
function headlines(s) {
  const lines = s.ready ? [] : [node('p', `Not ready: ${s.reason}`, 'bad')];
  for (const v of s.services.filter(each => each.fault))
    lines.push(node('p', `Service '${v.name}' `
      + (v.phase === 'halted' ? 'has halted' : 'is unhealthy')
      + ` on this node: ${cause(v)}.`
      + " Run 'raftcs explain' for details.", serviceKind(v)));
  if (s.health && !lines.length) lines.push(node('p', s.health, kinds[s.health_level]));
  for (const m of s.members.filter(each => each.silent_ms || each.unconnected_ms))
    lines.push(node('p', `Member ${m.id} is unreachable from this node.`, 'warning'));
  if (lines.length) return lines;
  const waiting = s.services.filter(v => v.phase !== 'running');
  return waiting.length
    ? waiting.map(v => node('p', `Service '${v.name}' is ${v.phase}.`, serviceKind(v)))
    : [node('p', s.services.length ? 'All services are running.' : 'Ready.', 'good')];
}

// Only the leader hears from every member. A follower knows whether it is connected to each.
function reachability(m) {
  const ms = m.silent_ms || m.unconnected_ms;
  return ms ? node('td', `not for ${Math.round(ms / 1000)} s`, 'bad')
    : m.clock_ahead_ms ? node('td', `yes; its clock is ${apart(m.clock_ahead_ms)}`, 'warning')
    : node('td', 'yes', 'good');
}

function showServices(services) {
  at('services').replaceChildren(...services.map(v => row([v.name, v.type,
    node('td', v.fault ? `${v.phase} (${v.fault.code})` : v.phase, serviceKind(v)),
    whole(sum(v.methods, calls)), failures(sum(v.methods, m => m.failed)),
    v.lag ? `${whole(v.lag)} entries` : 'none', 'size_bytes' in v ? bytes(v.size_bytes) : '–',
    v.files_disk_bytes ? bytes(v.files_disk_bytes) : '–',
    (v.transfers || []).map(t => `${t.to ? 'to' : 'from'} member ${t.to || t.from}: `
      + `${bytes(t.done)} of ${bytes(t.bytes)}`).join(', ') || '–',
    v.code ? `${v.code.running.slice(0, 12) || 'none'}; file ${v.code.state}`
      + (v.code.protected ? '' : ', unprotected') : '–',
    v.worker_memory_bytes ? bytes(v.worker_memory_bytes) : '–'])));
  const mean = (ms, m) => m.calls ? duration(ms / m.calls) : '–';
  section('runs', services.flatMap(v => v.runs.map(m => [v, m]))
    .sort((a, b) => b[1].share - a[1].share).map(([v, m]) => [v.name, m.name,
      m.kind.replace('_', ' '), whole(m.calls), failures(m.failed), failures(m.shed),
      `${(100 * m.share).toFixed(1)}%`, mean(m.run_ms, m), mean(m.wait_ms, m)]));
  section('methods', services.flatMap(v => v.methods.map(m => [v.name, m.name, m.kind,
    whole(calls(m)), whole(m.refused), failures(m.failed), duration(m.mean_ms),
    duration(m.p99_ms)])));
  section('tables', services.flatMap(v => v.tables.map(t =>
    [v.name, t.name, whole(t.rows), bytes(t.bytes)])));
  section('indexes', services.flatMap(v => (v.indexes || []).map(i =>
    [v.name, i.name, `${i.declared_by} code`, indexState(i)])));
  section('watches', services.filter(v => v.watches?.runs).map(v =>
    [v.name, whole(v.watches.watchers), whole(v.watches.calls), whole(v.watches.runs)]));
}

function show(s) {
  document.title = `raftcs ${s.id}: ${s.role}`;
  at('title').textContent = `Node ${s.id} of cluster ${s.cluster.slice(0, 8)}`;
  at('state').replaceChildren(...headlines(s));
  const leads = s.leader === s.id;
  at('hint').textContent = (s.ready ? `This node ${s.reason}. ` : '')
    + (leads || !s.leader ? '' : "The leader's page shows commands and replication lag.");
  const spare = s.voters_to_spare < 0 ? 'no majority' : s.voters_to_spare;
  at('numbers').replaceChildren(...[['Role', s.role], ['Term', s.term], ['Committed', s.commit],
    ['Applied', s.applied], ['Sessions', s.sessions], ['Connections', s.connections],
    ['Failures tolerated', leads ? spare : '–'], ['Log', bytes(s.log_file_bytes)],
    ['Snapshot', bytes(s.snapshot_bytes)], ['Memory', bytes(s.memory_bytes)],
    ['Plugin memory', bytes(s.plugin_memory_bytes)]].map(([name, value]) => {
      const made = node('div', name, 'soft'), number = node('b', value);
      made.prepend(number);
      return made;
    }));
  at('members').replaceChildren(...s.members.map(m => row([
    `${m.id}${m.id === s.id ? ' (this)' : ''}`, m.leads ? 'leader' : m.role, m.address,
    leads ? (m.lag ? `${m.lag} entries` : 'none') : '–',
    reachability(m)])));
  showServices(s.services);
  const h = s.history;
  at('plots').replaceChildren(
    plot('Throughput', '/s', [{ name: 'commands', values: h.commands_per_s, color: '--a' },
      { name: 'queries', values: h.queries_per_s, color: '--b' }]),
    plot('Command latency', 'ms', [{ name: 'median', values: h.command_p50_ms, color: '--a' },
      { name: 'p99', values: h.command_p99_ms, color: '--b' }]),
    plot('Log entries applied', '/s', [{ name: 'entries', values: h.entries_per_s, color: '--a' }]),
    plot('Latency, p99', 'ms', [{ name: 'queries', values: h.query_p99_ms, color: '--a' },
      { name: 'log writes', values: h.log_write_p99_ms, color: '--b' }]));
}

async function turn() {
  try {
    show(await (await fetch('state')).json());
  } catch (error) {
    at('state').replaceChildren(
      node('p', 'The server is unreachable. This page is out of date.', 'bad'));
  }
  setTimeout(turn, 2000);
}
turn();
</script>
)html";
}

}  // namespace raftcs::server
