import { describe, expect, test } from 'vitest';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { ClusterDiscoveryWorld } from './cluster-discovery-world.js';
import { MasterDiscoveryWorld } from './master-discovery-world.js';

/** The processes answer only after this time. */
function delay(scene: MasterDiscoveryWorld | ClusterDiscoveryWorld, processes: VirtualProcess[], ms: number) {
  for (const process of processes) process.pause();
  scene.client.timers.after(ms, () => processes.forEach((process) => process.resume()));
}

describe('sentinels', () => {
  /** The first sentinel and server-a are cut off. The others have promoted server-b. */
  function splitBrain() {
    const scene = new MasterDiscoveryWorld();
    const [stale, ...newer] = scene.sentinels;
    scene.b.role = 'master';
    stale!.isCutOff = true;
    stale!.replicas = [scene.b];
    for (const sentinel of newer) sentinel.switchTo(scene.b, 1);
    return { scene, stale: stale!, newer };
  }

  const lists = [[0, 1, 2], [1, 0, 2], [2, 1, 0], [0, 1], [0]];
  test.each(lists.flatMap((list) => [1, 400, 1200].map((delayMs) => ({ list, delayMs }))))(
    'the newer side wins with the list $list, when it answers after $delayMs ms',
    ({ list, delayMs }) => {
      const { scene, newer } = splitBrain();
      delay(
        scene,
        newer.map(({ process }) => process),
        delayMs,
      );
      scene.started({ sentinels: list.map((index) => scene.sentinels[index]!.address) }, delayMs + 30);
      expect(scene.told).toEqual(['master server-b']);
    },
  );

  test('with a password, the stale sentinel confirms the new master as its replica', async () => {
    const { scene, stale } = splitBrain();
    scene.a.password = scene.b.password = 'secret';
    const discovery = scene.make({ sentinels: [stale.address], masterPassword: 'secret' });
    expect((await scene.until(discovery.resolve())).address).toEqual(scene.b.address);
  });

  test('a server that no configured sentinel knows gets no password', () => {
    const { scene, stale } = splitBrain();
    stale.replicas = [];
    scene.a.password = 'secret';
    scene.started({ sentinels: [stale.address], masterPassword: 'secret' }, 3000);
    expect(scene.told).toEqual(['master server-a']);
    expect(scene.b.program.received).toEqual([]);
  });

  test('a sentinel of another group at the address of a peer does not win', () => {
    const { scene, stale, newer } = splitBrain();
    const reported = newer.map(
      (peer) => Object.create(peer, { runId: { value: peer.runId } }) as typeof peer,
    );
    stale.others = reported;
    for (const stranger of newer) stranger.runId = stranger.process.random.hex(40);
    scene.started({ sentinels: [stale.address] }, 3000);
    expect(scene.told).toEqual(['master server-a']);
  });

  test('one newer sentinel wins against a faster majority, and supersedes it if it is very late', () => {
    for (const delayMs of [200, 800]) {
      const { scene, newer } = splitBrain();
      newer[0]!.switchTo(scene.a, 0);
      delay(scene, [newer[1]!.process], delayMs);
      scene.started({}, delayMs + 250);
      const before = delayMs === 200 ? [] : ['master server-a', 'lost server-a: SUPERSEDED'];
      expect(scene.told).toEqual([...before, 'master server-b']);
    }
  });

  test('a discovery that knew only the stale side follows the newer one when it becomes reachable', () => {
    const { scene, stale, newer } = splitBrain();
    delay(
      scene,
      newer.map(({ process }) => process),
      5000,
    );
    scene.started({ sentinels: [stale.address] }, 4900);
    expect(scene.heard()).toEqual(['master server-a']);
    scene.advance(1500);
    expect(scene.heard()).toEqual(['lost server-a: SUPERSEDED', 'master server-b']);
  });

  test.each([
    { fault: 'kill', count: 2, withinMs: 20 },
    { fault: 'pause', count: 1, withinMs: 270 },
    { fault: 'pause', count: 2, withinMs: 1520 },
  ] as const)(
    'after a $fault of $count the master is found within $withinMs ms',
    ({ fault, count, withinMs }) => {
      const scene = new MasterDiscoveryWorld();
      for (const { process } of scene.sentinels.slice(0, count)) process[fault]();
      scene.started({}, withinMs);
      expect(scene.told).toEqual(['master server-a']);
    },
  );

  test.each([
    { count: 1, sinceMs: 0 },
    { count: 2, sinceMs: 3000 },
  ])('$count sentinels that hang since $sinceMs ms do not delay a failover', ({ count, sinceMs }) => {
    const scene = new MasterDiscoveryWorld();
    scene.started();
    const [leader, ...others] = scene.sentinels;
    for (const { process } of others.slice(0, count)) process.pause();
    scene.advance(sinceMs);
    scene.promote();
    leader!.switchTo(scene.b, 1);
    leader!.announceSwitch(scene.a);
    scene.advance(20);
    expect(scene.told.at(-1)).toBe('master server-b');
  });
});

describe('a cluster', () => {
  /** Node a is cut off, and still a master. */
  function splitBrain(suspects: boolean) {
    const scene = new ClusterDiscoveryWorld();
    const stale = scene.node('a');
    stale.layout = scene.layout;
    if (suspects) stale.suspects = ['b', 'c', 'd'];
    scene.promoteReplica();
    stale.role = 'master';
    return { scene, others: scene.servers.slice(1).map(({ process }) => process) };
  }

  test.each([
    { suspects: false, delayMs: 1 },
    { suspects: false, delayMs: 400 },
    { suspects: true, delayMs: 1 },
    { suspects: true, delayMs: 1200 },
  ])('the newer side wins when only the stale node is configured: %j', async ({ suspects, delayMs }) => {
    const { scene, others } = splitBrain(suspects);
    delay(scene, others, delayMs);
    scene.make().start();
    expect((await scene.until(scene.make().resolve(0))).address).toEqual(scene.node('d').address);
    scene.advance(100);
    expect(scene.told.map((line) => line.split(' ')[1]).sort()).toEqual(['b', 'c', 'd']);
  });

  test('a node that hangs delays the first masters by the grace period only', () => {
    const scene = new ClusterDiscoveryWorld();
    scene.node('b').process.pause();
    scene.started({}, 280);
    expect(scene.told).toContain('master a 0-5460');
  });

  test('the stale side is followed when nothing else answers', () => {
    const { scene, others } = splitBrain(true);
    for (const process of others) process.pause();
    scene.started({}, 1550);
    expect(scene.told).toEqual(['master a 0-5460']);
  });
});
