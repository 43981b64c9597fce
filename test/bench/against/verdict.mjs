/** Decides whether the rounds of a load show a change, or only noise. */
import { median } from '../support/harness.mjs';

/** With fewer rounds, chance alone puts all on one side too often. */
export const LEAST_ROUNDS = 6;
/** The chance that the true ratio lies above the spread, and likewise below it. */
const CHANCE = 0.025;
/** A smaller change is not worth a search. */
const LEAST_CHANGE = 1.05;
/** A spread that allows a greater change does not show that the cost is the same. */
const HIDDEN_CHANGE = 1.1;

/** @param ratios for each round the former cost divided by the present one */
export function compare(ratios) {
  const sorted = ratios.toSorted((a, b) => a - b);
  const outlierCount = outliersAmong(sorted.length);
  const spread = [sorted[outlierCount], sorted.at(-1 - outlierCount)];
  const ratio = median(sorted);
  const isWithin = (change) => (each) => Math.max(each, 1 / each) < change;
  if (isWithin(LEAST_CHANGE)(ratio))
    return { ratio, spread, verdict: spread.every(isWithin(HIDDEN_CHANGE)) ? 'same' : 'unclear' };
  const isClear = sorted.length >= LEAST_ROUNDS && (spread[0] > 1 || spread[1] < 1);
  return { ratio, spread, verdict: isClear ? (ratio < 1 ? 'slower' : 'faster') : 'unclear' };
}

/** A regression fails the comparison. So does one that has decided nothing, because a release relies on the status. */
export function exitStatusOf(verdicts) {
  const isDecided = verdicts.some((verdict) => verdict === 'same' || verdict === 'faster');
  return verdicts.includes('slower') ? 1 : isDecided ? 0 : 2;
}

/** The rounds at each end that the sign test leaves out of the confidence interval of the median. */
function outliersAmong(roundCount) {
  let [count, chance, total] = [0, 0.5 ** roundCount, 0.5 ** roundCount];
  for (; ; count++) {
    chance *= (roundCount - count) / (count + 1);
    total += chance;
    if (total > CHANCE || chance === 0) return count;
  }
}
