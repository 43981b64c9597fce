/** How fast suspicions and changes of roles reach the other nodes, and the messages for subscribers. */
import { describe, expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import { ClusterWorld, PORT } from '../../../support/cluster-world.js';

const TIMEOUT_MS = 1000;

describe('a suspicion', () => {
  it('begins one timeout after the break of the connection, and the masters agree at once', () => {
    const cluster = ClusterWorld.of(3, 1);
    const killedMs = cluster.nowMs;
    cluster.kill('m1');
    cluster.until(() => cluster.eventsOf('confirmed').length > 0);
    const suspectedMs = cluster.eventsOf('suspected', killedMs).map(({ atMs }) => atMs - killedMs);
    expect(Math.min(...suspectedMs)).toBeGreaterThan(TIMEOUT_MS);
    expect(Math.max(...suspectedMs)).toBeLessThanOrEqual(TIMEOUT_MS + 5);
    expect(cluster.nowMs - killedMs).toBeLessThanOrEqual(TIMEOUT_MS + 10);
  });

  it('of a single master does not mark a node as failed, and ends', () => {
    const cluster = ClusterWorld.of(3, 0);
    cluster.virtualWorld.network.partition('m1', 'm2');
    cluster.until(() => cluster.seen('m1', 'm2').health === 'suspected');
    cluster.advance(5000);
    expect(cluster.seen('m3', 'm2').health).toBe('alive');
    expect(cluster.eventsOf('confirmed')).toEqual([]);
    expect(cluster.cluster('m3').actions.failureReportsAbout(cluster.seen('m3', 'm2'))).toBe(1);
    cluster.heal();
    cluster.until(() => cluster.seen('m1', 'm2').health === 'alive', 3000);
  });

  it('does not begin on a node that was paused itself', () => {
    const cluster = ClusterWorld.of(3, 0);
    cluster.pause('m1');
    cluster.advance(700);
    cluster.resume('m1');
    cluster.advance(3000);
    expect(cluster.eventsOf('suspected')).toEqual([]);
  });
});

describe('a node that an operator makes a replica', () => {
  it('announces its new role to all nodes at once', () => {
    const cluster = ClusterWorld.of(3, 0);
    const others = ['m2', 'm3'].map((name) => () => cluster.seen(name, 'm1'));
    cluster.call('m1', 'CLUSTER', 'FLUSHSLOTS');
    cluster.cluster('m1').actions.replicate(cluster.seen('m1', 'm2'));
    cluster.advance(20);
    for (const seen of others) expect(seen().master?.id).toBe(cluster.id('m2'));
  });
});

describe('a timeout of a millisecond', () => {
  it('works like 100 ms: nodes that answer are not suspected, and the number of PINGs stays small', () => {
    const cluster = ClusterWorld.of(3, 0, ['cluster-node-timeout 1'], { latency: 10 });
    const sentBefore = cluster.cluster('m1').actions.messageCounts.sent.get('ping') ?? 0;
    const startedMs = cluster.nowMs;
    cluster.advance(5000);
    expect(cluster.eventsOf('suspected', startedMs)).toEqual([]);
    const sent = (cluster.cluster('m1').actions.messageCounts.sent.get('ping') ?? 0) - sentBefore;
    expect(sent).toBeLessThanOrEqual(2 * (5000 / 50) + 10);
    const killedMs = cluster.nowMs;
    cluster.kill('m3');
    cluster.until(() => cluster.eventsOf('confirmed', killedMs).length > 0, 1000);
  });
});

/** Subscribes to channels of a node. The returned array receives the messages, each as `channel,text`. */
function listenTo(cluster: ClusterWorld, node: string, channels: readonly string[]): string[] {
  const heard: string[] = [];
  const { network } = cluster.virtualWorld.createProcess(`listener of ${node}`);
  const link = new CommandLink(
    network,
    { host: cluster.virtualWorld.host(node).address, port: PORT },
    {},
    {
      onConnect: () => undefined,
      onClose: () => undefined,
      onMessage: (reply) => heard.push(String(reply).replace(/^message,/, '')),
    },
  );
  link.subscribe(channels);
  cluster.advance(50);
  // The confirmations.
  heard.length = 0;
  return heard;
}

describe('a subscriber of the events that sentinels publish', () => {
  it('learns about a failover from any node of the cluster, under the id of the shard', () => {
    const cluster = ClusterWorld.of(3, 1);
    const { shardId } = cluster.cluster('m1').view.myself;
    const [old, next] = ['m1', 'r1-1'].map((name) => cluster.virtualWorld.host(name).address);
    const channels = ['+sdown', '+odown', '+promoted-slave', '+failover-end', '+switch-master'];
    const [ofVoter, ofWinner] = ['m2', 'r1-1'].map((name) => listenTo(cluster, name, channels));
    cluster.kill('m1');
    cluster.until(() => cluster.claimants(0).length === 1);
    cluster.advance(50);
    const down = `+sdown,master ${shardId} ${old} ${PORT}`;
    const switched = `+switch-master,${shardId} ${old} ${PORT} ${next} ${PORT}`;
    expect(ofVoter[0]).toBe(down);
    expect(ofVoter[1]).toMatch(new RegExp(`^\\+odown,master ${shardId} ${old} ${PORT} #`));
    expect(ofVoter.slice(2)).toEqual([switched]);
    expect(ofWinner.filter((text) => !/^\+[so]down/.test(text))).toEqual([
      `+promoted-slave,slave ${next}:${PORT} ${next} ${PORT} @ ${shardId} ${old} ${PORT}`,
      `+failover-end,master ${shardId} ${old} ${PORT}`,
      switched,
    ]);
    expect(cluster.call('r1-1', 'CLUSTER', 'MYSHARDID')).toBe(shardId);
  });
});

describe('a subscriber of __vedette__:failover', () => {
  it('learns about a failover from any node', () => {
    const cluster = ClusterWorld.of(3, 1);
    const heard = listenTo(cluster, 'm2', ['__vedette__:failover']);
    const from = cluster.virtualWorld.host('m1').address;
    const to = cluster.virtualWorld.host('r1-1').address;
    const id = cluster.id('m1');
    cluster.kill('m1');
    cluster.until(() => cluster.claimants(0).length === 1);
    cluster.advance(50);
    expect(cluster.eventsOf('switched').map(({ by }) => by)).toContain('m2');
    expect(heard.some((text) => text.includes(`+switch-master ${id} ${from} ${PORT} ${to} ${PORT}`))).toBe(
      true,
    );
  });
});
