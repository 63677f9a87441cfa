// Shows the server's health findings. The console itself never decides what is wrong.
// @ts-check
import {silentSince} from "./api.js";
import {badge, card, commandLine, facts, h, note} from "./dom.js";
import {groupBy, plural, some} from "./format.js";
import {data, errors, keyspaceTitle, withoutInternalNames} from "./state.js";

/** @typedef {import("./state.js").Finding} Finding */
/** @typedef {import("./dom.js").Tone} Tone */

// So that one cause on 100 nodes does not hide the other findings.
const PER_KIND_MAX = 3;

/** @returns {{tone: Tone, sentence: string}} */
export function verdict() {
  const {health} = data;
  if (silentSince() !== null) return {tone: "", sentence: "The cluster's health is unknown."};
  if (health) {
    return {tone: health.status === "healthy" ? "ok" : health.status,
      sentence: withoutInternalNames(health.summary)};
  }
  return errors.health ? {tone: "critical", sentence: errors.health} :
    {tone: "info", sentence: "Loading…"};
}

/** @param {string} name Of a node or a keyspace. */
export const findingsAbout = (name) =>
  data.health?.findings.filter(({subject}) => subject === name) ?? [];

/** @param {...string} kinds */
export const findingsOfKind = (...kinds) =>
  data.health?.findings.filter(({kind}) => kinds.includes(kind)) ?? [];

/**
 * An unsharded database also has the findings of the meta shard.
 * @param {import("./state.js").Keyspace} keyspace
 */
export const findingsOfKeyspace = ({name, partition}) => [
  ...partition === "whole" ? findingsOfKind("no_quorum", "no_leader") : [], ...findingsAbout(name)];

/** @param {Finding[]} findings The most severe comes first. @returns {Tone} */
export const toneOf = (findings) => findings[0]?.severity ?? "ok";

/** @param {Finding} finding */
function findingView({kind, severity, summary, impact, advice, command}) {
  return h("div", {class: `finding ${severity}`, "data-kind": kind},
    h("p", {}, badge(severity, severity), " ", h("b", {}, withoutInternalNames(summary))),
    facts([["Effect on clients", impact], ["Next step", advice]]), commandLine(command));
}

/** @param {Finding[]} findings */
export function findingsCard(findings) {
  return findings.length > 0 && card("Findings",
    Array.from(groupBy(findings, ({kind}) => kind).values()).flatMap((alike) => {
      const rest = alike.slice(PER_KIND_MAX).map(({subject}) => keyspaceTitle(subject));
      return [...alike.slice(0, PER_KIND_MAX).map(findingView),
        rest.length > 0 && note(`${plural(rest.length, "more finding")} of this kind: ` +
          `${some(rest)}. "ostraka status" lists them.`)];
    }));
}
