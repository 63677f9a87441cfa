// Changes to the cluster. Each asks for confirmation and shows the equivalent CLI command.
// @ts-check
import {cli, isLoggedIn, json, messageOf, session} from "./api.js";
import {button, commandLine, failure, form, h, note, row, show, stack} from "./dom.js";
import {shell} from "./format.js";
import {data, poll} from "./state.js";

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} effect
 * @property {string} verb The label of the button that confirms.
 * @property {[string, HTMLInputElement | HTMLSelectElement][]} [fields]
 * @property {() => string} command
 * @property {() => Promise<unknown>} run
 * @property {string} [objection] Why it cannot be confirmed.
 */

/** @param {Action} action */
export function askToConfirm(action) {
  const command = stack(commandLine(action.command()));
  const result = stack(!!action.objection && failure(action.objection));
  const confirm = h("button", {class: "primary", disabled: !!action.objection}, action.verb);
  const cancel = button("Cancel", () => dialog.close(), {autofocus: !action.fields});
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
  dialog.addEventListener("input", () => show(command, commandLine(action.command())));
  dialog.addEventListener("close", () => dialog.open || dialog.remove());
  open();
}

/** @param {Action} action */
function administer(action) {
  let objection = "";
  if (!isLoggedIn()) {
    objection = "Actions need a login, and this node has no password. Run the command, or start " +
      "the nodes with --requirepass-file.";
  } else if (session?.role !== "admin") {
    objection = "Actions need the admin role.";
  }
  askToConfirm({...action, objection});
}

/** @param {...string} options */
const choice = (...options) => h("select", {}, options.map((text) => h("option", {}, text)));

export function createKeyspace() {
  const taken = new Set(data.directory?.keyspaces.map((keyspace) => keyspace.database));
  let free = 16;
  while (taken.has(free)) free++;
  const name = h("input", {required: true, maxlength: 64, pattern: "[\\w.][\\w.\\-]*"});
  const database = h("input", {type: "number", required: true, min: 16, max: 65535, value: free});
  const replication = choice("consensus", "primary-backup", "chain", "leaderless");
  const replicas = h("input", {type: "number", required: true, min: 1, max: 5, value: 3});
  const partition = choice("slots", "range");
  replication.addEventListener("input", () => {
    partition.disabled = replication.value === "leaderless";
  });
  administer({
    title: "Create a keyspace",
    effect: "Clients select the keyspace by its database number. Its replication kind and its " +
      "partitioning cannot be changed later.",
    verb: "Create",
    fields: [["Name", name], ["Database number", database], ["Replication", replication],
      ["Replicas", replicas], ["Partitioning", partition]],
    command: () => cli("keyspace", "create", name.value || "NAME", "--db", database.value,
      "--replication", replication.value, "--replicas", replicas.value,
      ...partition.disabled ? [] : ["--partition", partition.value]),
    run: () => json("admin/keyspace/create", {
      name: name.value, database: Number(database.value), replication: replication.value,
      replicas: Number(replicas.value), partition: partition.disabled ? undefined :
        partition.value}),
  });
}

/** Drains the node, or ends its draining. @param {import("./state.js").Placement} node */
export function drain({name, draining, irreplaceable}) {
  const verb = draining ? "Undrain" : "Drain";
  administer({
    title: `${verb} ${name}`,
    effect: draining ? "The node receives replicas again." :
      "Its replicas move to other nodes in the background, and it stays a member." +
      (irreplaceable ? ` No other node can take ${irreplaceable} of them, so the drain cannot ` +
        "finish until you add a node." : ""),
    verb,
    command: () => cli("node", verb.toLowerCase(), name),
    run: () => json("admin/node/change", {name, draining: !draining}),
  });
}

/** @param {import("./state.js").Shard} shard */
export function splitShard({id, keyspace, range}) {
  const at = h("input", {placeholder: "where the load is halved"});
  administer({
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
  const kind = choice("incremental", "full");
  administer({
    title: "Back up the cluster",
    effect: `The backup is written to ${data.backups?.directory} on ${session?.node}. The first ` +
      "backup in a directory is always full.",
    verb: "Back up",
    fields: [["Kind", kind]],
    command: () => backupCommand(kind.value === "full"),
    run: () => json("admin/backup/create", {full: kind.value === "full"}),
  });
}
