// Turns the cluster's state into one sentence and a list of problems with their remedies.
// @ts-check
import {cli} from "./api.js";
import {plural, shell, some, sum} from "./format.js";
import {data, errors} from "./state.js";

/** @typedef {import("./dom.js").Tone} Tone */
/** @typedef {{tone: Tone, text: string, advice: string, command: string}} Problem */
/** @typedef {NonNullable<import("./state.js").Data["status"]>} Status */

// So that one cause on 100 nodes does not hide the other problems.
const PER_CAUSE_MAX = 3;

/** @param {Tone} tone @param {string} text @param {string} advice @param {string} command */
const problem = (tone, text, advice, command) => ({tone, text, advice, command});

/** @param {Problem[]} problems */
function limited(problems) {
  const rest = problems.length - PER_CAUSE_MAX;
  return rest <= 0 ? problems : [...problems.slice(0, PER_CAUSE_MAX),
    problem(problems[0].tone, `${plural(rest, "more problem")} of this kind.`, "", cli("status"))];
}

/** @param {Status} status */
function quorumProblems(status) {
  const down = status.nodes.filter((node) => !node.reachable).map((node) => node.name);
  if (status.leader !== null) {
    return limited(down.map((name) => problem("warning", `${name} is unreachable.`,
      "Start it again. If it is lost for good, remove it and join a new node:",
      cli("node", "remove", name))));
  }
  const voters = status.nodes.filter((node) => node.voter);
  if (2 * voters.filter((node) => node.reachable).length > voters.length) {
    return [problem("critical", "The cluster has no leader.",
      status.waiting_for ?? "An election is running.", cli("status"))];
  }
  return [problem("critical", `The cluster has lost its quorum: ${some(down)} cannot be reached.`,
    "Start these nodes again. Only if they are lost for good, stop a surviving node and build a " +
    "new cluster from its data, which can lose acknowledged writes:",
    shell(["ostraka", "recover", "--data-dir", "DIR"]))];
}

/** @param {Status} status */
function nodeProblems(status) {
  /** @param {(node: Status["nodes"][0]) => Problem | false} check */
  const each = (check) => limited(status.nodes.flatMap((node) => check(node) || []));
  return [
    ...each(({name, disk}) => disk === "full" && problem("critical", `The disk of ${name} is full.`,
      "Free space on it, or move its replicas away:", cli("node", "drain", name))),
    ...each(({name, disk}) => ["slow", "damaged", "failed"].includes(disk ?? "") &&
      problem("warning", `The disk of ${name} is reported as ${disk}.`,
        "Check the disk. To replace the node, first move its replicas away:",
          cli("node", "drain", name))),
    ...each(({name, clock}) => (clock === "differs" || clock === "fenced") &&
      problem("warning", `The clock of ${name} disagrees with the other nodes.`,
        "Turn on time synchronization on its machine:", "timedatectl set-ntp true")),
    ...each((node) => (node.consistency ?? "ok") !== "ok" &&
      problem("critical", `A consistency check on ${node.name} found different replicas.`,
        node.consistency_detail ?? "", cli("shard", "verify"))),
  ];
}

function shardProblems() {
  const {placement, directory} = data;
  const leaderless = placement?.without_leader ??
    sum(directory?.keyspaces ?? [], (keyspace) => keyspace.shards - keyspace.led);
  const weak = Math.max(placement?.under_replicated ?? 0, placement?.short_of_backups ?? 0);
  return [
    // Without a quorum, the meta shard must be recovered first.
    leaderless > 0 && data.status?.leader !== null &&
    problem("critical", `${plural(leaderless, "shard")} without a leader.`,
      "Start the missing nodes. If they are lost for good, see what a recovery would keep:",
      cli("shard", "recover", "--dry-run")),
    weak > 0 && problem("warning", `${plural(weak, "shard")} with too few replicas.`,
      "Start the missing nodes, or add a node to take their replicas:",
      shell(["ostraka", "server", "--name", "NAME", "--data-dir", "DIR", "--join",
        "PEER_ADDRESS"])),
    ...limited((placement?.shortcomings ?? []).map((text) =>
      problem("info", text, "Check the nodes' labels and free space:", cli("node", "list")))),
  ];
}

function replicationProblems() {
  const {standby, sites} = data;
  return [
    standby?.role === "fenced" && problem("critical", "This cluster is fenced.",
      "Its standby was promoted. Point the clients to the new primary.", cli("standby", "status")),
    !!standby?.error && problem("warning", "Standby replication is failing.", standby.error,
      cli("standby", "status")),
    ...limited((sites?.keyspaces ?? []).flatMap(({name, links}) => links.flatMap((link) =>
      link.error ? [problem("warning", `Keyspace ${name} is not receiving from site ${link.site}.`,
        link.error, cli("site", "status"))] : []))),
  ];
}

/** @returns {{tone: Tone, sentence: string, problems: Problem[]}} */
export function health() {
  const {status} = data;
  if (!status) {
    return errors.status ? {tone: "critical", sentence: errors.status, problems: []} :
      {tone: "info", sentence: "Loading…", problems: []};
  }
  const order = ["critical", "warning", "info"];
  const problems = [
    ...quorumProblems(status), ...nodeProblems(status), ...shardProblems(),
      ...replicationProblems(),
    !!status.unfinished_restore && problem("warning", "A restore has not finished.",
      "Run the same command again to resume it:", "ostraka backup restore DIR"),
    status.leader !== null && !!errors.placement && problem("warning",
      "The state of the shards is unknown.", errors.placement, cli("status")),
    ...limited((status.warnings ?? []).map((text) => problem("info", text, "", cli("status")))),
  ].flatMap((each) => each || []).sort((a, b) => order.indexOf(a.tone) - order.indexOf(b.tone));
  if (problems.length > 0 && problems[0].tone !== "info") {
    return {tone: problems[0].tone, sentence: problems[0].text, problems};
  }
  if (!data.placement) return {tone: "info", sentence: "Loading…", problems};
  const nodes = status.nodes.length === 1 ? "its node is" : `all ${status.nodes.length} nodes are`;
  const sentence = `The cluster is healthy: ${nodes} up, and every shard has a leader.`;
  return {tone: "ok", sentence, problems};
}
