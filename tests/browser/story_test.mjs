// Tests the viewer's presentation logic without a browser: folds, the opening position, logs and
// sites.
import assert from "node:assert/strict";
import test from "node:test";
import {foldsOf, foldText} from "../../web/lab/folds.js";
import {layOut} from "../../web/lab/layout.js";
import {linkOf, parseLink} from "../../web/lab/link.js";
import {cellsOf} from "../../web/lab/logs.js";
import {openingOf} from "../../web/lab/opening.js";
import {readRun, StateCursor} from "../../web/lab/run.js";
import {catalogueOfSite, fileOfRun} from "../../web/lab/site.js";

const MS = 1000;
const OPTIONS = {width: 1000, scale: 1, measure: (text) => text.length * 7};

function runOf(events, more = {}) {
  return readRun({format: "ostraka-lab-run", version: 1, processes: [{name: "a"}, {name: "b"}],
    end: {time: 1100 * MS}, ...more,
    events: [{time: 0, kind: "start"}, ...events].sort((one, two) => one.time - two.time)
      .map((event, i) => ({id: i + 1, process: "a", ...event}))});
}

// Ten heartbeats from a to b; beat.N is sent at N * 100 ms and takes 10 ms.
function beating({events = [], received = {}, ...more} = {}) {
  const messages = Array.from({length: 10}, (_, i) => ({id: `beat.${i + 1}`, from: "a", to: "b",
    sent: (i + 1) * 100 * MS, ends: ((i + 1) * 100 + 10) * MS, fate: "delivered", routine: true,
    kind: "heartbeat"}));
  return runOf([...events, ...messages.flatMap(({id, sent, ends}) => [
    {time: sent, kind: "timer", sent: [id]},
    {time: ends, kind: "receive", process: "b", message: id, ...received[id]}])],
  {messages, ...more});
}

const spans = (run) => foldsOf(run).map((it) => [it.from / MS, it.to / MS, it.messages.length]);

test("heartbeats fold into one row that tells the time left out", () => {
  const run = beating();
  run.messages[3].fate = "lost";
  const layout = layOut(run, OPTIONS);
  assert.deepEqual(layout.breaks.map((it) => [it.text, foldText(it.fold)]),
    [["+1.10 s", "10 heartbeats, 1 lost"]]);
  assert.deepEqual([layout.messages.length, layout.moments], [0, [0, 1100 * MS]]);
  const open = layOut(run, {...OPTIONS, isOpen: () => true});
  assert.deepEqual([open.messages.length, open.moments, open.hasFolds], [10, run.moments, true]);
  assert.ok(layout.height * 5 < open.height);
  assert.equal(open.breaks[1].text, "+90 ms");
});

test("what a reader may ask about is not folded", () => {
  const around = [[0, 500, 4], [510, 1100, 5]];
  assert.deepEqual(spans(beating({received: {"beat.5": {state: {role: "follower"}}}})), around);
  assert.deepEqual(spans(beating({interventions: [{text: "delay beat.5 1ms"}]})), around);
  assert.deepEqual(spans(beating({properties: [{verdict: "violated", events: [11]}]})), around);
  assert.deepEqual(spans(beating({events: [{time: 505 * MS, kind: "crash"}]})), around,
    "a heartbeat under way at a crash is drawn");
  const run = beating();
  run.messages.forEach((message) => { message.routine = false; });
  assert.deepEqual(spans(run), []);
});

test("timers that change nothing fold", () => {
  const ticks = (count) => Array.from({length: count}, (_, i) => ({time: i + 1, kind: "timer"}));
  assert.deepEqual(foldsOf(runOf(ticks(3))), []);
  assert.deepEqual(foldsOf(runOf(ticks(4))).map(foldText), ["4 idle steps"]);
});

test("a run opens where it is decided, or at its start", () => {
  const crash = {text: "crash a at 250ms", by: "scenario", acted: true};
  const drop = {text: "drop beat.7", by: "user", acted: true};
  const violated = (expected) => [{verdict: "violated", expected, events: [19, 3]}];
  const at = (more) => openingOf(beating(more)) / MS;
  assert.equal(at({properties: [{verdict: "held", events: [5]}]}), 0);
  assert.equal(at({interventions: [{...crash, text: "crash b at 0ms"}, crash]}), 250);
  assert.equal(at({events: [{time: 333 * MS, kind: "pause"}]}), 333, "of the simulator");
  assert.equal(at({interventions: [crash], properties: violated("violated")}), 910);
  assert.equal(at({interventions: [crash, drop], properties: violated("violated")}), 700);
  assert.equal(at({interventions: [crash, drop], properties: violated("held")}), 910);
  assert.equal(at({interventions: [crash, {...drop, acted: false}]}), 250);
});

