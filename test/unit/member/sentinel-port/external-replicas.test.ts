/** Replicas that belong to no member follow the group's master. The time is virtual. */
import { expect, test } from 'vitest';
import { ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';
import {
  addExternalReplica,
  column,
  eventsAt,
  sentinelCall,
  untilFollowing,
} from '../../../support/served-discovery.js';
import { statusAt } from '../../../simulation/verdict/served-experiment.js';

function withReplicas(replicas: Record<string, string[]>, world = formed()): ServedWorld {
  for (const [host, directives] of Object.entries(replicas)) addExternalReplica(world, host, ...directives);
  world.advance(2500);
  return world;
}

function successor(world: ServedWorld): string {
  world.until(() => world.masters.some((host) => host !== 'a'), LIMIT_MS);
  return world.masters.find((host) => host !== 'a')!;
}

function listed(world: ServedWorld, field: string, host = 'b') {
  return column(sentinelCall(world, host, 'REPLICAS mymaster'), field).slice(2);
}

test.each(['kill', 'losePower', 'terminate'] as const)(
  'they follow within 100 ms of a failover by %s',
  (fault) => {
    const world = formed();
    withReplicas(
      { x: [`replicaof ${world.virtualWorld.host('a').address} 16379`], y: ['replica-announced no'] },
      world,
    );
    world[fault]('a');
    const master = successor(world);
    for (const replica of 'xy') untilFollowing(world, replica, master, 100);
    call(world, master, 'SET', 'key', 'new');
    world.advance(1500);
    expect(world.components.call('x', 'GET', 'key')).toBe('new');
    for (const host of 'bc') expect(listed(world, 'master-host', host)).toEqual([master]);
    const member = world.components.member('x');
    expect(member.fileText(member.configPath)).toContain(`replicaof ${master} 16379`);
  },
);

test('one that was down during the failover follows, although all members have restarted', () => {
  const world = formed();
  withReplicas({ x: [`replicaof ${world.virtualWorld.host('a').address} 16379`] }, world);
  world.components.kill('x');
  for (const host of 'abc') world.kill(host);
  for (const host of 'bc') world.start(host);
  const master = successor(world);
  world.advance(3000);
  expect(listed(world, 'flags')).toEqual(['s_down,slave,disconnected']);
  world.components.restart('x');
  untilFollowing(world, 'x', master, 2000);
});

test('a new master learns of a replica that it has never seen', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  world.kill('b');
  withReplicas({ x: [] }, world).components.kill('x');
  world.advance(2000);
  world.start('b');
  untilReady(world, ['b']);
  world.terminate('a');
  expect(successor(world)).toBe('b');
  world.components.restart('x');
  untilFollowing(world, 'x', 'b');
});

test.each([1, 2])('parallel-syncs %i limits how many resynchronize together', (limit) => {
  const world = withReplicas({ x: [], y: [], z: [] });
  for (const host of 'bc') sentinelCall(world, host, `SET mymaster parallel-syncs ${limit}`);
  const streams = ['b', 'c'].map((host) => eventsAt(world, host));
  world.kill('a');
  for (const replica of 'xyz') untilFollowing(world, replica, successor(world));
  world.advance(1000);
  let running = 0;
  const counts = streams
    .flat()
    .filter((event) => /^\+slave-reconf-(sent|done) slave [xyz]/.test(event))
    .map((event) => (running += event.includes('-sent') ? 1 : -1));
  expect(counts).toHaveLength(6);
  expect(counts.toSorted().at(-1)).toBe(limit);
});

test('the member of a replaced master does not take a replica back', () => {
  const world = withReplicas({ x: [] });
  world.virtualWorld.network.partition(['a'], ['b', 'c']);
  untilFollowing(world, 'x', successor(world));
  world.advance(10_000);
  expect(world.components.call('x', 'INFO', 'commandstats')).toContain('cmdstat_slaveof:calls=1,');
});

test.each(['NO ONE', 'elsewhere 16379'])('REPLICAOF %s detaches one for good', (target) => {
  const world = withReplicas({ x: [] });
  world.components.call('x', 'REPLICAOF', ...target.split(' '));
  world.kill('a');
  world.advance(5000);
  expect(world.components.call('x', 'INFO', 'commandstats')).not.toContain('cmdstat_slaveof');
  expect(listed(world, 'ip')).toEqual([]);
});

test.each(['RESET *', 'FORGET mymaster x 6379', 'SET mymaster forget-after-milliseconds 1000'])(
  'SENTINEL %s removes one that is gone',
  (line) => {
    const world = withReplicas({ x: [], y: [] });
    world.components.remove('x');
    world.advance(3000);
    expect(listed(world, 'ip').sort()).toEqual(['x', 'y']);
    sentinelCall(world, 'b', line);
    world.advance(2000);
    expect(listed(world, 'ip')).toEqual(['y']);
  },
);

test('one that refuses the members is named in the log, gets no login, and blocks no other', () => {
  const world = withReplicas(
    { x: ['requirepass word'], y: ['rename-command slaveof ""'], z: [] },
    formed(THREE, new ServedWorld({}, 'notice')),
  );
  for (const host of 'bc') sentinelCall(world, host, 'SET mymaster parallel-syncs 1');
  world.kill('a');
  const master = successor(world);
  untilFollowing(world, 'z', master, 3000);
  world.advance(3000);
  expect(
    world
      .machine(master)
      .process.output.join()
      .match(/replica \S+ will not follow/g),
  ).toEqual(['replica x:6379 will not follow', 'replica y:6379 will not follow']);
  expect(world.components.service('x').server.statistics.aclDeniedAuth).toBe(0);
});

test('with a login for them, protected and open ones follow, and a wrong password is named', () => {
  const options = { ...THREE, externalReplicaLogin: { password: 'word', isOptional: true } as const };
  const world = withReplicas(
    { x: ['requirepass word'], y: ['requirepass other'], z: [] },
    formed(options, new ServedWorld({}, 'notice')),
  );
  world.kill('a');
  const master = successor(world);
  call(world, master, 'SET', 'key', 'new');
  world.advance(3000);
  const hasKey = (host: string) => world.components.service(host).server.keyspace.databases[0].exists('key');
  expect(['x', 'y', 'z'].map(hasKey)).toEqual([true, false, true]);
  expect(world.machine(master).process.output.join('\n')).toMatch(/y:6379 will not follow.*WRONGPASS/);
});

test('the status names those that refuse the members, before and after a failover', async () => {
  const world = withReplicas({ x: ['requirepass word'], y: ['protected-mode yes'], z: [] });
  const named = async () => {
    world.advance(5000);
    const { causes } = await statusAt(world, 'b');
    return causes.find(({ title }) => title.includes('cannot repoint'))?.members;
  };
  expect(await named()).toEqual(['x:6379', 'y:6379']);
  world.kill('a');
  expect(await named()).toEqual(['x:6379', 'y:6379']);
});
