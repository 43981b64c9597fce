/** Sends the commands that docs/durability.md lists for a hand-over and for a forced promotion, while a client writes. */
import { describe, expect, it } from 'vitest';
import type { SimulatedWorld } from '../../../src/simulator/world/simulated-world.js';
import { ClusterWorld } from '../../support/cluster-world.js';
import { codeBlocks } from '../../support/documentation.js';
import { Group } from '../../support/simulated-group.js';

interface Setting {
  readonly world: SimulatedWorld;
  /** The master comes first. */
  readonly servers: readonly string[];
  /** The process that gets the command. */
  readonly target: string;
}

/** The lines of a block: the command, and where it is sent. */
function commandsOf(name: string): string[][] {
  const { text } = codeBlocks('docs/durability.md').find((block) => block.name === name)!;
  return text
    .trim()
    .split('\n')
    .map((line) => line.split(/ {2,}/));
}

function settingFor(place: string): Setting {
  if (place.includes('cluster')) {
    const world = ClusterWorld.of(1, 2, ['min-replicas-to-acknowledge 1']);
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
  return servers.find((name) => world.member(name).dataService?.replication.group.isLeading === true);
}

/** Waits until the group has formed, then writes at its leader all the time. Returns the list of acknowledged keys. */
function write(setting: Setting): string[] {
  const { world, servers } = setting;
  world.untilHolds(() => world.service(servers[0]).replication.group.survivesFailure);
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

describe('docs/durability.md', () => {
  it.each(commandsOf('hand-over'))('%s %s hands over without a loss', (command, place) => {
    const setting = settingFor(place);
    const { world, servers, target } = setting;
    const acknowledged = write(setting);
    expect(world.call(target, ...command.split(' '))).toBe('OK');
    world.untilHolds(() => ![undefined, servers[0]].includes(leaderOf(setting)));
    const before = acknowledged.length;
    world.untilHolds(() => acknowledged.length > before + 3);
    const keys = [...acknowledged];
    expect(world.call(leaderOf(setting)!, 'EXISTS', ...keys)).toBe(keys.length);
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
});
