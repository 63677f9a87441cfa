// Changes to the cluster. Each asks for confirmation and shows the equivalent CLI command.
// @ts-check
import {cli, json, messageOf, session, silentSince} from "./api.js";
import {button, choice, commandLine, failure, form, h, note, row, show, stack} from "./dom.js";
import {shell} from "./format.js";
import {whyNotAdminister} from "./permissions.js";
import {data, poll} from "./state.js";

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} effect
 * @property {string} verb The label of the button that confirms.
 * @property {[string, HTMLElement][]} [fields]
 * @property {() => string} command Throws if a field is invalid.
 * @property {() => Promise<unknown>} run
 */

/** @param {Action} action @returns {Promise<void>} Ends when the dialog is first closed. */
export function askToConfirm(action) {
  const command = stack(commandLine(action.command()));
  const result = stack();
  const confirm = h("button", {class: "primary"}, action.verb);
  const cancel = button("Cancel", () => dialog.close(), {autofocus: !action.fields?.length});
  async function submit() {
    // A request that has been sent cannot be taken back.
    confirm.disabled = cancel.disabled = true;
    show(result, note("Waiting for the cluster…"));
    try {
      await action.run();
      dialog.close();
      poll(true);
    } catch (error) {
      show(result, failure(messageOf(error)));
      confirm.disabled = cancel.disabled = false;
      // Escape closes the dialog even while it waits, and the failure must not go unseen.
      if (!dialog.open) open();
    }
  }
  function open() {
    document.body.append(dialog);
    dialog.showModal();
  }
  const dialog = h("dialog", {"aria-label": action.title}, form("fields", submit,
    h("h1", {}, action.title), h("p", {}, action.effect),
    action.fields?.map(([label, input]) => h("label", {}, label, input)),
    note("Equivalent command:"), command, result, row(confirm, cancel)));
  dialog.addEventListener("input", () => {
    try {
      show(command, commandLine(action.command()));
    } catch (error) {
      show(command, failure(messageOf(error)));
    }
  });
  dialog.addEventListener("close", () => dialog.open || dialog.remove());
  open();
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve()));
}

/**
 * The button of an admin action. It is absent for a user who may not administer, and disabled
 * while the action cannot work.
 * @param {string} label @param {() => void} open
 * @param {string} obstacle Why the action cannot work now, if anything prevents it.
 * @param {import("./dom.js").Attributes} attributes
 */
export function actionButton(label, open, obstacle = "", attributes = {}) {
  const title = silentSince() !== null ? "The node does not answer." :
    data.status?.leader ? obstacle : "The cluster has no leader.";
  return !whyNotAdminister() && button(label, open, {...attributes, title, disabled: title !== ""});
}

/** Explains why a page has no actions. */
export const actionsNote = () => whyNotAdminister() !== "" && note(whyNotAdminister());

/** The replication factors that each kind accepts. @type {Record<string, number[]>} */
const REPLICAS = {consensus: [1, 3, 5], "primary-backup": [2, 3, 4, 5], chain: [2, 3, 4, 5],
  leaderless: [1, 2, 3, 4, 5]};

