/** The parts of `vedette serve` that the chart relies on, with real processes: `--stop-wait`, `--machine`, and the jobs' list. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';
import { pauseWriter } from '../support/steady-writer.js';

const THREE = [1, 2, 3];
const FIVE = [1, 2, 3, 4, 5];
/** A busy machine must not cause failovers. */
const CALM = ['--down-after', '30000'];
const WAITING = [...CALM, '--stop-wait', '1d'];
const PATIENTLY = { timeout: 90_000, interval: 100 };
const LIMIT = { timeout: 600_000 };

async function newMembers(): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 60_000);
  return members;
}

async function formed(list: number[], flagsOf: (number: number) => string[]): Promise<ServedMembers> {
  const members = await newMembers();
  for (const number of list) members.start(number, list, ...flagsOf(number));
  await members.untilReady(...list);
  return members;
}

/** Increments a counter at one member while `act` runs. Each reply must be the next number. */
async function whileCounting(members: ServedMembers, at: number, act: () => Promise<void>): Promise<void> {
  const client = new Redis({
    host: members.hostOf(at),
    port: members.port,
    password: 'secret',
    retryStrategy: null,
  });
  client.on('error', () => undefined);
  onTestFinished(() => client.disconnect());
  let count = await client.incr('counter');
  let isOver = false;
  const counting = async (): Promise<void> => {
    for (let left = 3; left > 0; left -= Number(isOver)) {
      expect(await client.incr('counter')).toBe(++count);
      await pauseWriter();
    }
  };
  await Promise.all([counting(), act().finally(() => (isOver = true))]);
}

function untilWaiting(members: ServedMembers, number: number, awaited: number): Promise<void> {
  const text = `Waiting to stop until ${members.nameOf(awaited)} is ready.`;
  return expect.poll(() => members.members.get(number)!.log, PATIENTLY).toContain(text);
}

test('a member that is asked to stop serves until the missing member is back', LIMIT, async () => {
  const members = await formed(THREE, () => WAITING);
  await members.stop(1);
  await whileCounting(members, 2, async () => {
    const exit = members.stop(3);
    await untilWaiting(members, 3, 1);
    members.start(1, THREE, ...WAITING);
    expect(await exit).toBe(0);
    expect(await members.statusOf(1, '/ready')).toBe(200);
  });

  const exit = members.stop(1);
  await untilWaiting(members, 1, 3);
  // The whole group ends, so nobody is left to wait for.
  expect(await Promise.all([exit, members.stop(2)])).toEqual([0, 0]);
});

test('a second signal ends the wait, and so does its limit', LIMIT, async () => {
  const members = await formed(THREE, (number) => (number === 2 ? [...CALM, '--stop-wait', '1s'] : WAITING));
  await members.stop(1);
  expect(await members.stop(2)).toBe(0);
  expect(members.members.get(2)!.log).toContain('The --stop-wait timeout has expired.');

  for (const number of [1, 2]) members.start(number, THREE, ...WAITING);
  await members.untilReady(...THREE);
  await members.stop(1);
  void members.stop(3);
  await untilWaiting(members, 3, 1);
  expect(await members.stop(3)).toBe(0);
});

test(
  'five become three in the order of a StatefulSet, which stops three members together',
  LIMIT,
  async () => {
    const members = await formed(FIVE, () => WAITING);
    const removed: Promise<unknown>[] = [];
    for (const number of [3, 2, 1]) {
      await whileCounting(members, number === 1 ? 2 : 1, async () => {
        if (number === 3) removed.push(members.stop(5), members.stop(4));
        await members.stop(number);
        members.start(number, THREE, ...WAITING);
        await members.untilReady(number);
      });
    }
    await whileCounting(members, 1, async () => expect(await Promise.all(removed)).toEqual([0, 0]));
    for (const number of [4, 5]) expect(members.members.get(number)!.log).toContain('has left the group');
    // The three can spare one of them.
    await whileCounting(members, 1, async () => void (await members.stop(2)));
  },
);

test('status says when members share a machine', LIMIT, async () => {
  const members = await formed(THREE, (number) => [...CALM, '--machine', number === 3 ? 'node2' : 'node1']);
  const { status, output } = await members.run('status', members.nameOf(3), '--timeout', '30000');
  expect(output).toContain('2 of 3 members share the machine node1');
  expect(status).toBe(1);
});

test('the job before a sync needs a cluster only if members leave', async () => {
  const members = await newMembers();
  const file = join(members.directory, 'former');
  const names = Array.from({ length: 12 }, (_, index) => members.nameOf(index + 1));
  const run = () =>
    members.run(
      ...['group', 'rebalance', names[0], '--only', 'before', '--members', names.slice(0, 9).join()],
      ...['--former-members-file', file, '--password-file', join(members.directory, 'missing')],
    );
  const nothing = { status: 0, output: 'No member leaves, so no slot has to move.\n' };
  expect(await run()).toEqual(nothing);
  writeFileSync(file, names.slice(0, 9).join());
  expect(await run()).toEqual(nothing);
  writeFileSync(file, names.join());
  const { status, output } = await run();
  expect(status).not.toBe(0);
  expect(output).toContain('missing');
});
