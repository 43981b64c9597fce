/** A group with `--shards` in virtual time: its layout, its slot moves, and a writer for each quarter of the slots. */
import { expect } from 'vitest';
import { listAt } from '../simulator/checkers/each-command-once.js';
import { ServedClient } from '../simulator/serve/served-client.js';
import { PASSWORD, type ServedWorld } from '../simulator/serve/served-world.js';
import type { Reply } from '../../src/client/reply.js';
import { isPlaced, shardedLayoutOf, type ShardedLayout } from '../../src/member/model/shard-layout.js';
import { parseMemberName, shardPorts } from '../../src/member/model/member-list.js';
import { connect, LIMIT_MS } from './served-calls.js';

export const FOUR_SHARDS = {
  members: ['a', 'b', 'c'],
  shardCount: 4,
  downAfterMs: 3000,
  watchesMachines: true,
};
export const TWO_SHARDS = { ...FOUR_SHARDS, shardCount: 2 };
/** One key in each quarter of the slots. */
export const QUARTER_KEYS = ['{b}list', '{c}list', '{d}list', '{a}list'];

const THINK_MS = 300;

export function layoutAt(world: ServedWorld, host: string): ShardedLayout {
  return shardedLayoutOf(world.machine(host).member!.report.group)!;
}

export function changeLayout(
  world: ServedWorld,
  host: string,
  shardCount?: number,
  hosts?: readonly string[],
): string | null {
  return world.adminCommand(
    host,
    'change-layout',
    JSON.stringify({ shardCount, machines: hosts?.map((each) => parseMemberName(each)) }),
  );
}

export function callShard(world: ServedWorld, host: string, shard: number, ...args: string[]): Reply {
  const request = connect(world, host, shardPorts(parseMemberName(host), shard)[0]);
  request('AUTH', PASSWORD);
  const reply = request(...args);
  request.close();
  return reply;
}

/** Waits until these members have one layout, and run exactly its servers, all in sync. */
export function untilConverged(world: ServedWorld, hosts: readonly string[]): void {
  const hasConverged = (host: string): boolean => {
    if (!world.isReady(host)) return false;
    const { name, servers } = world.machine(host).member!.report;
    const { shards, version } = layoutAt(world, host);
    return (
      version === layoutAt(world, hosts[0]).version &&
      shards.every(isPlaced) &&
      servers.length === shards.filter(({ members }) => members.includes(name)).length &&
      servers.every(({ isReady, view }) => isReady && view?.isInSync === true)
    );
  };
  world.until(() => hosts.every(hasConverged), 2 * LIMIT_MS);
}

export function moveSlots(world: ServedWorld, from: number, to: number, first: number, last: number): void {
  const [[source], [target]] = [world.mastersOf(from), world.mastersOf(to)];
  const node = () =>
    world.machine(target).member!.report.servers.find(({ shard }) => shard?.number === to)!.view!.node!;
  const { id, slots } = node();
  expect(
    callShard(
      world,
      source,
      from,
      'CLUSTER',
      'MIGRATESLOTS',
      'SLOTSRANGE',
      `${first}`,
      `${last}`,
      'NODE',
      id,
    ),
  ).toBe('OK');
  world.until(() => node().slots === slots + last - first + 1, LIMIT_MS);
}

/** Writes to all shards through one proxy while `act` runs, and checks that no write is lost or repeated. Returns the writers. */
export function whileWriting(
  world: ServedWorld,
  host: string,
  act: () => void,
  mayFail = false,
): ServedClient[] {
  const clients = QUARTER_KEYS.map((key) => new ServedClient(world, `${key}-${world.nowMs}`, () => [host]));
  for (const client of clients) client.thinkMs = THINK_MS;
  const untilAllWrite = (): void => {
    const counts = clients.map(({ acknowledged }) => acknowledged.size);
    world.until(
      () => clients.every(({ acknowledged }, index) => acknowledged.size > counts[index] + 1),
      LIMIT_MS,
    );
  };
  untilAllWrite();
  act();
  untilAllWrite();
  const running = [...world.machines.keys()].findLast((each) => world.isReady(each))!;
  const masters = layoutAt(world, running).shards.flatMap(({ number }) =>
    world.mastersOf(number).map((each) => world.serverOf(each, number)!),
  );
  for (const client of clients) {
    client.stop();
    const stored = masters.flatMap((server) => listAt(server, client.key));
    expect(stored.filter((number) => client.acknowledged.has(number))).toEqual([
      ...client.acknowledged.keys(),
    ]);
    if (!mayFail) expect(client.errors).toEqual([]);
  }
  return clients;
}
