// The keyspaces with their guarantees, and the lag of everything that follows them.
// @ts-check
import {createKeyspace} from "./actions.js";
import {
  badge, button, card, facts, filterBox, h, note, row, show, spread, stack, table,
} from "./dom.js";
import {bytes, count, duration, plural} from "./format.js";
import {absence, data} from "./state.js";

const CARDS_MAX = 50;

/** Eviction qualifies the guarantees. @param {import("./state.js").SizeLimit} limit */
function limitText({maxmemory, maxmemory_policy: policy}) {
  return `${bytes(maxmemory)}; above it, ` +
    (policy === "noeviction" ? "writes are refused" : `keys are evicted (${policy})`);
}

function unshardedCard() {
  const sharded = new Set(data.directory?.keyspaces.map((keyspace) => keyspace.database));
  const limits = data.directory?.limits.filter(({database}) => !sharded.has(database)) ?? [];
  return card(spread(h("h2", {}, "Databases 0 to 15"), h("a", {href: "#keys/0"}, "Browse keys")),
    note("Unless they are listed above, they are in the meta shard. A write is acknowledged " +
      "when it is on the disks of a majority of the voters, and reads are linearizable."),
    limits.length > 0 &&
      facts(limits.map((limit) => [`Size limit of database ${limit.database}`, limitText(limit)])));
}

/** @param {import("./state.js").Keyspace} keyspace */
function keyspaceCard(keyspace) {
  const {name, promises, move, shards} = keyspace;
  const limit = data.directory?.limits.find(({database}) => database === keyspace.database);
  return card(
    spread(
      row(h("h2", {}, name), badge(keyspace.api ?? `database ${keyspace.database}`),
        badge([keyspace.replication ?? "consensus", keyspace.mode].filter(Boolean).join(", "),
          "info"),
        badge(plural(keyspace.replicas, "replica")), badge(keyspace.partition),
        keyspace.led < shards && badge(`${shards - keyspace.led} without a leader`, "critical"),
        move && badge(`moving to ${move.to}: ${move.step}, ${plural(move.keys, "key")}`,
          "moving")),
      row(shards > 0 && [note(`${bytes(keyspace.bytes)} · ${count(keyspace.operations)} ops/s`),
        h("a", {href: `#shards/keyspace=${name}`}, plural(shards, "shard"))],
      !keyspace.api && h("a", {href: `#keys/${keyspace.database}`}, "Browse keys"))),
    facts([["Writes", promises.write], ["Reads", promises.read],
      ["Data loss", promises.loss], ["Outage", promises.outage],
      ["Size limit", limit && limitText(limit)]]));
}

/** @returns {import("./state.js").Page} */
export function keyspacesPage() {
  const filter = filterBox("Filter by name", update);
  const cards = stack();
  function update() {
    const found = data.directory?.keyspaces.filter(({name}) => name.includes(filter.value)) ?? [];
    show(cards, !data.directory && note(absence("directory")),
      found.slice(0, CARDS_MAX).map(keyspaceCard),
      found.length > CARDS_MAX &&
        note(`Use the filter to see ${plural(found.length - CARDS_MAX, "more keyspace")}.`),
      unshardedCard());
  }
  const create = button("Create keyspace", createKeyspace, {class: "primary"});
  return {root: stack(spread(h("h1", {}, "Keyspaces"), row(filter, create)), cards), update};
}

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
    card("Change streams", table(["Node", "Streams", "Slowest keyspace", "Lag"],
      (data.status?.nodes ?? []).filter((node) => node.change_streams).map((node) =>
        [node.name, node.change_streams, node.changes_keyspace, duration(node.changes_lag_ms)]),
      data.status ? "No client is reading a change stream." : absence("status"))),
    standbyCard(),
    card("Sites", table(["Keyspace", "Site", "State", "Lag", "Conflicts", "Error"],
      (data.sites?.keyspaces ?? []).flatMap(({name, links}) => links.map((link) =>
        [name, link.site, link.state, duration(link.lag_ms), count(link.conflicts), link.error])),
      data.sites ? "There are no multi-leader keyspaces." : absence("sites"))));
  return {root, update};
}
