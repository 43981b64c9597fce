/** No key escapes a command for all shards, or a script, by moving to another shard. */
import { describe, expect, it } from 'vitest';
import { GateRank } from '../../../../src/engine/server/dispatch/command-gates.js';
import { PORT } from '../../../support/cluster-world.js';
import { ProxiedCluster, type VirtualClient } from '../../../support/proxied-cluster.js';
import { ErrorReply } from '../../../support/resp.js';

const KEYS = ['a', 'c', '{b}1', '{b}2', '{b}3'];

function filled(maxWaitMs = 5000): { cluster: ProxiedCluster; client: VirtualClient } {
  const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs } });
  const client = cluster.connect();
  client.call(['MSET', ...KEYS.flatMap((key) => [key, '1'])]);
  return { cluster, client };
}

/** Calls back when a node gets a command, before it runs it. The node gives the error that is returned. */
function onCommand({ world }: ProxiedCluster, node: string, name: string, then: () => string | null): void {
  world.service(node).server.gates.add({
    rank: GateRank.Admission,
    refusal: (_, { fullName }) => (fullName === name ? then() : null),
  });
}

/** The command runs at the target, then the slot of `{b}` moves, and then the command reaches the source. */
function sendAroundMove(cluster: ProxiedCluster, client: VirtualClient, command: string, move: () => void) {
  const { world, network } = cluster;
  const [source, target] = cluster.ownerOf('b') === 'm1' ? ['m1', 'm2'] : ['m2', 'm1'];
  let hasRun = false;
  onCommand(cluster, target, command.split(' ')[0], () => ((hasRun = true), null));
  network.setLatency(['proxy'], [source], 100);
  client.send(command);
  world.until(() => hasRun);
  move();
  world.untilHolds(() => cluster.ownerOf('b') === target);
}

describe('a command for all shards', () => {
  it.each(['moveAtomically', 'moveByKeys'] as const)(
    'FLUSHALL leaves no key of a slot that moves: %s',
    (move) => {
      const { cluster, client } = filled();
      sendAroundMove(cluster, client, 'flushall', () => cluster[move]('b', 'm2'));
      expect([...client.take(1), client.call('DBSIZE')]).toEqual(['OK', 0]);
    },
  );

  it('KEYS misses no slot that moves while the masters do not tell their slots', () => {
    const { cluster, client } = filled();
    let isMute = false;
    for (const name of cluster.masters)
      onCommand(cluster, name, 'cluster|nodes', () => (isMute ? 'ERR not now' : null));
    sendAroundMove(cluster, client, 'keys *', () => {
      isMute = true;
      cluster.moveAtomically('b', 'm2');
    });
    cluster.world.advance(1000);
    isMute = false;
    expect((client.take(1)[0] as string[]).sort()).toEqual(KEYS);
  });

  it('KEYS gets an error if a slot escapes each of its rounds', () => {
    const { cluster, client } = filled(3000);
    const { world, network } = cluster;
    network.setLatency(['proxy'], ['m1'], 100);
    let rounds = 0;
    onCommand(cluster, 'm2', 'keys', () => (rounds++, null));
    const keys = Array.from({ length: 60 }, (_, at) => `key${at}`).filter(
      (key) => cluster.ownerOf(key) === 'm1',
    );
    client.call(['MSET', ...keys.flatMap((key) => [key, '1'])]);
    client.send('KEYS *');
    for (let moves = 0; client.received.length === 0; moves++) {
      world.until(() => rounds > moves || client.received.length > 0);
      cluster.moveAtomically(keys[moves], 'm2');
    }
    expect(client.received).toEqual([new ErrorReply(expect.stringMatching(/^MASTERDOWN .* were moving/))]);
  });

  it('KEYS answers during a resharding key by key that never rests', () => {
    const { cluster, client } = filled(300);
    const keys = Array.from({ length: 900 }, (_, at) => `key${at}`).filter(
      (key) => cluster.ownerOf(key) === 'm1',
    );
    client.call(['MSET', ...keys.flatMap((key) => [key, '1'])]);
    cluster.network.setLatency(['proxy'], ['m1'], 5);
    let moves = 0;
    const move = (): void => cluster.moveByKeys(keys[moves++], 'm2', move);
    move();
    for (let call = 0; call < 6; call++) expect(client.call('KEYS key*')).toHaveLength(keys.length);
    expect(moves).toBeGreaterThan(5);
  });
});

describe('a script whose slot moves key by key', () => {
  /** `{b}1` is at the target, and the other keys of the slot are at the source. */
  function halfMoved(): ReturnType<typeof filled> {
    const { cluster, client } = filled();
    const { world } = cluster;
    cluster.moveByKeys('b', 'm2', undefined, 2);
    world.advance(20);
    world.send('m1', ['MIGRATE', world.address('m2'), PORT, '{b}1', 0, 1000], () => undefined);
    world.advance(20);
    return { cluster, client };
  }
  const script = (call: string, key: string): string[] => [
    'EVAL',
    `return {redis.call('INCR', KEYS[1]), ${call}}`,
    '1',
    key,
  ];

  it('waits for the end of the move if it needs a key of the other node, and then runs once', () => {
    const { cluster, client } = halfMoved();
    const [atSource, lister, inTransaction] = [cluster.connect(), cluster.connect(), cluster.connect()];
    client.send(script("redis.pcall('GET', '{b}3')", '{b}1'), 'INCR {b}1');
    atSource.send(script("redis.call('EXISTS', '{b}1')", '{b}2'));
    lister.send(['EVAL', "return #redis.call('KEYS', '{b}*')", '1', '{b}2']);
    inTransaction.send('MULTI', ['EVAL', "return redis.call('GET', '{b}3')", '1', '{b}1'], 'EXEC');
    cluster.world.advance(200);
    cluster.moveByKeys('b', 'm2');
    expect([client.take(2), atSource.take(1), lister.take(1), inTransaction.take(3)[2]]).toEqual([
      [[2, '1'], 3],
      [[2, 1]],
      [3],
      ['1'],
    ]);
  });

  it('does not read an outdated copy at the target', () => {
    const { cluster, client } = halfMoved();
    const { world } = cluster;
    const migrate = (option: string): void => {
      world.send('m1', ['MIGRATE', world.address('m2'), PORT, '{b}3', 0, 1000, option], () => undefined);
      world.advance(20);
    };
    migrate('COPY');
    client.call('SET {b}3 new');
    client.send(script("redis.call('GET', '{b}3')", '{b}1'));
    world.advance(50);
    migrate('REPLACE');
    cluster.moveByKeys('b', 'm2');
    expect(client.take(1)).toEqual([[2, 'new']]);
  });

  it('runs at once if its keys are at one node, and a node keeps the behavior of Redis', () => {
    const { cluster, client } = halfMoved();
    const calls = [script("redis.call('GET', '{b}3')", '{b}2'), script('0', '{b}1'), script('0', '{b}new')];
    expect(client.pipeline(...calls)).toEqual([
      [2, '1'],
      [2, 0],
      [1, 0],
    ]);
    const direct = cluster.world.call('m1', ...script("redis.call('GET', '{b}1')", '{b}2'));
    expect(String(direct)).toContain('non local key');
  });
});
