// A histogram of a member's /metrics: [[upper bound in ms, count so far], …].
'use strict';

const { round } = require('./figures.js');

function bucketsOf(metrics, family) {
  const lines = metrics.matchAll(new RegExp(`^${family}_bucket\\{.*?le="([^"]+)"\\} (\\d+)$`, 'gm'));
  const buckets = new Map();
  for (const [, le, count] of lines) {
    const bound = le === '+Inf' ? Infinity : Number(le) * 1000;
    buckets.set(bound, (buckets.get(bound) ?? 0) + Number(count));
  }
  return [...buckets];
}

/** The sum of all series of that name. */
const totalOf = (metrics, name) =>
  [...metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))]
    .reduce((sum, [, value]) => sum + Number(value), 0);

/** As Prometheus estimates it: evenly spread within a bucket. */
function quantileOf(buckets, share) {
  const wanted = share * buckets.at(-1)[1];
  const at = buckets.findIndex(([, count]) => count >= wanted);
  const [low, below] = at === 0 ? [0, 0] : buckets[at - 1];
  const [high, count] = buckets[at];
  if (!Number.isFinite(high)) return Infinity;
  return round(low + ((high - low) * (wanted - below)) / (count - below || 1), 3);
}

/** Of what was observed between two scrapes, in ms. Scrapes of several members may be joined. */
function between(before, after, family) {
  const first = bucketsOf(before, family);
  const buckets = bucketsOf(after, family).map(([bound, count], i) => [bound, count - first[i][1]]);
  const count = buckets.at(-1)[1];
  const sum = 1000 * (totalOf(after, `${family}_sum`) - totalOf(before, `${family}_sum`));
  const [median, p99] = [0.5, 0.99].map((share) => quantileOf(buckets, share));
  return { count, mean: round(sum / count, 3), median, p99 };
}

module.exports = { between, totalOf };