export function createKeyspace() {
  const taken = new Set(data.directory?.keyspaces.map((keyspace) => keyspace.database));
  let free = 16;
  while (taken.has(free)) free++;
  const name = h("input", {required: true, maxlength: 64, pattern: "[\\w.][\\w.\\-]*"});
  const database = h("input", {type: "number", required: true, min: 16, max: 65535, value: free});
  const api = choice(["redis", "etcd"]);
  const replication = choice(Object.keys(REPLICAS));
  const replicas = choice(["3"]);
  const partition = choice(["slots", "range"]);
  function offerValidSettings() {
    replication.disabled = api.value === "etcd";
    if (replication.disabled) replication.value = "consensus";
    partition.disabled = replication.disabled || replication.value === "leaderless";
    const [factors, chosen] = [REPLICAS[replication.value], replicas.value];
    show(replicas, factors.map((factor) => h("option", {}, factor)));
    replicas.value = factors.includes(Number(chosen)) ? chosen : "3";
  }
  for (const field of [api, replication]) field.addEventListener("input", offerValidSettings);
  offerValidSettings();
  askToConfirm({
    title: "Create a keyspace",
    effect: "Redis clients select the keyspace by its database number. etcd clients need a node " +
      "that serves it with --etcd.",
    verb: "Create",
    fields: [["Name", name], ["Database number", database], ["API", api],
      ["Replication", replication], ["Replicas", replicas], ["Partitioning", partition]],
    command: () => cli("keyspace", "create", name.value || "NAME", "--db", database.value,
      ...replication.disabled ? ["--api", api.value] : ["--replication", replication.value],
      "--replicas", replicas.value, ...partition.disabled ? [] : ["--partition", partition.value]),
    run: () => json("admin/keyspace/create", {
      name: name.value, database: Number(database.value), replicas: Number(replicas.value),
      ...replication.disabled ? {api: api.value} : {replication: replication.value},
      partition: partition.disabled ? undefined : partition.value}),
  });
}

/** Drains the node, or ends its draining. @param {import("./state.js").Placement} node */
export function drain({name, draining}) {
  const verb = draining ? "Undrain" : "Drain";
  askToConfirm({
    title: `${verb} ${name}`,
    effect: draining ? "The node receives replicas again." :
      "Its replicas move to other nodes in the background, and it stays a member.",
    verb,
    command: () => cli("node", verb.toLowerCase(), name),
    run: () => json("admin/node/change", {name, draining: !draining}),
  });
}

/** @param {import("./state.js").Shard} shard */
export function splitShard({id, keyspace, range}) {
  const at = h("input", {placeholder: "the middle of the load, or else of the slots or keys"});
  askToConfirm({
    title: `Split shard ${id} of ${keyspace}`,
    effect: `The shard holds ${range}. A split copies no data.`,
    verb: "Split",
    fields: [["First key or slot of the new shard", at]],
    command: () => cli("shard", "split", String(id), ...at.value ? [`--at=${at.value}`] : []),
    run: () => json("admin/shard/split", {shard: id, at: at.value || undefined}),
  });
}

/** The Redis address of the node that serves the page. An IPv6 host has brackets. */
function redisAddress() {
  const self = data.status?.nodes.find((node) => node.name === session?.node);
  const [, host, port] = /^(.*):(\d+)$/.exec(self?.redis || self?.redis_tls || "") ??
    ["", "HOST", "PORT"];
  return {host: host === "0.0.0.0" || host === "[::]" ? location.hostname : host, port,
    usesTls: !self?.redis && !!self?.redis_tls};
}

/** Without an address, redis-cli would reach another server. @param {string[]} words */
export function redisCli(words) {
  const {host, port, usesTls} = redisAddress();
  return shell(["redis-cli", ...usesTls ? ["--tls"] : [], "-h", host.replace(/^\[|]$/g, ""),
    "-p", port, ...words]);
}

/** @param {boolean} isFull */
export function backupCommand(isFull) {
  const {host, port, usesTls} = redisAddress();
  const keyFile = data.flags?.["encryption-key-file"];
  return shell(["ostraka", "backup", "create", data.backups?.directory ?? "DIR",
    "--endpoint", `${usesTls ? "rediss://" : ""}${host}:${port}`,
    ...keyFile ? ["--encryption-key-file", keyFile] : [], ...isFull ? ["--full"] : []]);
}

export function backUp() {
  const kind = choice(["incremental", "full"]);
  askToConfirm({
    title: "Back up the cluster",
    effect: `The backup is written to ${data.backups?.directory} on ${session?.node}. The first ` +
      "backup in a directory is always full.",
    verb: "Back up",
    fields: [["Kind", kind]],
    command: () => backupCommand(kind.value === "full"),
    run: () => json("admin/backup/create", {full: kind.value === "full"}),
  });
}