test("a run without faults opens when a split has reached the parent's replicas", () => {
  const shows = (ms, process, shard) =>
    ({time: ms * MS, kind: "output", process, state: {[`shard ${shard}`]: "follower"}});
  const asked = [shows(1, "a", 2), shows(1, "b", 2),
    {time: 20 * MS, kind: "input", topic: "split"}];
  const done = [...asked, shows(25, "a", 3), shows(27, "b", 3), shows(90, "a", 3)];
  const at = (events) => openingOf(runOf(events)) / MS;
  assert.equal(at(done), 27);
  assert.equal(at(asked), 20);
  assert.equal(at([...done, {time: 50 * MS, kind: "crash"}]), 50);
});

test("a link can name the end", () => {
  const {request, time} = parseLink("?protocol=p&t=end");
  assert.equal(linkOf(request, time, null), "?protocol=p&seed=1&t=end");
});

const logOf = (text, more) => ({first: 1, durable: 9, committed: 1, ...more,
  cells: text.split(" ").map((cell) => cell.split(":"))});
const logged = (...logs) => runOf(logs.map((log, i) => ({time: i + 1, kind: "durable", log})));

test("cells are committed, stored, pending or missing", () => {
  const cells = cellsOf(logOf("1:a 1:b : 2:c", {first: 4, committed: 4, durable: 5}));
  assert.deepEqual(cells.map((it) => `${it.index} ${it.kind}`),
    ["4 committed", "5 stored", "6 gap", "7 pending"]);
  for (const log of [null, {}, logOf("1"), logOf("1:a", {first: "1"})]) {
    assert.throws(() => logged(log), /a log that cannot be read/);
  }
});

test("a suffix that is cut is shown until other entries come", () => {
  const run = logged(logOf("1: 1:x 1:y"), logOf("1: 2:", {cut_from: 2}),
    logOf("1: 2:", {committed: 2}), logOf("1: 2: 2:z"));
  const cursor = new StateCursor(run);
  assert.deepEqual([1, 2, 3, 4, 2].map((time) => cursor.seek(time)[0].lost.map((it) => it.value)),
    [[], ["x", "y"], ["x", "y"], [], ["x", "y"]]);
  const strips = layOut(run, OPTIONS).groups.filter((group) => group.strip);
  assert.deepEqual(strips.map(({strip}) => strip.cells.map((it) => it.kind)),
    [["committed", "cut", "cut"]]);
});

test("a slot is lost when its value is, not by a higher ballot or a snapshot", () => {
  const before = logOf("1.1:x 1.1:y");
  assert.equal(logged(before, logOf("1.1:x 2.2:y")).logCuts.size, 0);
  assert.equal(logged(before, logOf("1.1:y", {first: 2})).logCuts.size, 0);
  assert.equal(logged(before, logOf("1.1:x 2.2:")).logCuts.size, 1);
});

test("a site finds the runs that it has, and lists no other", () => {
  const plain = {protocol: "p", scenario: "two", seed: "1", set: [], interventions: []};
  const changed = {...plain, scenario: "one", seed: "7", set: [["loss", "5"]]};
  const site = {protocols: [{name: "p", scenarios: [{name: "one"}, {name: "two"}]}],
    runs: [{...plain, file: "plain"}, {...changed, file: "changed"}]};
  assert.equal(fileOfRun(site, plain), "plain");
  assert.equal(fileOfRun(site, {...changed, scenario: "", seed: "07"}), "changed");
  assert.throws(() => fileOfRun(site, {...plain, seed: "2"}), /not among the runs/);
  assert.throws(() => fileOfRun(site, {...plain, protocol: "q", scenario: ""}),
    /not among the runs/);
  const [protocol] = catalogueOfSite(site);
  assert.deepEqual(protocol.scenarios, [{name: "two"}]);
  assert.deepEqual(protocol.changed.map((it) => it.text), ["seed 7, loss = 5"]);
});
