/**
 * Measures the speed of the simulator: simulated minutes per second of processor time for three idle servers and three
 * idle sentinels, and the processor time of a run of each kind. Only the second half of the work is measured, because
 * V8 compiles the code during the first half.
 *
 *   npm run bench -- simulator [--minutes 30] [--seeds 40] [--from 1]
 */
import { drawPlan } from '../../dist/simulator/plan/draw-plan.js';
import { RUN_KINDS } from '../../dist/simulator/plan/plan.js';
import { run } from '../../dist/simulator/run/run.js';
import { SimulatedSentinels } from '../../dist/simulator/world/simulated-sentinels.js';
import { readOptions } from './support/harness.mjs';

const options = readOptions({ minutes: 30, seeds: 40, from: 1 });

function processorSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Returns the seconds of processor time that `work` takes. */
async function measure(work) {
  const before = processorSeconds();
  await work();
  return processorSeconds() - before;
}

function idleTopology() {
  const world = new SimulatedSentinels({ seed: 'idle', latency: { minMs: 0.1, maxMs: 0.5 } });
  const logLevel = 'nothing';
  for (const number of [1, 2, 3]) {
    world.startServer(`server-${number}`, number === 1 ? null : 'server-1', [], { logLevel });
  }
  for (const number of [1, 2, 3]) world.startSentinel(`sentinel-${number}`, { logLevel });
  world.untilReady(2, 2);
  return world;
}

const world = idleTopology();
const halfMs = options.minutes * 30_000;
world.advance(halfMs);
const idleSeconds = await measure(() => world.advance(halfMs));
console.log(
  `idle 3 + 3: ${(halfMs / 60_000 / idleSeconds).toFixed(1)} simulated minutes per second of processor time`,
);

for (const kind of RUN_KINDS) {
  const half = Math.ceil(options.seeds / 2);
  const runs = async (from) => {
    for (let seed = from; seed < from + half; seed++) await run(drawPlan(kind, String(seed)));
  };
  await runs(options.from);
  const seconds = await measure(() => runs(options.from + half));
  console.log(`${kind}: ${((1000 * seconds) / half).toFixed(0)} ms of processor time per run`);
}
