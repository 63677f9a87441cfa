// Rates and latency percentiles from two readings of /metrics.
// @ts-check

/**
 * @typedef {object} Reading
 * @property {number} uptime In seconds, by the node's clock.
 * @property {number} reads
 * @property {number} writes
 * @property {Map<number, number>} buckets Commands of all kinds that took at most so many seconds.
 */

/** @param {string} text @returns {Reading} */
export function parseMetrics(text) {
  const reading = {uptime: 0, reads: 0, writes: 0, buckets: new Map()};
  for (const [, name, labels, figure] of text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)) {
    const value = Number(figure);
    if (name === "ostraka_uptime_seconds") reading.uptime = value;
    if (name === "ostraka_router_reads_total") reading.reads = value;
    if (name === "ostraka_router_writes_total") reading.writes = value;
    if (name === "ostraka_redis_command_seconds_bucket") {
      const bound = Number(/\ble="([^"]+)"/.exec(labels)?.[1].replace("+Inf", "Infinity"));
      reading.buckets.set(bound, (reading.buckets.get(bound) ?? 0) + value);
    }
  }
  return reading;
}

/**
 * In milliseconds, interpolated within its bucket; null if no command finished in between.
 * @param {Reading} before @param {Reading} after @param {number} fraction
 */
export function percentile(before, after, fraction) {
  const counts = Array.from(after.buckets, ([bound, total]) =>
    [bound, total - (before.buckets.get(bound) ?? 0)]).sort((a, b) => a[0] - b[0]);
  const rank = fraction * (counts.at(-1)?.[1] ?? 0);
  if (rank <= 0) return null;
  const index = counts.findIndex(([, total]) => total >= rank);
  const [lower, below] = counts[index - 1] ?? [0, 0];
  const [upper, total] = counts[index];
  if (upper === Infinity) return 1000 * lower;
  return 1000 * (lower + (upper - lower) * (rank - below) / (total - below));
}
