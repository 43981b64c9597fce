/** Elections without Redis's delay: how soon they end, who wins, and what happens to divided votes. */
import { describe, expect, it, vi } from 'vitest';
import { ClusterWorld } from '../../support/cluster-world.js';

const TIMEOUT_MS = 1000;
/** The voters for m1's replica in a cluster of three masters. */
const VOTERS = ['m2', 'm3'];
/** A write of nodes.conf takes up to 5 ms in these worlds, and a message 1 ms. */
const CONDITIONS = { latency: 1, syncLatency: { minMs: 1, maxMs: 5 } };

/** The time from the death of these masters until all their slots have living owners, without the node timeout. */
function replacementMs(cluster: ClusterWorld, masters: number, dead: readonly string[]): number {
  const slots = dead.map((name) => Math.floor((16_384 * (Number(name.slice(1)) - 0.5)) / masters));
  const startMs = cluster.nowMs;
  for (const name of dead) cluster.kill(name);
  cluster.until(() => slots.every((slot) => cluster.claimants(slot).length === 1), 30_000);
  return cluster.nowMs - startMs - TIMEOUT_MS;
}

describe('a fast election', () => {
  it('ends within 50 ms after the node timeout', () => {
    for (const replicas of [1, 2, 3]) {
      const cluster = ClusterWorld.of(3, replicas, [], CONDITIONS);
      expect(replacementMs(cluster, 3, ['m2'])).toBeLessThan(50);
      expect(cluster.winners().size).toBe(1);
    }
  });

  it('does not wait for a replica that died together with its master', () => {
    const cluster = ClusterWorld.of(3, 2, [], CONDITIONS);
    cluster.kill('r2-1');
    expect(replacementMs(cluster, 3, ['m2'])).toBeLessThan(50);
  });

  it('waits only a short time for a replica that does not answer', () => {
    const cluster = ClusterWorld.of(3, 2, [], CONDITIONS);
    cluster.kill('m2');
    cluster.advance(TIMEOUT_MS - 50);
    cluster.virtualWorld.network.partition(['r2-1']);
    cluster.until(() => cluster.claimants(8000).length === 1);
    expect(cluster.claimants(8000)).toEqual(['r2-2']);
    const [{ atMs }] = cluster.eventsOf('confirmed');
    expect(cluster.eventsOf('elected')[0].atMs - atMs).toBeLessThan(200);
  });

  it('is won by the replica with the most data', () => {
    for (let seed = 1; seed <= 4; seed++) {
      const cluster = ClusterWorld.of(3, 3, [], { ...CONDITIONS, seed });
      const best = `r3-${1 + (seed % 3)}`;
      const others = ['r3-1', 'r3-2', 'r3-3'].filter((name) => name !== best);
      cluster.virtualWorld.network.partition(others, ['m3']);
      cluster.call('m3', 'SET', 'a', '1');
      cluster.advance(300);
      cluster.kill('m3');
      cluster.until(() => cluster.claimants(16_383).length === 1, 20_000);
      expect(cluster.claimants(16_383)).toEqual([best]);
    }
  });

  it('of each of three masters that die together ends within 300 ms after the node timeout', () => {
    for (let seed = 1; seed <= 4; seed++) {
      const cluster = ClusterWorld.of(7, 1, [], { ...CONDITIONS, seed });
      expect(replacementMs(cluster, 7, ['m2', 'm5', 'm6'])).toBeLessThan(300);
      for (const winners of cluster.winners().values()) expect(winners.size).toBe(1);
    }
  });

  it('is won after a repetition if the voters did not get the first request', () => {
    const cluster = ClusterWorld.of(3, 1, [], CONDITIONS);
    cluster.kill('m1');
    cluster.until(() => cluster.eventsOf('attempt-started').length > 0);
    cluster.isolate('r1-1');
    cluster.advance(80);
    cluster.heal();
    cluster.until(() => cluster.claimants(0).includes('r1-1'), 20_000);
    expect(cluster.eventsOf('elected')[0].atMs - cluster.eventsOf('confirmed')[0].atMs).toBeLessThan(1000);
  });

  it.each([
    ['hear each other late', 200, 6 * TIMEOUT_MS],
    ['do not hear each other', null, 30 * TIMEOUT_MS],
  ])('ends although two replicas that %s have one voter each', (_name, delayMs, limitMs) => {
    for (let seed = 1; seed <= 4; seed++) {
      const cluster = ClusterWorld.of(3, 2, [], { ...CONDITIONS, seed });
      const { network } = cluster.virtualWorld;
      cluster.kill('m1');
      cluster.advance(TIMEOUT_MS - 100);
      network.setLatency(['r1-1'], ['m3'], { minMs: 30, maxMs: 30 });
      network.setLatency(['r1-2'], ['m2'], { minMs: 30, maxMs: 30 });
      if (delayMs === null) network.partition(['r1-1'], ['r1-2']);
      else network.setLatency(['r1-1'], ['r1-2'], { minMs: delayMs, maxMs: delayMs });
      cluster.until(() => cluster.eventsOf('vote-cast').length === 2);
      const [first, second] = cluster
        .eventsOf('vote-cast')
        .map(({ event }) => 'candidate' in event && event.candidate);
      expect(first).not.toBe(second);
      cluster.until(() => cluster.claimants(0).length === 1, limitMs);
    }
  });
});

