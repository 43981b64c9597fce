/** Writes under conditions that are bad, but no failure. The time is virtual. */
import { expect, test } from 'vitest';
import type { ServedWorld } from '../simulator/serve/served-world.js';
import { formed, THREE } from '../support/served-calls.js';
import { Counter, DEFAULT_TIMES, termAt } from '../support/silent-machines.js';

/** A minute costs two seconds of CPU time. */
const RUN_MS = 3 * 60_000;
const RETRANSMISSION_MS = 200;

/** Each lets at least the given time pass. */
const CONDITIONS: Record<string, (world: ServedWorld, ms: number) => void> = {
  'a loss of 1 %': (world, ms) => {
    const { links } = world.virtualWorld.network;
    const random = world.virtualWorld.randomFor('loss');
    const drawLatencyMs = links.drawLatencyMs.bind(links);
    // TCP doubles its wait at each further loss, and later bytes wait behind the lost ones.
    links.drawLatencyMs = (from, to) => {
      let delayMs = 0;
      while (from.host !== to.host && random.chance(0.01)) delayMs = 2 * delayMs + RETRANSMISSION_MS;
      return delayMs + drawLatencyMs(from, to);
    };
    world.advance(ms);
  },
  'a delay of 30 ms with jitter': (world, ms) => {
    const { links } = world.virtualWorld.network;
    links.setLatency('a', ['b', 'c'], { minMs: 5, maxMs: 55 });
    links.setLatency('b', 'c', { minMs: 5, maxMs: 55 });
    world.advance(ms);
  },
  'a quota of half a core': (world, ms) => {
    const random = world.virtualWorld.randomFor('quota');
    // Several threads use up the quota of a period sooner than one.
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      for (const host of THREE.members) {
        const pauseMs = 50 + random.integer(45);
        for (const process of world.virtualWorld.host(host).processes) process.stall(pauseMs);
        world.advance(100 / 3);
      }
    }
  },
  'commands of 2 s': (world, ms) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 5000) {
      world.virtualWorld.process(`${world.masters[0]}/server`)!.stall(2000);
      world.advance(5000);
    }
  },
};

test.for(Object.keys(CONDITIONS))(
  'with %s there is no failover and no error',
  { timeout: 600_000 },
  (name) => {
    const world = formed({ ...DEFAULT_TIMES, ...THREE });
    const term = termAt(world, 'b');
    const counter = new Counter(world, 'b', 6379, 200);
    CONDITIONS[name]!(world, RUN_MS);
    expect(termAt(world, 'b')).toBe(term);
    expect(counter.problem).toBeNull();
    expect(counter.maxLatencyMs).toBeLessThan(2500);
  },
);
