/** Summarizes and prints the results. A ratio is the stock server's cost divided by ours, so above 1 is better. */
import { table } from '../../support/harness.mjs';

const WORST_COUNT = 5;

/** Jobs are not commands, so they do not count here. Returns null without any command. */
export function summarize(results) {
  const sorted = results.filter(({ group }) => group !== 'jobs').sort((a, b) => a.ratio - b.ratio);
  if (sorted.length === 0) return null;
  const quantile = (share) => sorted[Math.round((sorted.length - 1) * share)].ratio;
  return {
    caseCount: sorted.length,
    geometricMean: Math.exp(sorted.reduce((sum, { ratio }) => sum + Math.log(ratio), 0) / sorted.length),
    quartiles: [0.25, 0.5, 0.75].map(quantile),
    worst: sorted.slice(0, WORST_COUNT),
  };
}

const fixed = (number) => number.toFixed(2);
const labelOf = ({ name, size }) => (size === 'large' ? `${name}, large` : name);
const worstOf = ({ worst }) => worst.map((each) => `${labelOf(each)} ${fixed(each.ratio)}`).join('; ');

export function caseLine(result) {
  const [ours, stock] = [result.oursUs, result.stockUs].map((us) => fixed(us).padStart(9));
  return `${labelOf(result).padEnd(32)} ours ${ours} us   stock ${stock} us   ratio ${fixed(result.ratio)}`;
}

export function summaryLines(setup, summary) {
  const { caseCount, geometricMean, quartiles } = summary;
  return [
    `${setup}: geometric mean of ${caseCount} cases ${fixed(geometricMean)}, quartiles ${quartiles.map(fixed).join(' ')}`,
    `most expensive: ${worstOf(summary)}`,
  ];
}

/** The tables of `--markdown`. Each run is `{ setup, results, summary }`. */
export function markdownOfRuns(runs) {
  const summaries = runs
    .filter(({ summary }) => summary !== null)
    .map(({ setup, summary }) => ({
      setup,
      cases: summary.caseCount,
      'geometric mean': fixed(summary.geometricMean),
      quartiles: summary.quartiles.map(fixed).join(', '),
      'the five most expensive': worstOf(summary),
    }));
  const applications = runs[0].results.flatMap((result, index) => {
    const ratios = Object.fromEntries(runs.map(({ setup, results }) => [setup, fixed(results[index].ratio)]));
    return ['jobs', 'scripting'].includes(result.group) ? { case: labelOf(result), ...ratios } : [];
  });
  return [summaries, applications]
    .filter((rows) => rows.length > 0)
    .map(table)
    .join('\n\n');
}

const megabytes = (bytes) => (bytes / 2 ** 20).toFixed(0);

export function memoryLine({ name, oursBytes, stockBytes }) {
  const [ours, stock] = [oursBytes, stockBytes].map((bytes) => megabytes(bytes).padStart(4));
  return `${name.padEnd(32)} ours ${ours} MB   stock ${stock} MB   ratio ${fixed(stockBytes / oursBytes)}`;
}

export function markdownOfMemory(results) {
  return table(
    results.map(({ name, oursBytes, stockBytes }) => ({
      values: name,
      'Vedette, MB': megabytes(oursBytes),
      'Valkey, MB': megabytes(stockBytes),
      ratio: fixed(stockBytes / oursBytes),
    })),
  );
}
