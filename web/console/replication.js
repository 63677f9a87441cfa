// The lag of everything that follows the cluster: change streams, the standby and other sites.
// @ts-check
import {card, facts, h, note, show, stack, table} from "./dom.js";
import {findingsCard, findingsOfKind} from "./findings.js";
import {count, duration} from "./format.js";
import {absence, data} from "./state.js";

function standbyCard() {
  const {standby} = data;
  if (!standby?.paired) {
    return card("Standby", note(standby ? "This cluster is not paired." : absence("standby")));
  }
  return card("Standby", facts([["Role", standby.role], ["State", standby.state],
    ["Lag", duration(standby.lag_ms)], ["Mode", standby.mode],
    ["Paired with", standby.peer.join(", ")], ["Error", standby.error]]));
}

/** @returns {import("./state.js").Page} */
export function replicationPage() {
  const root = stack();
  const update = () => show(root, h("h1", {}, "Replication lag"),
    findingsCard(findingsOfKind("change_stream_lagging", "standby_failing", "site_failing")),
    card("Change streams", table(["Node", "Streams", "Slowest keyspace", "Lag"],
      (data.status?.nodes ?? []).filter((node) => node.change_streams).map((node) =>
        [node.name, node.change_streams, node.changes_keyspace, duration(node.changes_lag_ms)]),
      data.status ? "No client is reading a change stream." : absence("status"))),
    standbyCard(),
    card("Sites", table(["Keyspace", "Site", "State", "Lag", "Conflicts", "Error"],
      (data.sites?.keyspaces ?? []).flatMap(({name, links}) => links.map((link) =>
        [name, link.site, link.state, duration(link.lag_ms), count(link.conflicts), link.error])),
      data.sites ? "There are no multi-leader keyspaces." : absence("sites"))));
  return {root, update, sources: ["standby", "sites"]};
}
