// Real nodes on loopback for the tests of the web console.
import {spawn} from "node:child_process";
import {once} from "node:events";
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from "node:fs";
import {connect, createServer} from "node:net";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {createInterface} from "node:readline";
import {setTimeout as pause} from "node:timers/promises";
import {decode, encode} from "../../web/console/resp.js";
import {ostraka} from "./harness.mjs";

export async function until(what, check) {
  const deadline = Date.now() + 90_000;
  while (!await check()) {
    if (Date.now() > deadline) throw new Error(`timed out: ${what}`);
    await pause(200);
  }
}

async function freeAddresses(count) {
  const servers = Array.from({length: count}, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

export class Cluster {
  folder = mkdtempSync(join(tmpdir(), "ostraka-console-"));
  nodes = [];

  // One node for each zone. `flagsOf(index)` returns further flags.
  async start(zones, password, flagsOf = () => []) {
    this.password = password;
    const addresses = await freeAddresses(3 * zones.length);
    const members = zones.map((_, i) => `n${i + 1}=${addresses[3 * i]}`).join(",");
    const passwordFile = join(this.folder, "password");
    writeFileSync(passwordFile, password, {mode: 0o600});
    await Promise.all(zones.map(async (zone, i) => {
      const [, redis, http] = addresses.slice(3 * i);
      const child = spawn(ostraka(), ["server", "--name", `n${i + 1}`, "--cluster", members,
        "--data-dir", join(this.folder, `n${i + 1}`), "--redis", redis, "--http", http,
        "--label", `zone=${zone}`, "--log-level", "error", ...flagsOf(i),
        ...password ? ["--requirepass-file", passwordFile] : []],
      {stdio: ["ignore", "pipe", "inherit"]});
      this.nodes.push({child, redis, http, ended: once(child, "exit")});
      for await (const line of createInterface({input: child.stdout})) {
        if (line.startsWith("ready to serve")) return;
      }
      throw new Error(`n${i + 1} did not start`);
    }));
    this.url = `http://${this.nodes[0].http}/`;
    await until("the cluster has a leader and the newest version", async () => {
      const {leader, nodes} = await (await this.fetch("status")).json();
      return leader && nodes.every((n) => n.reachable &&
        n.cluster_version === n.cluster_version_known);
    });
  }

  fetch(path, body, headers = {}) {
    const login = this.password ? {authorization: `Bearer ${this.password}`} : {};
    return fetch(this.url + path,
      {method: body ? "POST" : "GET", body, headers: {...login, ...headers}});
  }

  async admin(path, body) {
    const response = await this.fetch(`admin/${path}`, body && JSON.stringify(body));
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  }

  async redis(database, ...commands) {
    const response = await this.fetch(`console/command?db=${database}`, encode(commands));
    if (!response.ok) throw new Error(await response.text());
    return decode(new Uint8Array(await response.arrayBuffer()));
  }

  // Opens a Redis connection that has used the database. It ends with the node.
  async connect(database) {
    const [host, port] = this.nodes[0].redis.split(":");
    const socket = connect(Number(port), host).on("error", () => {});
    socket.write(`AUTH ${this.password}\r\nSELECT ${database}\r\nEXISTS key\r\n`);
    await once(socket.resume(), "data");
  }

  // Creates the administrator of the manual's example, and returns the arguments of logIn().
  async addExampleAdministrator() {
    const manual = readFileSync(new URL("../../docs/redis/users.md", import.meta.url), "utf8");
    const words = /^ACL SETUSER .* role=admin.*$/m.exec(manual)[0].split(" ");
    await this.admin("user/set", {name: words[2], rules: words.slice(3)});
    return [words.find((word) => word.startsWith(">")).slice(1), words[2]];
  }

  async kill(index) {
    this.nodes[index].child.kill("SIGKILL");
    await this.nodes[index].ended;
  }

  async end() {
    await Promise.all(this.nodes.map((_, i) => this.kill(i)));
    rmSync(this.folder, {recursive: true, force: true});
  }
}
