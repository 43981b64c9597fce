/** Sends the commands of durable mode for a hand-over, a forced promotion and a replacement, while a client writes. */
import { describe, expect, it } from 'vitest';
import type { SimulatedWorld } from '../../simulator/world/simulated-world.js';
import { ClusterWorld, PORT } from '../../support/cluster-world.js';
import { codeBlocks } from '../../support/documentation.js';
import { Group } from '../../support/simulated-group.js';

const DURABLE = 'min-replicas-to-acknowledge 1';
const SWITCHOVERS = [
  ['FAILOVER', 'at a master without sentinels'],
  ['SENTINEL FAILOVER mymaster', 'at a sentinel'],
  ['CLUSTER FAILOVER', 'at a replica in a cluster'],
];

interface Setting {
  readonly world: SimulatedWorld;
  /** The master comes first. */
  readonly servers: readonly string[];
  /** The process that gets the command. */
  readonly target: string;
}

/** The lines of a block: the command, and where it is sent. */
function commandsOf(name: string): string[][] {
  const { text } = codeBlocks('docs/sentinel.md').find((block) => block.name === name)!;
  return text
    .trim()
    .split('\n')
    .map((line) => line.split(/ {2,}/));
}

function settingFor(place: string): Setting {
  if (place.includes('cluster')) {
    const world = ClusterWorld.of(1, 2, [DURABLE]);
    return { world, servers: ['m1', 'r1-1', 'r1-2'], target: 'r1-1' };
  }
  const world = new Group(['a', 'b', 'c']);
  if (place !== 'at a sentinel')
    return { world, servers: world.names, target: place.includes('master') ? 'a' : 'b' };
  world.startSentinel('sentinel', { master: 'a', quorum: 1 });
  world.untilReady(2, 0);
  return { world, servers: world.names, target: 'sentinel' };
}

function leaderOf({ world, servers }: Setting): string | undefined {
  return servers.find((name) => {
    const group = world.member(name).dataService?.replication.group;
    return group?.isLeading === true && (group.servesAlone || group.record?.members.length !== 1);
  });
}

/** Waits until the group has formed, then writes at its leader all the time. Returns the list of acknowledged keys. */
function write(setting: Setting): string[] {
  const { world, servers } = setting;
  const { group } = world.service(servers[0]).replication;
  world.untilHolds(() => group.status().leadership?.survivesFailure === true || servers.length === 1);
  const acknowledged: string[] = [];
  const next = (count: number): void => {
    const key = `{a}${count}`;
    world.send(leaderOf(setting) ?? servers[0], ['SET', key, 'value'], (reply) => {
      if (reply === 'OK') acknowledged.push(key);
      world.processOf('operator').timers.after(20, () => next(count + 1));
    });
  };
  next(0);
  world.untilHolds(() => acknowledged.length > 3);
  return acknowledged;
}

function expectAllAfterMoreWrites(setting: Setting, acknowledged: readonly string[]): void {
  const before = acknowledged.length;
  setting.world.untilHolds(() => acknowledged.length > before + 3);
  const keys = [...acknowledged];
  expect(setting.world.call(leaderOf(setting)!, 'EXISTS', ...keys)).toBe(keys.length);
}

describe('docs/sentinel.md', () => {
  it.each(SWITCHOVERS)('%s %s hands over without a loss', (command, place) => {
    const setting = settingFor(place);
    const { world, servers, target } = setting;
    const acknowledged = write(setting);
    expect(world.call(target, ...command.split(' '))).toBe('OK');
    world.untilHolds(() => ![undefined, servers[0]].includes(leaderOf(setting)));
    expectAllAfterMoreWrites(setting, acknowledged);
  });

  it.each(commandsOf('accept-loss'))('%s %s promotes the last server with its data', (command, place) => {
    const setting = settingFor(place);
    const { world, servers, target } = setting;
    const keys = write(setting).slice(0, 3);
    for (const name of [servers[0], servers[2]]) world.kill(name);
    world.advance(3000);
    expect(leaderOf(setting)).toBeUndefined();
    expect(world.call(target, ...command.split(' '))).toMatch(/^OK/);
    world.untilHolds(() => leaderOf(setting) === servers[1]);
    // A cluster node waits before it serves again.
    world.advance(6000);
    expect(world.call(servers[1], 'EXISTS', ...keys)).toBe(keys.length);
  });

  it('a dead replica of a shard is replaced at a new address, and the master may die then', () => {
    const world = ClusterWorld.of(1, 2, [DURABLE]);
    const setting = { world, servers: ['m1', 'r1-1', 'new'], target: 'r1-1' };
    world.start('new', [DURABLE]);
    const acknowledged = write(setting);
    world.kill('r1-2');
    world.call('new', 'CLUSTER', 'MEET', world.address('m1'), PORT);
    const masterId = String(world.call('m1', 'CLUSTER', 'MYID'));
    world.untilHolds(() => world.call('new', 'CLUSTER', 'REPLICATE', masterId) === 'OK');
    world.untilHolds(
      () => world.service('m1').replication.group.status().leadership?.survivesFailure === true,
    );
    world.kill('m1');
    world.advance(100);
    // This cluster has no other master that could vote.
    world.call('r1-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    expectAllAfterMoreWrites(setting, acknowledged);
  });

  it.each(['before the old one stops', 'with ACCEPT-LOSS'])(
    'a group of two gets another replica %s',
    (how) => {
      const world = new Group(['a', 'b']);
      const setting = { world, servers: ['a'], target: 'a' };
      const acknowledged = write(setting);
      if (how === 'with ACCEPT-LOSS') world.kill('b');
      world.addReplica('c', 'a');
      if (how === 'with ACCEPT-LOSS') {
        world.untilHolds(() => world.info('a').durable_isolated === '1');
        expect(world.call('a', 'FAILOVER', 'ACCEPT-LOSS')).toBe('OK');
      } else {
        world.untilMembers('a', 3);
        world.kill('b');
      }
      expectAllAfterMoreWrites(setting, acknowledged);
    },
  );
});
