/** Measures one piece of work on two servers in alternating rounds, after V8 has compiled it. */
import { cpuNs, median } from '../../support/harness.mjs';

const MAX_WARM_UP_NS = 3e9;
const EXPENSIVE_WARM_UP_NS = 200e6;
const EXPENSIVE_REQUEST_NS = 50_000;
/** The warm-up ends after this many rounds in a row that were not clearly cheaper than the best one before. */
const STEADY_ROUNDS = 2;
const CLEARLY_CHEAPER = 0.93;

/** Returns the CPU time that a server uses during `work`. */
export async function cpuNsOf(server, work) {
  const beforeNs = cpuNs(...server.processes);
  await work();
  await server.settle();
  return cpuNs(...server.processes) - beforeNs;
}

/**
 * @param work `round(count)` returns `{ oursNs, stockNs, effortNs }`, where the effort includes unmeasured steps.
 *   A round has between `minCount` and `maxCount` requests, as many as take about `roundMs`. The warm-up has at least
 *   `warmUpCount` requests, unless they are expensive.
 * @returns the medians of the microseconds per request, and of their ratio
 */
export async function measureInRounds(work, { rounds, roundMs }) {
  const { round, minCount, maxCount, warmUpCount } = work;
  let count = minCount;
  let [bestNs, bestStockNs, steadyRounds, sent, spentNs] = [Infinity, Infinity, 0, 0, 0];
  // An expensive request spends its time in loops, which V8 compiles after few requests.
  const isExpensive = () =>
    minCount < maxCount && spentNs > EXPENSIVE_WARM_UP_NS && bestStockNs > EXPENSIVE_REQUEST_NS;
  while (
    (steadyRounds < STEADY_ROUNDS || (sent < warmUpCount && !isExpensive())) &&
    spentNs < MAX_WARM_UP_NS
  ) {
    const { oursNs, stockNs, effortNs } = await round(count);
    sent += count;
    spentNs += effortNs;
    steadyRounds = oursNs / count < bestNs * CLEARLY_CHEAPER ? 0 : steadyRounds + 1;
    bestNs = Math.min(bestNs, oursNs / count);
    bestStockNs = Math.min(bestStockNs, stockNs / count);
    const batches = Math.round((count * roundMs * 1e6) / effortNs / minCount);
    count = Math.max(minCount, Math.min(maxCount, batches * minCount));
  }
  const results = [];
  for (let index = 0; index < rounds; index++) results.push(await round(count));
  return {
    oursUs: median(results.map(({ oursNs }) => oursNs)) / count / 1000,
    stockUs: median(results.map(({ stockNs }) => stockNs)) / count / 1000,
    ratio: median(results.map(({ oursNs, stockNs }) => stockNs / oursNs)),
  };
}
