/** A member whose data are known to differ from those of the majority, in virtual time. */
import { describe, expect, test } from 'vitest';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, restart, THREE, untilReady } from '../../support/served-calls.js';

describe.each<[string, ServedOptions, number | undefined]>([
  ['a group', THREE, undefined],
  ['a shard', { ...THREE, shardCount: 1 }, 1],
])('in %s', (_, options, shard) => {
  const serverOf = (world: ServedWorld, host: string) => world.serverOf(host, shard)!;
  const masterOf = (world: ServedWorld): string | undefined => world.mastersOf(shard).at(0);

  function check(world: ServedWorld): void {
    const { consistency } = serverOf(world, masterOf(world)!).replication;
    const last = consistency.lastResult.summary;
    const port = serverOf(world, masterOf(world)!).server.config.values.port;
    const ask = connect(world, masterOf(world)!, port);
    ask('AUTH', PASSWORD);
    ask('REPLCONF', 'VERIFY', 'START');
    world.until(() => consistency.lastResult.summary !== last, LIMIT_MS);
  }

  /** The first master gets a wrong value, and switches over when a check has shown that. */
  function withOutvoted() {
    const world = formed(options);
    const odd = masterOf(world)!;
    call(world, odd, 'SET', 'n', 'right');
    call(world, odd, 'EVAL', "redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 'wrong')", '1', 'n');
    expect(call(world, odd, 'GET', 'n')).toBe('wrong');
    check(world);
    world.until(() => (masterOf(world) ?? odd) !== odd, LIMIT_MS);
    world.advance(5000);
    const master = masterOf(world)!;
    return { world, odd, master, other: THREE.members.find((host) => host !== odd && host !== master)! };
  }

  /** Fails if `odd` is the master at any time. */
  function untilSuccessor(world: ServedWorld, former: string, odd: string): void {
    world.until(() => world.mastersOf(shard).some((host) => host !== former), LIMIT_MS);
    expect(world.mastersOf(shard)).not.toContain(odd);
  }

  test('it gives up the role of master, and does not take it back', () => {
    const { world, odd } = withOutvoted();
    expect(world.holdsWithin(() => masterOf(world) === odd, 60_000)).toBe(false);
    expect(call(world, odd, 'GET', 'n')).toBe('right');
  });

  test.each(['kill', 'losePower', 'terminate'] as const)('it succeeds no master after %s', (fault) => {
    const { world, odd } = withOutvoted();
    restart(world, odd, options);
    for (let round = 0; round < 2; round++) {
      world.advance(5000);
      const master = masterOf(world)!;
      world[fault](master);
      untilSuccessor(world, master, odd);
      expect(call(world, odd, 'GET', 'n')).toBe('right');
      world.until(() => !world.isRunning(master), LIMIT_MS);
      world.start(master, options);
      untilReady(world, THREE.members);
    }
  });

  test('another replica copies the last writes from it, and takes over', () => {
    const { world, odd, master, other } = withOutvoted();
    world.kill(other);
    expect(call(world, master, 'SET', 'last', '1')).toBe('OK');
    world.kill(master);
    world.start(other, options);
    untilSuccessor(world, master, odd);
    expect(call(world, odd, 'MGET', 'n', 'last')).toEqual(['right', '1']);
  });

  test('a check without a majority does not clear it', () => {
    const { world, odd, other } = withOutvoted();
    world.kill(other);
    check(world);
    world.advance(1000);
    expect(serverOf(world, odd).replication.consistency.isOutvoted).toBe(true);
  });

  test('it is elected if no other member may be', () => {
    const { world, odd, master, other } = withOutvoted();
    const { values } = serverOf(world, other).server.config;
    Object.assign(values, { 'replica-priority': 0, 'cluster-replica-no-failover': 'yes' });
    world.kill(master);
    world.until(() => masterOf(world) === odd, LIMIT_MS);
    expect(call(world, odd, 'SET', 'later', '1')).toBe('OK');
  });
});
