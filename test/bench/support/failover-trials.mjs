/**
 * Runs the trials of a failover benchmark, with the engines in turn under each fault, and prints a table of results.
 */
import { median, printTable, readOptions, sum } from './harness.mjs';

/** Reads the options. `--fast` changes the defaults: Vedette's killed masters, with a timeout that would be noticed. */
export function readFailoverOptions(timeoutOption, more = {}) {
  const defaults = process.argv.includes('--fast')
    ? { engines: ['vedette'], faults: ['kill'], [timeoutOption]: 30_000 }
    : { engines: ['vedette', 'stock'], faults: ['kill', 'pause'], [timeoutOption]: 1000 };
  return readOptions({ trials: 20, fast: false, verbose: false, ...defaults, ...more });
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

/** `trial(engine, fault)` resolves with `{ firstMs, secondMs, lost }`. `secondName` is the heading of the second time. */
export async function runTrials({ trials, engines, faults, verbose }, title, secondName, trial) {
  const rows = [];
  for (const fault of faults) {
    const results = engines.map(() => []);
    for (let number = 0; number < trials; number++) {
      for (const [index, engine] of engines.entries()) {
        results[index].push(await trial(engine, fault));
        if (verbose) console.log(fault, engine, results[index].at(-1));
      }
    }
    for (const [index, own] of results.entries()) {
      const [first, second] = ['firstMs', 'secondMs']
        .map((field) => own.map((result) => result[field]))
        .map((times) => `${median(times).toFixed(0)} (${Math.max(...times).toFixed(0)})`);
      const lost = sum(own.map((result) => result.lost));
      rows.push({ fault, engine: engines[index], trials, 'first write': first, [secondName]: second, lost });
    }
  }
  printTable(`Time to the first acknowledged write on the new master, in ms ${title}: median (worst)`, rows);
}
