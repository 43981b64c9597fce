import { describe, expect, test } from 'vitest';
import { analyse } from '../../../../../src/apps/vedette/compare/analysis.js';
import { budgetOf, totalOf } from '../../../../../src/apps/vedette/compare/budget.js';
import { chartsOf, medianThroughput } from '../../../../../src/apps/vedette/compare/charts.js';
import { parseResults } from '../../../../../src/apps/vedette/compare/results-file.js';
import { SCHEMA } from '../../../../../src/apps/vedette/compare/results.js';
import { FAULTS, MODES, type Column } from '../../../../../src/apps/vedette/compare/settings.js';
import { STEP_HEADINGS, stepsOf, WHY_COLUMN } from '../../../../../src/apps/vedette/compare/steps.js';
import { sum } from '../../../../../src/apps/vedette/compare/statistics.js';
import { summarise } from '../../../../../src/apps/vedette/compare/summary.js';
import { headingsOf, tableOf } from '../../../../../src/apps/vedette/compare/table.js';
import { formatTable, LINE_WIDTH } from '../../../../../src/apps/vedette/compare/text-layout.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import {
  columnOf,
  exampleResults,
  observationOf,
  resultsOf,
  writesAround,
} from '../../../../support/comparison.js';

const results = exampleResults();

function column(mode: Column['mode'], name: 'vedette' | 'stock'): Column {
  return {
    mode,
    engine: { name, engine: name },
    durability: null,
    electionDelay: mode === 'cluster' ? 'standard' : null,
  };
}

describe('the budget', () => {
  test.each([
    ['sentinel', 'vedette', 1000, 1250],
    ['cluster', 'vedette', 1500, 2600],
    ['sentinel', 'stock', 1000, 4800],
    ['cluster', 'stock', 1500, 3400],
  ] as const)('of %s %s is the sum of its steps', (mode, engine, fromMs, toMs) => {
    expect(totalOf(budgetOf(column(mode, engine), 'kill', 1000))).toEqual({ fromMs, toMs });
  });

  test('has no detection for an ordered failover, and no steps if no failover is expected', () => {
    const manual = budgetOf(column('cluster', 'vedette'), 'manual', 1000).map(({ step }) => step);
    expect(manual).toEqual(['promotion', 'discovery']);
    expect(budgetOf(column('sentinel', 'stock'), 'flap', 1000)).toEqual([]);
  });

  test('is defined for every fault', () => {
    for (const fault of FAULTS) {
      for (const mode of MODES) {
        for (const { fromMs, toMs } of budgetOf(column(mode, 'stock'), fault, 1000)) {
          expect(fromMs).toBeLessThanOrEqual(toMs);
        }
      }
    }
  });
});

describe('the table', () => {
  const lines = formatTable(headingsOf(results), tableOf(results));

  test('has a column for each kind of topology, with medians and worst cases', () => {
    expect(lines.slice(0, 3).map((line) => line.trim().split(/ {2,}/))).toEqual([
      ['sentinel', 'cluster'],
      ['vedette 0.1.0', 'vedette 0.1.0'],
      ['(Redis 7.2.6)', '(Redis 7.2.6)'],
    ]);
    expect(lines.find((line) => line.startsWith('writes unavailable'))).toMatch(
      /1110 \(1110\) +1750 \(1750\)$/,
    );
    expect(lines.find((line) => line.startsWith('… lost'))).toMatch(/ 3 +3$/);
  });

  test('is aligned', () => {
    expect(new Set(lines.slice(1).map((line) => line.length)).size).toBe(1);
  });

  test('fits into a line of 80 characters with four columns, large figures and long errors', () => {
    const slow = results.columns.map((column) => ({
      ...column,
      trials: column.trials.map((trial) => ({
        ...trial,
        errors: { NO_CONNECTION: 3, CLUSTERDOWN: 2, ECONNREFUSED: 1 },
        phases: trial.phases.map((mark) => ({ ...mark, atMs: mark.atMs + 20_000 })),
      })),
    }));
    const stock = slow.map((column) => ({ ...column, engine: 'stock' as const, version: '7.0.15' }));
    const four = { ...results, columns: [...slow, ...stock] };
    const tables = [
      ...formatTable(headingsOf(four), tableOf(four)),
      ...formatTable(STEP_HEADINGS, stepsOf(four), (index) => index === WHY_COLUMN),
    ];
    expect(Math.max(...tables.map((line) => line.length))).toBeLessThanOrEqual(LINE_WIDTH);
    // A figure and its worst case stay on one line.
    expect(tables.find((line) => line.startsWith('elected'))).toMatch(/(?: +2\d{4} \(2\d{4}\)){4}$/);
  });

  test('omits rows without values and shows a dash for a single missing value', () => {
    expect(lines.some((line) => line.startsWith('never recovered'))).toBe(false);
    expect(lines.find((line) => line.startsWith('election scheduled'))).toMatch(/– +1021 \(1021\)$/);
  });
});

