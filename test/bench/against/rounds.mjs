/** Runs loads on two builds. Each round starts new processes, because V8 compiles the same code differently at each start. */
import { join } from 'node:path';
import { CaseRunner } from '../commands/harness/case-runner.mjs';
import { MeasuredServer } from '../commands/harness/measured-server.mjs';
import { cpuNsOf } from '../commands/harness/rounds.mjs';
import { commandCases } from '../commands/index.mjs';
import { withPool } from '../support/harness.mjs';
import { MeasuredGroup } from './measured-group.mjs';
import { compare, LEAST_ROUNDS } from './verdict.mjs';

/** The builds take turns this often within a load, so that both meet the same noise of the machine. */
const TURNS = 8;
const STEP_LIMIT_MS = 120_000;

class BuildFailure extends Error {
  constructor(build, cause) {
    super(`${build.name} has failed`, { cause });
    this.build = build;
    this.reason = cause.message.split('\n')[0];
  }
}

/** Runs a step for each side in turn. @throws BuildFailure if it fails or hangs */
async function inTurn(sides, step) {
  for (const side of sides) {
    let timer;
    const limit = new Promise((_, fail) => {
      timer = setTimeout(() => fail(new Error(`no result within ${STEP_LIMIT_MS / 1000} s`)), STEP_LIMIT_MS);
    });
    try {
      await Promise.race([step(side), limit]);
    } catch (cause) {
      throw new BuildFailure(side.build, cause);
    } finally {
      clearTimeout(timer);
    }
  }
}

/** A server of an application has seen all types. Code that has seen only one would be faster than it is there. */
async function useEachCommand({ target }) {
  const runner = new CaseRunner([target], { keys: 16, pipeline: 16 });
  await target.openClients(1);
  for (const each of commandCases.filter(({ size }) => size.name === 'small')) {
    try {
      await runner.use(each, ({ round }) => round(16));
    } catch (error) {
      if (!/unknown (sub)?command|syntax error|wrong number of arguments/.test(error.message)) throw error;
      // An older build lacks this command or option. A connection keeps its first error, so new ones are needed.
      target.administrator = await target.connect();
      await target.openClients(1);
    }
  }
}

/** Calls `use` with a side, `{ build, target }`, for each build. */
function withTargets(at, builds, use) {
  return withPool(async (pool) => {
    const sides = builds.map((build) => ({
      build,
      target:
        at === 'group'
          ? new MeasuredGroup(join(build.bin, 'vedette'), build.appendfsync)
          : new MeasuredServer(join(build.bin, 'vedette-server'), 'plain'),
    }));
    try {
      await inTurn(sides, ({ target }) => target.start(pool, 0));
      if (at === 'server') await Promise.all(sides.map((side) => inTurn([side], useEachCommand)));
      await use(sides);
    } finally {
      if (at === 'group') await Promise.all(sides.map(({ target }) => target.close()));
    }
  });
}

/** The microseconds for a unit of work, by build. */
async function measureLoad(sides, { open, warmUpCount, count }) {
  const work = new Map();
  const run = async (units) => {
    const costsUs = new Map(sides.map(({ build }) => [build, 0]));
    for (let turn = 0; turn < TURNS; turn++) {
      await inTurn(turn % 2 === 0 ? sides : sides.toReversed(), async (side) => {
        const turnUnits = Math.round((units / TURNS) * (side.build.workFactor ?? 1));
        const costNs = await cpuNsOf(side.target, () => work.get(side).run(turnUnits));
        costsUs.set(side.build, costsUs.get(side.build) + costNs / 1000 / units);
      });
    }
    return costsUs;
  };
  await inTurn(sides, async (side) => {
    await side.target.clear();
    work.set(side, await open(side.target));
  });
  try {
    await run(warmUpCount);
    return await run(count);
  } finally {
    await inTurn(sides, (side) => work.get(side).close());
  }
}

/** Adds a round to each of these results. A failure may have ended a server, so the loads after it get new ones. */
async function addRound(builds, order, results) {
  const pending = [...results];
  while (pending.length > 0) {
    try {
      await withTargets(pending[0].load.at, order, async (sides) => {
        for (; pending.length > 0; pending.shift()) {
          const costs = await measureLoad(sides, pending[0].load);
          pending[0].rounds.push(builds.map((build) => costs.get(build)));
        }
      });
    } catch (error) {
      if (!(error instanceof BuildFailure)) throw error;
      pending.shift().failure = error;
    }
  }
}

export const ratiosOf = (rounds) => rounds.map(([thenUs, nowUs]) => thenUs / nowUs);

/** Resolves to `{ load, rounds, failure }` for each load. A round has the microseconds of each build. */
export async function measure(builds, loads, minRounds, maxRounds) {
  const results = loads.map((load) => ({ load, rounds: [], failure: null }));
  // Too few rounds for any verdict ask for a quick look, which is not extended.
  const isUndecided = (rounds) =>
    minRounds >= LEAST_ROUNDS && rounds.length < maxRounds && compare(ratiosOf(rounds)).verdict === 'unclear';
  for (let round = 1; ; round++) {
    const open = results.filter(
      ({ rounds, failure }) => failure === null && (round <= minRounds || isUndecided(rounds)),
    );
    if (open.length === 0) return results;
    console.log(`Round ${round}: ${open.map(({ load }) => load.name).join(', ')}`);
    const order = round % 2 === 0 ? builds : builds.toReversed();
    for (const at of ['server', 'group']) {
      const due = open.filter(({ load }) => load.at === at);
      await addRound(builds, order, due);
    }
  }
}
