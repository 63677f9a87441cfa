// The guided tour: runs to look at in an order that teaches, with a few sentences each. Data; a
// stop whose protocol or scenario this program does not have is left out.
import {button, byId, el, show} from "./dom.js";

export const STOPS = [
  {protocol: "two_generals", scenario: "last_messenger",
    title: "Agreement is impossible",
    text: "Two generals win only if both attack, and any messenger may be captured. Here the " +
      "last messenger is captured, and his sender attacks alone. Drop the order as well, " +
      "and neither attacks: safe, but useless. More confirmations only move the doubt to a " +
      "later messenger."},
  {protocol: "two_generals", scenario: "many_messengers",
    title: "Near certainty is possible",
    text: "Forty messengers carry the same order, and 30 % are captured. Success is not " +
      "certain, but very likely. Every system that retries a message until it is " +
      "acknowledged relies on this."},
  {protocol: "basic_paxos", scenario: "one_proposer",
    title: "A majority remembers",
    text: "One proposer and three acceptors. The proposer asks first for promises, then for " +
      "acceptance; a majority is enough. Drop one accept message, and the value is still " +
      "chosen. Drop two, and the proposer retries with a higher number and the same value."},
  {protocol: "basic_paxos", scenario: "worked_example",
    title: "Two proposers, one value",
    text: "Proposer 2 has the higher number. It learns that an acceptor has already accepted a " +
      "value, and adopts that value instead of its own. This rule is the core of Paxos."},
  {protocol: "basic_paxos", scenario: "forgetful_acceptor",
    title: "Safety needs stable storage",
    text: "An acceptor loses its state in a crash, so two majorities choose different values. " +
      "The checker finds the violation, and the events that prove it are ringed in the " +
      "diagram."},
  {protocol: "basic_paxos", scenario: "duel",
    title: "Safe, but no progress",
    text: "Two proposers preempt each other forever. Safety holds, but nothing is decided, so " +
      "the verdict on termination stays open. Crash one proposer and watch the other " +
      "finish."},
  {protocol: "basic_paxos", scenario: "duel_back_off",
    title: "Random backoff ends the duel",
    text: "The same two proposers, but a rejected proposer waits for a random time. Change the " +
      "seed: the duel ends differently each time, but it ends."},
  {protocol: "two_phase_commit", scenario: "blocked",
    title: "All or nothing",
    text: "A commit needs a yes from every participant, not only from a majority. Here the " +
      "coordinator crashes between the two phases, and the participants block, holding " +
      "their locks. Restart the coordinator to unblock them."},
  {protocol: "multi_paxos", scenario: "pipelined",
    title: "From one value to a log",
    text: "A leader asks for promises once, for all future entries. Each entry then needs one " +
      "round trip, and several can be in flight at once. This is a production engine that " +
      "Ostraka's servers can run."},
  {protocol: "raft", scenario: "leader_crash",
    title: "A log under one leader",
    text: "Ostraka's production Raft. The leader crashes during a write. A new leader is " +
      "elected and continues from the majority's log, and the old leader becomes a follower " +
      "when it restarts."},
  {protocol: "raft", scenario: "partition_old_leader",
    title: "A log that survives",
    text: "A leader that is partitioned from the majority cannot commit, even while it still " +
      "considers itself leader. Add your own crashes and partitions: acknowledged writes " +
      "are never lost."},
  {protocol: "primary_backup", scenario: "performance_loses",
    title: "Two replicas, and the price of speed",
    text: "There is no majority here: a directory records which node is primary. This primary " +
      "acknowledges a write before its backup has it, and crashes; the backup is promoted " +
      "without the write. Choose another mode under Parameters."},
  {protocol: "leaderless", scenario: "siblings",
    title: "No leader at all",
    text: "Both sides of a partition accept a write to the same shopping cart. Neither write is " +
      "lost: the next reader gets both values as siblings and replaces them with one value."},
  {protocol: "shards", scenario: "split_and_move",
    title: "More data than one node can hold",
    text: "Four real nodes. A shard has just been split; next, the replicas on n1 move to n4 " +
      "while clients keep writing. The header of each node shows its shards and their key " +
      "ranges. Crash n4 during the move: no write is lost, but the move cannot finish."},
];

// catalogue: [{name, scenarios: [{name}]}].
export function stopsOf(catalogue) {
  return STOPS.filter((stop) => catalogue.some((protocol) => protocol.name === stop.protocol &&
    (stop.scenario === "" || protocol.scenarios.some((each) => each.name === stop.scenario))));
}

export function requestOfStop(stop) {
  return {protocol: stop.protocol, scenario: stop.scenario, seed: "1", set: [], interventions: []};
}

// `number` counts from 1; null hides the tour. go(number or null) moves on.
export function showTour(stops, number, go) {
  const place = byId("tour");
  show(place, number !== null);
  if (number === null) return;
  const stop = stops[number - 1];
  place.replaceChildren(
    el("div", {class: "tour-text"},
      el("p", {}, el("span", {class: "dim"}, `${number} of ${stops.length} `),
        el("strong", {}, stop.title)),
      el("p", {}, stop.text)),
    el("div", {class: "tour-steps"},
      button("Back", () => go(number - 1), {disabled: number === 1}),
      number < stops.length ? button("Next", () => go(number + 1), {class: "main"})
        : button("Done", () => go(null), {class: "main"}),
      button("Leave", () => go(null), {class: "plain link"})));
}
