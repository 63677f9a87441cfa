// The parts of a run (docs/formats/lab-run.md, as readRun fills it in) that typed modules ask for.
// No code: this is for the type checker.
// @ts-check

/**
 * @typedef {object} Log
 * @property {number} first
 * @property {[term: string, value: string][]} cells
 * @property {number} durable
 * @property {number} committed
 * @property {number} [cut_from]
 */

/**
 * @typedef {object} Cell
 * @property {number} index
 * @property {string} term
 * @property {string} value
 * @property {"committed" | "stored" | "pending" | "gap" | "cut"} kind
 */

/**
 * @typedef {object} RunEvent
 * @property {number} id
 * @property {number} time
 * @property {string} kind
 * @property {string} [topic]
 * @property {string} [process]
 * @property {string} [message]
 * @property {string[]} sent
 * @property {Record<string, string>} state
 * @property {Log} [log]
 */

/**
 * @typedef {object} RunMessage
 * @property {string} id
 * @property {string} kind
 * @property {number} sent
 * @property {number} ends
 * @property {string} fate
 * @property {boolean} [routine]
 */

/**
 * @typedef {object} Run
 * @property {RunEvent[]} events
 * @property {RunMessage[]} messages
 * @property {number} endTime
 * @property {{text: string, by: string, acted: boolean}[]} interventions
 * @property {{verdict: string, expected?: string, events?: number[]}[]} properties
 */

/**
 * @typedef {object} RunRequest
 * @property {string} protocol
 * @property {string} scenario
 * @property {string} seed
 * @property {[name: string, value: string][]} set
 * @property {string[]} interventions
 */
