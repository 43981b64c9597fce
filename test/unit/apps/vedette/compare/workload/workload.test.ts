/** Which writes count as acknowledged, and which reads as stale. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';
import type {
  CommandResult,
  WorkloadClient,
} from '../../../../../../src/apps/topologies/clients/client-connection.js';
import { measurePeakThroughput } from '../../../../../../src/apps/vedette/compare/workload/peak-throughput.js';
import { runsOf, valueOf, Workload } from '../../../../../../src/apps/vedette/compare/workload/workload.js';

type Command = readonly [string, string, ...string[]];

/** A client of a server that the test plays. */
function clientOf(answer: (args: Command) => CommandResult): WorkloadClient {
  return { command: (args, callback) => callback(answer(args)), close: () => undefined };
}

/** Runs a workload of a hundred operations a second for two seconds. */
function run(answer: (args: Command) => CommandResult): Workload {
  const world = new VirtualWorld({ seed: 1 });
  const workload = new Workload(world.createProcess('workload'), [clientOf(answer)], 100, () => 0);
  workload.start();
  world.advance(2000);
  workload.stop();
  return workload;
}

function reply(value: unknown): CommandResult {
  return { kind: 'reply', server: 'a', value };
}

function staleReadsOf({ operations }: Workload): number {
  return operations.filter(({ outcome }) => outcome.kind === 'acknowledged' && outcome.isStale).length;
}

test('a write with an error or without a reply is not acknowledged, and a read may miss it', () => {
  const errors = ['UNCONFIRMED', 'CLOSED', 'TIMEOUT', 'NOREPLICAS'];
  const data = new Map<string, string>();
  let count = 0;
  const workload = run(([name, key, value]) => {
    if (name === 'GET') return reply(data.get(key) ?? null);
    if (++count % 2 === 0) return { kind: 'error', error: errors[count % errors.length]! };
    data.set(key, value!);
    return reply(7);
  });
  const failed = workload.operations.filter(({ outcome }) => outcome.kind === 'failed');
  expect(failed.length).toBeGreaterThan(50);
  expect(workload.acknowledged).toHaveLength(data.size);
  expect(staleReadsOf(workload)).toBe(0);
});

test('a read that misses an acknowledged write is stale', () => {
  const workload = run(([name]) => reply(name === 'GET' ? null : 7));
  expect(staleReadsOf(workload)).toBe(workload.operations.filter(({ kind }) => kind === 'read').length);
});

test('a read that misses a write without a reply is stale once another read has returned it', () => {
  const data = new Map<string, string>();
  const read = new Set<string>();
  let hidden = 0;
  let isFirst = true;
  const workload = run(([name, key, value]) => {
    if (name === 'APPEND') {
      data.set(key, value!);
      // One acknowledged write is needed before the workload reads.
      if (!isFirst) return { kind: 'error', error: 'UNCONFIRMED' };
      isFirst = false;
      return reply(7);
    }
    if (key !== 'write:0' && read.has(key)) {
      hidden++;
      return reply(null);
    }
    read.add(key);
    return reply(data.get(key) ?? null);
  });
  expect(hidden).toBeGreaterThan(0);
  expect(staleReadsOf(workload)).toBe(hidden);
  expect(workload.acknowledged).toEqual([0]);
});

test('the full speed counts the acknowledged writes of one second', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const process = world.createProcess('workload');
  let count = 0;
  const client: WorkloadClient = {
    command: (_, callback) => {
      const answer: CommandResult = ++count % 3 === 0 ? { kind: 'error', error: 'UNCONFIRMED' } : reply(7);
      process.timers.after(10, () => callback(answer));
    },
    close: () => undefined,
  };
  const speed = measurePeakThroughput(process, [client]);
  world.advance(3000);
  // Ten writes are under way. Three of them take 40 ms, because the client waits 10 ms after an error, and two get OK.
  expect(await speed).toBeGreaterThan(450);
  expect(await speed).toBeLessThan(550);
});

test('the value of a key shows how often its write has run', () => {
  const values = [null, valueOf(7), valueOf(7).repeat(2), valueOf(77)];
  expect(values.map((value) => runsOf(7, value))).toEqual([0, 1, 2, 0]);
});
