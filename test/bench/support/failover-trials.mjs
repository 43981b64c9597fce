/**
 * Runs the trials of a failover benchmark, with the engines in turn under each fault, and prints a table of results.
 */
import { median } from './statistics.mjs';

/** The common options of the failover benchmarks, for parseArgs. */
export const FAILOVER_OPTIONS = {
  trials: { type: 'string', default: '20' },
  engines: { type: 'string', default: 'vedette,stock' },
  faults: { type: 'string', default: 'kill,pause' },
  fast: { type: 'boolean', default: false },
  verbose: { type: 'boolean', default: false },
};

/** The options that `--fast` implies unless they are given: Vedette's killed masters, with a timeout that would be noticed. */
export function withFastDefaults(timeoutOption, options) {
  if (!process.argv.includes('--fast')) return options;
  const defaults = { engines: 'vedette', faults: 'kill', [timeoutOption]: '30000' };
  const changed = Object.entries(defaults).map(([name, value]) => [name, { type: 'string', default: value }]);
  return { ...options, ...Object.fromEntries(changed) };
}

/**
 * Kills or pauses one or several masters. Before that it waits for a random time, so that there are some writes and the fault can
 * come at any moment between two pings. Resolves with the time of the fault.
 */
export async function inflict(fault, ...masters) {
  await new Promise((done) => setTimeout(done, 300 + Math.random() * 700));
  const faultAtMs = performance.now();
  for (const master of masters) {
    if (fault === 'kill') await Promise.race([master.kill(), Promise.resolve()]);
    else master.pause();
  }
  return faultAtMs;
}

/** The number of acknowledged writes that the promoted server does not have. One of its keys is that of the probe. */
export async function lostWrites({ acknowledged }, promoted) {
  return Math.max(0, acknowledged - (Number(await promoted.call('DBSIZE')) - 1));
}

/**
 * Runs the trials one after the other. `trial(engine, fault)` resolves with `{ firstMs, secondMs, lost }`. `secondName`
 * describes the second figure in the verbose output. Resolves with the results by fault and engine, as a padded text.
 */
export async function runTrials({ trials, engines, faults, verbose }, secondName, trial) {
  const results = new Map();
  for (const fault of faults.split(',')) {
    for (let number = 0; number < Number(trials); number++) {
      for (const engine of engines.split(',')) {
        const result = await trial(engine, fault);
        const name = `${fault.padEnd(8)} ${engine.padEnd(15)}`;
        results.set(name, [...(results.get(name) ?? []), result]);
        if (!verbose) continue;
        const { firstMs, secondMs, lost } = result;
        console.log(
          `${name} ${firstMs.toFixed(0)} ms, ${secondName} ${secondMs.toFixed(0)} ms, ${lost} lost`,
        );
      }
    }
  }
  return results;
}

/** Prints the median and the maximum of both times, and the total number of lost writes. */
export function printTrials(results) {
  const figures = (values) => [median(values).toFixed(0), Math.max(...values).toFixed(0)];
  console.log('fault    engine           trials  median   worst  |  median   worst  |  lost');
  for (const [name, trials] of results) {
    const columns = [
      trials.length,
      ...figures(trials.map(({ firstMs }) => firstMs)),
      '|',
      ...figures(trials.map(({ secondMs }) => secondMs)),
      '|',
      trials.reduce((sum, { lost }) => sum + lost, 0),
    ];
    console.log(
      `${name} ${columns.map((column) => String(column).padStart(column === '|' ? 2 : 7)).join(' ')}`,
    );
  }
}