describe('the steps', () => {
  /** Label, expected range, and measured times: of the median trial and of the longest one. */
  const rowsOf = (compared: typeof results) =>
    stepsOf(compared).map(({ label, cells }) => {
      const [fromMs, toMs, medianMs, longestMs] = `${cells[0]} ${cells[1]}`.match(/\d+/g)!.map(Number);
      return { label, figures: [fromMs!, toMs!, medianMs!, longestMs!] };
    });

  test('are shown beside the expected times, after the total', () => {
    expect(rowsOf(results).slice(0, 4)).toEqual([
      { label: 'sentinel vedette', figures: [1000, 1250, 1101, 1101] },
      { label: '… detection', figures: [1000, 1100, 1010, 1010] },
      { label: '… agreement', figures: [0, 10, 20, 20] },
      { label: '… election', figures: [0, 60, 20, 20] },
    ]);
    expect(rowsOf(results)).toContainEqual({ label: '… election', figures: [500, 1000, 701, 701] });
  });

  test('add up to the total in every column, even if phases were observed late or never', () => {
    const random = new VirtualWorld({ seed: 5 }).createProcess('test').random;
    for (let round = 0; round < 100; round++) {
      const columns = results.columns.map((column) => ({
        ...column,
        trials: Array.from({ length: 1 + random.integer(5) }, () => ({
          ...column.trials[0]!,
          phases: column.trials[0]!.phases.filter(
            ({ phase }) => phase === 'first-write' || random.fraction() > 0.1,
          ).map((mark) => ({ ...mark, atMs: mark.atMs + random.integer(3000) / 10 })),
        })),
      }));
      const rows = rowsOf({ ...results, columns });
      expect(rows).toHaveLength(12);
      for (const whole of [0, 6]) {
        const steps = rows.slice(whole + 1, whole + 6);
        const sums = rows[whole]!.figures.map((_, index) => sum(steps.map(({ figures }) => figures[index]!)));
        expect(sums).toEqual(rows[whole]!.figures);
      }
    }
  });

  test('are empty if no failover is expected', () => {
    const steady = columnOf('cluster', [analyse(observationOf('cluster', { events: [] }))], 'flap');
    expect(stepsOf(resultsOf([steady], 'flap'))).toEqual([]);
  });
});

describe('the summary', () => {
  test('says how long writes were unavailable, and how much of that exceeds the timeout', () => {
    expect(summarise(results)[0]).toBe(
      'Sentinel vedette: writes were unavailable for 1110 ms (worst 1110), 110 ms beyond the timeout.',
    );
  });

  test('reports lost writes', () => {
    expect(summarise(results).filter((sentence) => sentence.includes('lost'))).toEqual([
      'Sentinel vedette lost 3 of 580 acknowledged writes.',
      'Cluster vedette lost 3 of 452 acknowledged writes.',
    ]);
  });

  test('reports needless failovers', () => {
    const vain = columnOf('sentinel', [analyse(observationOf('sentinel'))], 'flap');
    const steady = columnOf('cluster', [analyse(observationOf('cluster', { events: [] }))], 'flap');
    const [first, second] = summarise(resultsOf([vain, steady], 'flap'));
    expect(first).toContain('Sentinel vedette failed over unnecessarily once');
    expect(second).toContain('Cluster vedette did not fail over, as expected');
  });

  test('reports trials without recovery and skipped columns', () => {
    const stuck = analyse(observationOf('sentinel', { operations: writesAround(Infinity), events: [] }));
    const skipped = { ...columnOf('cluster', []), skipped: 'a cluster has no sentinels' };
    const text = summarise(resultsOf([columnOf('sentinel', [stuck]), skipped])).join('\n');
    expect(text).toContain('did not fail over, or did not recover');
    expect(text).toContain('Cluster vedette was skipped: a cluster has no sentinels.');
  });
});

describe('the charts', () => {
  const [timeline, throughput, latency] = chartsOf(results);

  test('contain only data that JSON can represent', () => {
    for (const { config } of chartsOf(results)) expect(JSON.parse(JSON.stringify(config))).toEqual(config);
  });

  test('show every trial with a segment for each phase', () => {
    expect(timeline!.config.data.labels).toEqual([
      ...['', 'sentinel vedette 1', 'sentinel vedette 2', ''],
      ...['', 'cluster vedette 1', 'cluster vedette 2', ''],
    ]);
    expect(timeline!.config.data.datasets[0]!.data[1]).toEqual([0, 1030]);
    expect(timeline!.config.data.datasets[1]!.data[5]).toEqual([1020, 1721]);
  });

  test('group the trials by column and fit into a window', () => {
    const uneven = results.columns.map((column, index) => ({
      ...column,
      trials: Array.from({ length: 100 - index }, () => column.trials[0]!),
    }));
    const [chart] = chartsOf({ ...results, columns: uneven });
    expect(chart!.heightPx).toBeLessThan(600);
    expect(chart!.config.data.labels).toHaveLength(204);
    expect(chart!.config.data.datasets[0]!.data.at(-2)).toBeNull();
    expect(chart!.config.options!.scales!['groups']).toMatchObject({
      labels: [
        ['sentinel', 'vedette'],
        ['cluster', 'vedette'],
      ],
    });
  });

  test('show throughput from a second before the fault, and latency by percentile', () => {
    expect(throughput!.config.data.datasets[0]!.data[0]).toEqual({ x: -1000, y: 100 });
    expect(latency!.config.data.datasets).toHaveLength(2);
    expect(medianThroughput([])).toEqual([]);
    const ending = { bucketMs: 50, fromMs: 0, acknowledged: [5, 5, 1], failed: [0, 0, 0] };
    const rates = medianThroughput([{ ...results.columns[0]!.trials[0]!, throughput: ending }]);
    expect(rates.map(({ y }) => y)).toEqual([100, 100]);
  });
});

describe('written results', () => {
  test('are read back unchanged', () => {
    expect(parseResults(JSON.stringify(results))).toEqual(JSON.parse(JSON.stringify(results)));
  });

  test.each(['', '{}', 'null', '[1]', '{"schema":"vedette-compare/99"}'])(
    'are refused when they are %j',
    (text) => {
      expect(() => parseResults(text)).toThrow(text === '' ? /contains no results/ : SCHEMA);
    },
  );
});
