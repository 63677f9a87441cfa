// The page of one node.
// @ts-check
import {actionButton, actionsNote, drain} from "./actions.js";
import {card, facts, h, link, note, row, show, spread, stack, table} from "./dom.js";
import {findingsAbout, findingsCard} from "./findings.js";
import {duration, plural} from "./format.js";
import {lastSeen, nodeBadges, nodeFacts, zoneOf} from "./nodes.js";
import {absence, data, members} from "./state.js";

/** @typedef {import("./nodes.js").ClusterNode} ClusterNode */

/** @param {string} name */
function roundTrips(name) {
  if (!data.health) return note(absence("health"));
  const contacts = new Map(data.health.nodes.map((node) => [node.name, node.round_trips_ms]));
  /** @param {string} from @param {string} to */
  function measured(from, to) {
    const ms = contacts.get(from)?.[to];
    return ms === null ? h("span", {class: "error"}, "no answer") : duration(ms);
  }
  return table(["Node", "Zone", `Measured by ${name}`, "Measured by the other node"],
    members().filter((peer) => peer.name !== name).map((peer) => [link("nodes", peer.name),
      zoneOf(peer), measured(name, peer.name), measured(peer.name, name)]),
    "The cluster has no other node.");
}

/** Why a drain could not finish, if anything prevents it. @param {ClusterNode} node */
function drainObstacle({draining, irreplaceable}) {
  if (draining) return "";
  if (data.status?.nodes.length === 1) return "The only node cannot be drained.";
  return irreplaceable ? "The node cannot be drained until you add a node: no other node can " +
    `take ${plural(irreplaceable, "replica")}.` : "";
}

/** @param {ClusterNode} node */
function details(node) {
  const obstacle = drainObstacle(node);
  return [
    spread(row(h("h1", {}, node.name), nodeBadges(node)), data.placement &&
      actionButton(node.draining ? "Undrain" : "Drain", () => drain(node), obstacle)),
    actionsNote() || (obstacle !== "" && note(obstacle)),
    findingsCard(findingsAbout(node.name)),
    h("div", {class: "grid"},
      card("State", facts([["Last seen", lastSeen(node)], ...nodeFacts(node),
        ["Peer address", node.peer],
        ["Meta shard", node.reachable &&
          `${node.role}, ${plural(node.lag ?? 0, "log record")} behind`]])),
      card("Round trips", roundTrips(node.name)))];
}

/** @param {string} name @returns {import("./state.js").Page} */
export function nodePage(name) {
  const root = stack();
  function update() {
    const node = members().find((member) => member.name === name);
    show(root, node ? details(node) :
      note(data.status ? `No node is named ${name}.` : absence("status")));
  }
  return {root, update, sources: ["placement"]};
}
