/** SCAN through the proxy of a cluster ends and misses no key, whatever happens between its calls. */
import { describe, expect, it } from 'vitest';
import { ProxiedCluster, type VirtualClient } from '../../../../support/proxied-cluster.js';

const names = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

function fill(cluster: ProxiedCluster, keys: readonly string[]): VirtualClient {
  const client = cluster.connect();
  client.call(['MSET', ...keys.flatMap((key) => [key, '1'])]);
  return client;
}

function scan(client: VirtualClient, options: string, between: (call: number) => void = () => undefined) {
  const found = new Set<string>();
  let [calls, largest] = [0, 0];
  for (let cursor = '0'; calls === 0 || cursor !== '0';) {
    const [next, own] = client.call(`SCAN ${cursor} ${options}`) as [string, string[]];
    expect([Number.isSafeInteger(Number(next)), ++calls < 1000]).toEqual([true, true]);
    for (const key of own) found.add(key);
    largest = Math.max(largest, own.length);
    cursor = next;
    if (cursor !== '0') between(calls);
  }
  return { keys: [...found].sort(), calls, largest };
}

/** Moves the slot of a key to the next master. */
function move(cluster: ProxiedCluster, key: string, way: string): void {
  const { masters, world } = cluster;
  const target = masters[(masters.indexOf(cluster.ownerOf(key)) + 1) % masters.length];
  let isDone = way === 'whole';
  if (isDone) cluster.moveAtomically(key, target);
  else cluster.moveByKeys(key, target, () => (isDone = true));
  world.untilHolds(() => isDone && cluster.ownerOf(key) === target);
  world.advance(150);
}

describe.each([false, true])('with nodes of an earlier release: %s', (isEarlierRelease) => {
  it.each(['whole', 'by keys'])(
    'a scan needs at most three times its calls while slots move all the time: %s',
    (way) => {
      const cluster = new ProxiedCluster({ replicas: 0, isEarlierRelease });
      const keys = names(120, 'key').sort();
      const client = fill(cluster, [...keys, ...names(30, 'other')]);
      client.call('RPUSH keylist 1');
      const options = 'COUNT 20 MATCH key* TYPE string';
      const usual = scan(client, options);
      const disturbed = scan(client, options, (call) => move(cluster, keys[(7 * call) % keys.length], way));
      expect([usual.keys, disturbed.keys]).toEqual([keys, keys]);
      expect(disturbed.calls).toBeLessThanOrEqual(3 * usual.calls);
    },
  );

  it('a scan finds the keys on both sides of a slot that stays open', () => {
    const cluster = new ProxiedCluster({ replicas: 0, isEarlierRelease });
    const [old, added] = [names(300, '{b}old'), names(300, '{b}new')];
    const client = fill(cluster, old);
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(500);
    client.pipeline(...added.map((key) => `SET ${key} 1`));
    const { keys } = scan(client, 'COUNT 20', (call) => call === 1 && move(cluster, 'a', 'whole'));
    expect(keys).toEqual([...old, ...added].sort());
  });
});

describe('a large slot', () => {
  const keys = [...names(600, '{b}'), ...names(100, 'key')].sort();

  it.each(['whole', 'by keys'])('comes in pieces, and misses no key when it moves in between: %s', (way) => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = fill(cluster, keys);
    const usual = scan(client, 'COUNT 20');
    const disturbed = scan(client, 'COUNT 20', (call) => {
      if (call === 1 || call === 8) move(cluster, call === 1 ? 'a' : 'b', way);
    });
    expect(disturbed.keys).toEqual(keys);
    expect([disturbed.calls <= 3 * usual.calls, disturbed.largest < 100]).toEqual([true, true]);
  });

  it('does not hold up a search for few keys by moving again and again', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = fill(cluster, keys);
    const options = 'COUNT 50 MATCH *77';
    const usual = scan(client, options);
    const disturbed = scan(client, options, (call) => {
      if (call % 3 === 1 && call <= 3 * usual.calls) move(cluster, 'b', 'whole');
    });
    expect(disturbed.keys).toEqual(usual.keys);
    expect(disturbed.calls).toBeLessThanOrEqual(2 * usual.calls);
  });

  it.each([1, 5, 12])('needs at most three times its calls if it moves after every %i of them', (period) => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = fill(cluster, keys);
    const usual = scan(client, 'COUNT 20');
    const disturbed = scan(client, 'COUNT 20', (call) => {
      expect(call).toBeLessThan(3 * usual.calls);
      if (call % period === 0) move(cluster, 'b', 'whole');
    });
    expect(disturbed.keys).toEqual(keys);
  });

  it('misses no key while its keys leave one by one', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = fill(cluster, keys);
    const found = scan(client, 'COUNT 20', (call) => {
      if (call === 1) move(cluster, 'a', 'whole');
      if (call === 6) cluster.moveByKeys('b', 'm2');
      cluster.world.advance(60);
    });
    expect(found.keys).toEqual(keys);
  });

  it('misses no key over a failover during a resharding', () => {
    const cluster = new ProxiedCluster();
    const client = fill(cluster, keys);
    const usual = scan(client, 'COUNT 20');
    const disturbed = scan(client, 'COUNT 20', (call) => {
      if (call === 3) move(cluster, 'a', 'whole');
      if (call === 12) cluster.world.kill('m1');
    });
    expect([disturbed.keys, cluster.proxy.counters.failovers]).toEqual([keys, 1]);
    expect(disturbed.calls).toBeLessThanOrEqual(3 * usual.calls);
  });
});

it("only the proxy can scan by slot, and a client's wrong arguments get Redis's errors", () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const errors = cluster
    .connect()
    .pipeline('SCAN SLOTS 0 0 0', 'SCAN 17 COUNT 0', 'SCAN 17 COUNT x', 'SCAN 17 MATCH');
  expect(errors).toMatchObject(
    ['invalid cursor', 'syntax error', 'value is not an integer or out of range', 'syntax error'].map(
      (text) => ({
        text: `ERR ${text}`,
      }),
    ),
  );
  expect(String(cluster.world.call('m1', 'SCAN', 'SLOTS', 0, 0, 0))).toContain('invalid cursor');
});
