/** The operator of a group in virtual time: commands, disks and member lists. */
import { expect } from 'vitest';
import {
  DIRECTORY,
  PASSWORD,
  type ServedOptions,
  type ServedWorld,
} from '../simulator/serve/served-world.js';
import { call, LIMIT_MS } from './served-calls.js';
import { runVedetteIn } from './virtual-commands.js';

/** One in each quarter of the slots. */
const TAGS = ['b', 'c', 'd', 'a'];

/** @param killsAt the command is killed when its output matches */
export async function vedette(world: ServedWorld, line: string, killsAt?: RegExp) {
  const { status, output } = await runVedetteIn(
    world.virtualWorld,
    [...line.split(' '), '--password', PASSWORD],
    killsAt,
  );
  return { status, output: output.replace(/\s+/g, ' ') };
}

export async function untilHealthy(world: ServedWorld, host: string): Promise<void> {
  const endMs = world.nowMs + LIMIT_MS;
  while ((await vedette(world, `status ${host}`)).status !== 0 && world.nowMs < endMs) world.advance(2000);
  expect((await vedette(world, `status ${host}`)).output).toMatch(/HEALTHY/);
}

/** Writes so many keys into each quarter of the slots. */
export function fill(world: ServedWorld, host: string, count: number, bytes = 1): void {
  const script = `for i = 1, ${count} do redis.call('SETRANGE', KEYS[1] .. i, ${bytes}, 'x') end`;
  for (const tag of TAGS) expect(call(world, host, 'EVAL', script, '1', `{${tag}}`)).toBeNull();
}

export function hostsOfShard(world: ServedWorld, shard: number): string[] {
  return [...world.machines.keys()].filter(
    (host) => world.isRunning(host) && world.serverOf(host, shard) !== null,
  );
}

export function directoriesAt(world: ServedWorld, host: string): string[] {
  const names = world.virtualWorld.host(host).disk.list(DIRECTORY);
  return names
    .filter((name) => name.startsWith('shard-'))
    .map((name) => name.replace(/-\d+T.*/, ''))
    .sort();
}

/** Restarts these members together, with a list of them. */
export function restartWith(world: ServedWorld, members: readonly string[], options: ServedOptions): void {
  for (const host of members) if (world.isRunning(host)) world.kill(host);
  for (const host of members) world.start(host, { ...options, members });
}
