/** Members whose servers load, copy or replay for long. The time is virtual. */
import { expect, test } from 'vitest';
import { ServedWorld } from '../../simulator/serve/served-world.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
import { makeIncrementsSlow } from '../../support/slow-writes.js';
import { printed } from '../../support/printed-status.js';
import { call, formed, THREE, untilReady } from '../../support/served-calls.js';

const KILLED = 'is unresponsive. Killing it';
const TRANSACTION = "for i = 1, 9 do redis.call('INCRBY', 'counter', 10000) end";
const logOf = (world: ServedWorld, host: string): string => world.machine(host).process.output.join('\n');

/** A member of its own, which has started again with these writes in its log. */
function replaying(...commands: string[][]): ServedWorld {
  makeIncrementsSlow(({ isTrusted }) => isTrusted);
  const world = formed({ members: ['a'] }, new ServedWorld({}, 'notice'));
  for (const command of commands) call(world, 'a', ...command);
  world.kill('a');
  world.start('a');
  return world;
}

test.each([
  ['command', ['INCRBY', 'counter', '90000']],
  ['transaction', ['EVAL', TRANSACTION, '0']],
])('a server is not killed while it replays one %s for 90 s', (_, command) => {
  const world = replaying(command);
  world.advance(90_000);
  expect(logOf(world, 'a')).toContain('The server is replaying slow writes');
  expect(logOf(world, 'a')).not.toContain(KILLED);
  untilReady(world, ['a']);
  expect(call(world, 'a', 'GET', 'counter')).toBe('90000');
});

test('a server that freezes during a replay is killed', () => {
  const world = replaying(['INCRBY', 'counter', '90000']);
  world.advance(5000);
  world.virtualWorld.process('a/server')!.pause();
  world.advance(70_000);
  expect(logOf(world, 'a')).toContain(KILLED);
});

test('a replica is not killed while it applies slow writes of its master', () => {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  const slow = world.serverOf('c')!.server;
  makeIncrementsSlow(({ server }) => server === slow);
  call(world, 'a', 'INCRBY', 'counter', '70000');
  world.advance(70_000);
  expect(logOf(world, 'c')).toContain('The server is replaying slow writes');
  expect(logOf(world, 'c')).not.toContain(KILLED);
  untilReady(world, ['c']);
});

test('the log and the status show how far a load has come', async () => {
  const world = replaying(...Array.from({ length: 120 }, () => ['INCRBY', 'counter', '100']));
  world.advance(7500);
  const progress = /loaded [4-8]\d% of [\d.]+ kB, about \d s left/;
  expect(logOf(world, 'a')).toMatch(progress);
  expect(printed(await statusAt(world, 'a'))).toMatch(progress);
});

test('the log and the status show how far a copy has come, and its snapshot becomes the base', async () => {
  const world = formed({ ...THREE, directives: ['rdbcompression no'] }, new ServedWorld({}, 'notice'));
  call(world, 'a', 'EVAL', "for i = 1, 100 do redis.call('SETRANGE', i, 20000, 'x') end", '0');
  world.serverOf('a')!.server.config.assign('rdb-key-save-delay', 150_000);
  world.loseDisk('c');
  world.start('c');
  world.advance(10_000);
  const progress = /copied [\d.]+ [kM]B with \d\d% of the keys, about \d+ s left/;
  expect(logOf(world, 'c')).toMatch(progress);
  expect(printed(await statusAt(world, 'a'))).toMatch(progress);
  untilReady(world, ['c']);
  expect(world.serverOf('c')!.server.persistenceStatus.aofRewrites).toBe(0);
  expect(world.virtualWorld.host('c').disk.status('/data/dump.rdb')).toBeNull();
});
