/** `vedette verify` and `vedette group resync` at whole members, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PASSWORD, type ServedWorld } from '../../../../simulator/serve/served-world.js';
import { OutputPrinter } from '../../../../../src/apps/vedette/output-printer.js';
import { MemberClient } from '../../../../../src/apps/vedette/serve/member-client.js';
import { PLAIN_COMMANDS } from '../../../../../src/operations/monitoring/model/managed/admin-command-advice.js';
import { resync } from '../../../../../src/apps/vedette/verify/resync.js';
import { verify } from '../../../../../src/apps/vedette/verify/verify.js';
import type { MemberName } from '../../../../../src/member/model/member-list.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';
import { call, formed } from '../../../../support/served-calls.js';

const LOCAL_WRITE = ['EVAL', "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 1)", '1', 'n'];

/** The exit status and the output, or the error. */
async function run(
  world: ServedWorld,
  command: typeof verify,
  host: string,
  onStep?: () => void,
): Promise<string> {
  const platform = world.virtualWorld.createProcess(`operator-${Math.round(world.nowMs)}`);
  const terminal = new ScriptedTerminal(false);
  const access = new MemberClient(platform, { password: PASSWORD });
  const ending = command(
    access,
    new OutputPrinter(terminal, platform, false),
    `${host}:6379` as MemberName,
    PLAIN_COMMANDS,
  ).then((status) => `${status} ${terminal.output}`, String);
  while ((await Promise.race([ending, setImmediate(null)])) === null) {
    world.advance(10);
    onStep?.();
  }
  return ending;
}

test('the next master repeats a check that a switchover interrupts', async () => {
  const world = formed();
  const { consistency } = world.serverOf('a')!.replication;
  const { keyspace } = world.serverOf('a')!.server;
  let { snapshotNumber } = keyspace;
  const output = await run(world, verify, 'c', () => {
    if (keyspace.snapshotNumber <= snapshotNumber) return;
    snapshotNumber = Infinity;
    expect([call(world, 'a', 'FAILOVER'), consistency.lastResult.summary]).toEqual(['OK', null]);
  });
  expect(output).toMatch(/^0 .*CONSISTENT.*of the master [bc]/s);
});

test('a correct replica does not copy a master that differs from the majority', async () => {
  const world = formed();
  call(world, 'a', ...LOCAL_WRITE);
  expect(await run(world, resync, 'b')).toMatch(/^1 .*The master a:6379 differs from the majority/s);
  expect(world.serverOf('b')!.server.keyspace.size).toBe(0);
});

test('beside a witness there is no majority, and the operator chooses', async () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  call(world, 'a', ...LOCAL_WRITE);
  expect(await run(world, verify, 'c')).toMatch(/^1 .*"n" is missing.*No majority/s);
  expect(await run(world, resync, 'b')).toMatch(/^0 /);
  world.kill('c');
  expect(await run(world, verify, 'a')).toMatch(/^2 .*c:6379 holds no data/s);
});

test('the master of a shard is named and repaired', async () => {
  const world = formed({ members: Array.from({ length: 9 }, (_, index) => `n${index}`), isCluster: true });
  call(world, 'n0', ...LOCAL_WRITE);
  expect(await run(world, verify, 'n5')).toMatch(/^1 .*"n" is extra.*group resync n0/s);
  expect(await run(world, resync, 'n0')).toMatch(/^0 /);
  expect(await run(world, verify, 'n5')).toMatch(/^0 /);
});