describe('a master that recovers after the first request for votes was lost', () => {
  function recovered(voterDelay: string, isCutOffFromReplica: boolean): ClusterWorld {
    const cluster = ClusterWorld.of(3, 1, ['cluster-require-full-coverage no'], CONDITIONS);
    const { network } = cluster.virtualWorld;
    for (const voter of VOTERS) cluster.call(voter, 'CONFIG', 'SET', 'cluster-election-delay', voterDelay);
    const { messenger } = cluster.cluster('r1-1')['components'];
    const requests = vi.spyOn(messenger, 'requestVotes').mockImplementation(() => undefined);
    cluster.isolate('m1');
    cluster.until(() => requests.mock.calls.length > 0);
    cluster.heal();
    if (isCutOffFromReplica) network.partition(['m1'], ['r1-1']);
    const observers = isCutOffFromReplica ? VOTERS : ['r1-1'];
    cluster.until(() => observers.every((name) => cluster.seen(name, 'm1').pingSentMs === 0));
    expect(cluster.seen('m2', 'm1').health).toBe('failed');
    requests.mockRestore();
    return cluster;
  }

  it.each([
    ['only the voters', 'fast', true],
    ['its replica, whose voters would agree', 'standard', false],
  ])('stays the master if it reaches %s', (_who, voterDelay, isCutOff) => {
    const cluster = recovered(voterDelay, isCutOff);
    cluster.advance(10 * TIMEOUT_MS);
    expect([cluster.claimants(0), cluster.eventsOf('vote-cast')]).toEqual([['m1'], []]);
  });

  it('is replaced if it fails again', () => {
    const cluster = recovered('fast', false);
    cluster.advance(100);
    expect(replacementMs(cluster, 3, ['m1'])).toBeLessThan(TIMEOUT_MS);
  });
});

describe('a replica that was stopped together with its master, and continues after it', () => {
  function masterRecovered(seed: number): ClusterWorld {
    const cluster = ClusterWorld.of(3, 1, [], { ...CONDITIONS, seed });
    cluster.call('m1', 'SET', 'b', '1');
    cluster.advance(10);
    for (const name of ['m1', 'r1-1']) cluster.pause(name);
    cluster.until(() => VOTERS.every((name) => cluster.seen(name, 'm1').health === 'failed'));
    cluster.advance(100);
    cluster.resume('m1');
    return cluster;
  }

  it('does not bring back a failure that the voters have cleared', () => {
    for (let seed = 1; seed <= 6; seed++) {
      const cluster = masterRecovered(seed);
      const isCleared = () => VOTERS.every((name) => cluster.seen(name, 'm1').health === 'alive');
      cluster.until(isCleared);
      cluster.resume('r1-1');
      for (let elapsedMs = 0; elapsedMs < 6 * TIMEOUT_MS; elapsedMs += 100) {
        cluster.advance(100);
        expect([isCleared(), cluster.claimants(0)]).toEqual([true, ['m1']]);
      }
    }
  });

  it('gets no vote from voters that reach the master and still have the FAIL mark', () => {
    for (let seed = 1; seed <= 6; seed++) {
      const cluster = masterRecovered(seed);
      cluster.advance(100);
      cluster.resume('r1-1');
      cluster.advance(10 * TIMEOUT_MS);
      expect([cluster.claimants(0), cluster.eventsOf('vote-cast')]).toEqual([['m1'], []]);
    }
  });
});

it('a replica replaces a master that only it reaches, although its first request for votes was lost', () => {
  const cluster = ClusterWorld.of(3, 1, [], CONDITIONS);
  const { messenger } = cluster.cluster('r1-1')['components'];
  vi.spyOn(messenger, 'requestVotes').mockImplementationOnce(() => undefined);
  cluster.virtualWorld.network.partition(['m1'], VOTERS);
  cluster.until(() => cluster.claimants(0).includes('r1-1'), 7 * TIMEOUT_MS);
  expect(cluster.winners().size).toBe(1);
});

describe("with voters that follow Redis's rules", () => {
  function replacementWith(delay: string, seed: number, dead: string[], losesVotes: boolean): number {
    const cluster = ClusterWorld.of(5, 2, ['cluster-election-delay standard'], { ...CONDITIONS, seed });
    for (const name of cluster.names) {
      if (name.startsWith('r')) cluster.call(name, 'CONFIG', 'SET', 'cluster-election-delay', delay);
      else if (losesVotes)
        vi.spyOn(cluster.cluster(name)['components'].messenger, 'vote').mockImplementationOnce(
          () => undefined,
        );
    }
    return replacementMs(cluster, 5, dead);
  }

  it.each([
    [['m1'], false],
    [['m1', 'm4'], false],
    [['m1'], true],
    [['m1', 'm4'], true],
  ])(
    "it replaces %j sooner than Redis's election; each voter's first vote is lost: %s",
    (dead, losesVotes) => {
      for (let seed = 1; seed <= 2; seed++)
        expect(replacementWith('fast', seed, dead, losesVotes)).toBeLessThan(
          replacementWith('standard', seed, dead, losesVotes),
        );
    },
  );
});
