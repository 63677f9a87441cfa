// A site that `ostraka lab export --site` wrote (src/lab/web/static_site.h): no program answers, so
// a link is looked up in the list of the runs that are there. Pure.
// @ts-check
/** @import {RunRequest} from "./types.js" */
import {queryOf} from "./link.js";

/**
 * @typedef {{name: string, scenarios: {name: string}[]}} SiteProtocol
 * @typedef {{protocols: SiteProtocol[], runs: (RunRequest & {file: string})[]}} Site
 */

/** @param {RunRequest} request @returns {string[]} what differs from the scenario as written */
function differences({seed, set, interventions}) {
  return [...(seed === "1" ? [] : [`seed ${seed}`]), ...set.map((it) => it.join(" = ")),
    ...interventions];
}

/**
 * The protocols with those scenarios that are there as written, and in `changed` their other runs.
 * @param {Site} site
 * @returns {(SiteProtocol & {picture: string, changed: {request: RunRequest, text: string}[]})[]}
 */
export function catalogueOfSite(site) {
  return site.protocols.map((protocol) => {
    const runs = site.runs.filter((run) => run.protocol === protocol.name).map((request) =>
      ({request, text: differences(request).join(", ")}));
    return {...protocol, picture: `data/${protocol.name}.svg`,
      scenarios: protocol.scenarios.filter(({name}) =>
        runs.some(({request, text}) => request.scenario === name && text === "")),
      changed: runs.filter(({text}) => text !== "")};
  });
}

/** @param {Site} site @param {RunRequest} request @returns {string} the path of its file */
export function fileOfRun(site, request) {
  const {scenarios = []} = site.protocols.find((it) => it.name === request.protocol) ?? {};
  const wanted = queryOf({...request, scenario: request.scenario || scenarios[0]?.name,
    seed: String(BigInt(request.seed))});
  const found = site.runs.find((run) => queryOf(run) === wanted);
  if (found) return found.file;
  throw new Error("This run is not among the runs exported to this site. `ostraka lab serve` " +
    "runs any.");
}
