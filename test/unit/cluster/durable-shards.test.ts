/** Shards that keep every acknowledged write (`min-replicas-to-acknowledge`) in failovers of all kinds. */
import { beforeEach, describe, expect, it } from 'vitest';
import { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { ClusterWorld, PORT } from '../../support/cluster-world.js';

const DURABLE = ['min-replicas-to-acknowledge 1'];
/** In a slot of the first master. */
const KEY = '{b}key';

let cluster: ClusterWorld;

/** The nodes that serve the first slot. */
function masterOfFirstSlot(): string[] {
  return cluster.claimants(0);
}

function reasonOf(name: string): string | null {
  return cluster.cluster(name).actions.reasonNotFailingOver;
}

function isLeading(name: string): boolean {
  return cluster.cluster(name).replication.group.isLeading;
}

/** Waits until another node than the first master serves the first slot and acknowledges writes. Returns its name. */
function untilReplaced(limitMs = 5000): string {
  const find = (): string | undefined => masterOfFirstSlot().find((name) => name !== 'm1' && isLeading(name));
  cluster.until(() => find() !== undefined, limitMs);
  return find() ?? '';
}

/** Waits until all nodes of each shard are members of its group. */
function untilAllCount(): void {
  cluster.untilHolds(() =>
    ['m1', 'm2', 'm3'].every(
      (name) => cluster.cluster(name).replication.group.status().leadership?.survivesFailure === true,
    ),
  );
}

/** One replica lacks a write that the other one has acknowledged. */
function leaveBehind(replica: string): void {
  cluster.virtualWorld.network.partition(replica, 'm1');
  cluster.virtualWorld.network.cut(replica, 'm1');
  expect(cluster.call('m1', 'SET', KEY, 'new')).toBe('OK');
}

beforeEach(() => {
  cluster = ClusterWorld.of(3, 2, DURABLE);
  untilAllCount();
});

describe('a master that the other masters reach', () => {
  it('is replaced when it is cut off from both replicas', () => {
    expect(cluster.call('m1', 'SET', KEY, 'value')).toBe('OK');
    cluster.virtualWorld.network.partition(['m1'], ['r1-1', 'r1-2']);
    const master = untilReplaced(10_000);
    cluster.until(() => masterOfFirstSlot().length === 1);
    expect(cluster.call(master, 'GET', KEY)).toBe('value');
    expect(String(cluster.call('m1', 'GET', KEY))).toContain('MOVED');
  });

  it('is replaced when its replicas still hold it to have failed, and do not reach it', () => {
    const { network } = cluster.virtualWorld;
    const healthAt = (name: string) =>
      cluster.cluster(name).view.find(cluster.cluster('m1').view.myself.id)?.health;
    network.partition(['m1'], ['r1-1', 'r1-2']);
    const joinReplicas = network.partition(['r1-1'], ['r1-2']);
    const joinMasters = network.partition(['m1'], ['m2', 'm3']);
    cluster.until(() => healthAt('r1-1') === 'failed' && healthAt('r1-2') === 'failed');
    joinMasters();
    cluster.until(() => healthAt('m2') === 'alive' && healthAt('m3') === 'alive', 10_000);
    joinReplicas();
    expect(cluster.call(untilReplaced(10_000), 'SET', KEY, 'value')).toBe('OK');
  });

  it('is replaced when only the replication fails', () => {
    cluster.call('m1', 'CONFIG', 'SET', 'requirepass', 'unknown-to-the-replicas');
    cluster.service('m1').replication.replicas.disconnectAll();
    expect(cluster.call(untilReplaced(10_000), 'SET', KEY, 'value')).toBe('OK');
  });

  it('stays when it is cut off from one replica', () => {
    cluster.virtualWorld.network.partition(['m1'], ['r1-1']);
    cluster.untilHolds(() => reasonOf('r1-1')?.includes('too few other members') === true, 10_000);
    expect(cluster.call('m1', 'SET', KEY, 'value')).toBe('OK');
    expect(cluster.cluster('m1').replication.group.status().promised.number).toBe(1);
  });
});

describe('a replica of a failed master', () => {
  it('takes over as quickly as without the setting, and leads', () => {
    expect(cluster.call('m1', 'SET', KEY, 'old')).toBe('OK');
    cluster.kill('m1');
    cluster.until(() => cluster.eventsOf('confirmed').length > 0);
    const successor = cluster.until(() => masterOfFirstSlot().length > 0, 1100);
    expect(successor).toBeLessThan(1050);
    expect(cluster.call(untilReplaced(100), 'GET', KEY)).toBe('old');
  });

  it.each([1, 5, 7, 8])(
    'leads at once although another replica asks the group at the same time and disks are slow: seed %i',
    (seed) => {
      const syncLatency = { minMs: 10, maxMs: 60 };
      const latency = { minMs: 0, maxMs: 1 };
      cluster = ClusterWorld.of(3, 2, DURABLE, { seed, shuffleTies: true, latency, syncLatency });
      untilAllCount();
      cluster.isolate('m1');
      cluster.until(() => cluster.eventsOf('elected').length > 0, 5000);
      expect(cluster.call(cluster.eventsOf('elected')[0].by, 'SET', KEY, 'new')).toBe('OK');
      expect(cluster.nowMs - cluster.eventsOf('elected')[0].atMs).toBeLessThan(300);
    },
  );

  it.each(['r1-1', 'r1-2'])(
    'leaves the election to the other one if it lacks an acknowledged write: %s',
    (behind) => {
      leaveBehind(behind);
      cluster.kill('m1');
      cluster.heal();
      const successor = untilReplaced();
      expect(successor).toBe(behind === 'r1-1' ? 'r1-2' : 'r1-1');
      expect(cluster.call(successor, 'GET', KEY)).toBe('new');
    },
  );

  it('tells why it does not stand if the only complete one is down, and what changes when that one returns', () => {
    leaveBehind('r1-1');
    cluster.pause('r1-2');
    cluster.kill('m1');
    cluster.heal();
    cluster.advance(20_000);
    expect(masterOfFirstSlot()).toEqual([]);
    expect(reasonOf('r1-1')).toMatch(
      /^The durable group does not agree: 1 member has answered, and 2 are needed/,
    );
    const logged = cluster
      .linesOf('r1-1')
      .filter((line) => line.includes('The durable group does not agree'));
    expect(logged.length).toBe(1);
    cluster.resume('r1-2');
    expect(untilReplaced()).toBe('r1-2');
  });
});

describe('a master that restarts without its data before any node marks it as failed', () => {
  it.each([
    ['with its file of the group', false],
    ['without that file', true],
  ])('is replaced by a replica, and wipes nobody: %s', (_how, isFileLost) => {
    expect(cluster.call('m1', 'SET', KEY, 'old')).toBe('OK');
    cluster.kill('m1');
    const { disk, host } = cluster.processOf('m1');
    if (isFileLost) host.disk.unlink(disk.absolutePath('durable-group.json'));
    cluster.restart('m1');
    const successor = untilReplaced();
    expect(cluster.eventsOf('confirmed')).toEqual([]);
    expect(cluster.call(successor, 'GET', KEY)).toBe('old');
    cluster.untilReady();
    expect(cluster.seen(successor, 'm1').role).toBe('replica');
    expect(cluster.call('m1', 'DBSIZE')).toBe(1);
  });
});

describe('a master that was stopped and continues', () => {
  it('follows its successor and serves nobody in between', () => {
    cluster.pause('m1');
    const successor = untilReplaced();
    expect(cluster.call(successor, 'SET', KEY, 'new')).toBe('OK');
    cluster.resume('m1');
    cluster.untilReady();
    expect(cluster.seen(successor, 'm1').role).toBe('replica');
  });
});

describe('a manual failover', () => {
  it('changes the master within 100 ms if the replica has everything', () => {
    expect(cluster.call('m1', 'SET', KEY, 'old')).toBe('OK');
    cluster.cluster('r1-1').actions.failOver('coordinated');
    cluster.until(() => isLeading('r1-1'), 100);
    cluster.untilReady();
    expect(cluster.call('r1-1', 'GET', KEY)).toBe('old');
  });

  it.each(['force', 'takeover'] as const)(
    'is refused if the replica lacks acknowledged writes: %s',
    (kind) => {
      leaveBehind('r1-1');
      cluster.kill('m1');
      cluster.virtualWorld.network.heal();
      cluster.cluster('r1-1').actions.failOver(kind);
      cluster.until(() => reasonOf('r1-1')?.includes('The durable group does not agree') === true, 1000);
      expect(untilReplaced()).toBe('r1-2');
    },
  );

  it.each(['FORCE', 'TAKEOVER'])('loses acknowledged writes only with the word ACCEPT-LOSS: %s', (how) => {
    leaveBehind('r1-1');
    for (const name of ['m1', 'r1-2']) cluster.kill(name);
    cluster.heal();
    cluster.advance(50);
    expect(cluster.call('r1-1', 'CLUSTER', 'FAILOVER', how)).toBe('OK');
    cluster.advance(3000);
    expect(masterOfFirstSlot()).toEqual([]);
    expect(cluster.call('r1-1', 'CLUSTER', 'FAILOVER', how, 'ACCEPT-LOSS')).toBe('OK');
    cluster.until(() => isLeading('r1-1'), 100);
    expect(masterOfFirstSlot()).toEqual(['r1-1']);
  });
});

describe('a master whose replicas were all replaced by empty ones', () => {
  it('goes on with its data when the operator accepts the loss of what only they had', () => {
    expect(cluster.call('m1', 'SET', KEY, 'old')).toBe('OK');
    for (const name of ['r1-1', 'r1-2']) cluster.member(name).replaceMachine();
    for (const name of ['r1-1', 'r1-2']) cluster.member(name).start();
    cluster.advance(5000);
    expect(cluster.call('m1', 'SET', KEY, 'new')).toMatchObject({ code: 'NOREPLICAS' });
    expect(cluster.call('m1', 'CLUSTER', 'FAILOVER', 'TAKEOVER', 'ACCEPT-LOSS')).toBe('OK');
    cluster.until(() => cluster.call('m1', 'APPEND', KEY, 'er') === 5, 5000);
    untilAllCount();
  });
});

/** Sends reads and writes one after the other, and follows redirections, as client libraries do. */
class BusyClient {
  /** Errors, wrong values, and commands whose connection closed before the reply. */
  readonly failures: string[] = [];
  served = 0;
  private pending: string | null = null;
  private readonly links = new Map<string, CommandLink>();
  private readonly network;

  constructor(
    private readonly key: string,
    private address: string,
  ) {
    this.network = cluster.virtualWorld.createProcess(key).network;
    this.next();
  }

  private next(): void {
    this.send(this.served % 2 === 0 ? ['SET', this.key, String(this.served)] : ['GET', this.key]);
  }

  private send(args: string[]): void {
    const { address } = this;
    const link = this.links.get(address) ?? this.connect(address);
    this.pending = address;
    link.send(args, (reply) => {
      this.pending = null;
      const [, movedTo] = /^MOVED \d+ (.*):\d+$/.exec(reply instanceof ReplyError ? reply.message : '') ?? [];
      if (movedTo !== undefined) {
        this.address = movedTo;
        this.send(args);
        return;
      }
      const expected = args[0] === 'SET' ? 'OK' : String(this.served - 1);
      if (reply !== expected) this.failures.push(`${args.join(' ')}: ${String(reply)}`);
      this.served++;
      this.next();
    });
  }

  private connect(address: string): CommandLink {
    const onClose = (): void => {
      this.links.delete(address);
      if (this.pending === address) this.failures.push('closed');
    };
    const link = new CommandLink(
      this.network,
      { host: address, port: PORT },
      {},
      { onConnect: () => undefined, onClose },
    );
    this.links.set(address, link);
    return link;
  }
}

describe('a planned change of the master', () => {
  const failOver = (): void => cluster.cluster('r1-1').actions.failOver('coordinated');
  const shutDown = (): void => cluster.send('m1', ['SHUTDOWN'], () => undefined);

  it.each([
    { seed: 1, how: 'CLUSTER FAILOVER', begin: failOver },
    { seed: 2, how: 'CLUSTER FAILOVER', begin: failOver },
    { seed: 3, how: 'SHUTDOWN', begin: shutDown },
    { seed: 4, how: 'SHUTDOWN', begin: shutDown },
  ])('causes no error, and reads tell of the write before them: $how, seed $seed', ({ seed, begin }) => {
    cluster = ClusterWorld.of(3, 2, DURABLE, { seed, shuffleTies: true, latency: { minMs: 0, maxMs: 3 } });
    untilAllCount();
    const clients = Array.from({ length: 12 }, (_, i) => new BusyClient(`{b}${i}`, cluster.address('m1')));
    cluster.advance(50);
    begin();
    untilReplaced(100);
    const served = clients.map((client) => client.served);
    cluster.advance(200);
    expect(clients.flatMap(({ failures }) => failures)).toEqual([]);
    clients.forEach((client, i) => expect(client.served).toBeGreaterThan(served[i] + 10));
  });
});

describe('a replica that is told to follow a master of another shard', () => {
  it('does so, and becomes a member of that one’s group', () => {
    cluster.replicate('r1-2', 'm2');
    cluster.untilReady();
    const members = (name: string): number =>
      cluster.cluster(name).replication.group.record?.members.length ?? 0;
    cluster.untilHolds(() => members('m2') === 4);
    expect(cluster.call('r1-2', 'CLUSTER', 'RESET')).toBe('OK');
    expect(cluster.cluster('r1-2').replication.group.record?.members.length).toBe(1);
  });
});

describe('a master that hands over before it shuts down', () => {
  const results: (string | null)[] = [];

  beforeEach(() => {
    results.length = 0;
  });

  it('redirects a client whose write waits, and reports then that it is a replica', () => {
    const replies: Reply[] = [];
    const link = new CommandLink(
      cluster.virtualWorld.createProcess('client').network,
      { host: cluster.address('m1'), port: PORT },
      {},
      { onConnect: () => undefined, onClose: () => replies.push('closed') },
    );
    cluster.cluster('m1').replication.switchoverStrategy.begin((problem) => {
      results.push(problem);
      cluster.processOf('m1').exit(0);
    });
    cluster.until(() => cluster.cluster('m1').view.isPausedForFailover);
    link.send(['SET', KEY, 'x'], (reply) => replies.push(reply));
    cluster.until(() => replies.length === 2, 1000);
    expect(results).toEqual([null]);
    expect(String(replies[0])).toMatch(/MOVED \d+/);
    expect(masterOfFirstSlot()).toHaveLength(1);
  });

  it('asks the next replica if the first one does not begin', () => {
    cluster.pause('r1-1');
    cluster.cluster('m1').replication.switchoverStrategy.begin((problem) => results.push(problem));
    cluster.until(() => results.length > 0, 3000);
    expect(results).toEqual([null]);
    expect(masterOfFirstSlot()).toContain('r1-2');
  });

  it('says that it is still the master if no replica takes over', () => {
    for (const name of ['r1-1', 'r1-2']) cluster.pause(name);
    cluster.cluster('m1').replication.switchoverStrategy.begin((problem) => results.push(problem));
    cluster.until(() => results.length > 0, 6000);
    expect(results).toEqual(['no replica can take over']);
    expect(masterOfFirstSlot()).toEqual(['m1']);
  });
});

describe('a shard with appendfsync always', () => {
  const SHARD = ['m1', 'r1-1', 'r1-2'];

  beforeEach(() => {
    for (const name of SHARD) {
      cluster.call(name, 'CONFIG', 'SET', 'appendonly', 'yes', 'appendfsync', 'always');
      cluster.member(name).appendConfiguration(['appendonly yes', 'appendfsync always']);
    }
    cluster.advance(500);
    expect(cluster.call('m1', 'SET', KEY, 'value')).toBe('OK');
  });

  it('replaces a master whose disk hangs', () => {
    cluster.virtualWorld.host('m1').disk.faults.hang();
    cluster.send('m1', ['SET', `${KEY}2`, 'value'], () => undefined);
    expect(cluster.call(untilReplaced(10_000), 'GET', KEY)).toBe('value');
  });

  it.each(['m1', 'r1-1'])('returns after all nodes have lost power and %s its disk', (wiped) => {
    const names = cluster.runningNames;
    for (const name of names) cluster.losePower(name, false);
    cluster.member(wiped).replaceMachine();
    for (const name of names) cluster.restart(name);
    const serves = (name: string): boolean => name !== wiped && cluster.call(name, 'APPEND', KEY, '') === 5;
    cluster.advance(500);
    cluster.untilHolds(() => SHARD.some(serves), 20_000);
    expect(SHARD.filter(serves)).toHaveLength(1);
  });

  it('is led by the replica with the longest history after all nodes have lost power', () => {
    const ends = ['m1', 'r1-1'].map((name) => cluster.virtualWorld.host(name).disk.faults.hang());
    cluster.send('m1', ['SET', `${KEY}2`, 'value'], () => undefined);
    cluster.advance(100);
    const names = cluster.runningNames;
    for (const name of names) cluster.losePower(name, false);
    for (const end of ends) end();
    // Only this one has to complete its log from the journal, and the others would not wait for that.
    cluster.restart('r1-2');
    cluster.advance(100);
    for (const name of names.filter((each) => each !== 'r1-2')) cluster.restart(name);
    cluster.advance(500);
    expect(untilReplaced(15_000)).toBe('r1-2');
    cluster.untilHolds(() => cluster.call('r1-2', 'GET', KEY) === 'value', 10_000);
  });
});

describe('a master that restarts with its data, and without its nodes.conf', () => {
  const NODES_FILE = '/m1/nodes.conf';
  const hasWrite = (name: string): boolean => cluster.call(name, 'APPEND', KEY, '') === 3;

  /** Returns the text of the lost file. */
  function restartAsNewNode(): string {
    cluster.kill('m1');
    const { disk } = cluster.virtualWorld.host('m1');
    const text = disk.text(NODES_FILE)!;
    disk.unlink(NODES_FILE);
    cluster.heal();
    cluster.restart('m1');
    return text;
  }

  beforeEach(() => {
    cluster = ClusterWorld.of(3, 2, [...DURABLE, 'appendonly yes']);
    untilAllCount();
    leaveBehind('r1-1');
  });

  it('does not lead, and gives its vote to a replica', () => {
    cluster.kill('r1-1');
    restartAsNewNode();
    cluster.until(() => isLeading('r1-2'), 10_000);
    expect(cluster.cluster('m1').replication.group.status().refusal).toContain(
      'restore its cluster-config-file',
    );
    cluster.restart('r1-1');
    cluster.untilHolds(() => hasWrite('r1-2'), 10_000);
  });

  it('does not hold up restarted replicas with a write that only it has', () => {
    for (const name of ['r1-1', 'r1-2']) cluster.kill(name);
    cluster.send('m1', ['SET', `${KEY}2`, 'value'], () => undefined);
    cluster.advance(20);
    restartAsNewNode();
    for (const name of ['r1-1', 'r1-2']) cluster.restart(name);
    expect(untilReplaced(15_000)).toBe('r1-2');
    cluster.untilHolds(() => hasWrite('r1-2'), 10_000);
  });

  it('keeps the last copy of a write until that file is restored', () => {
    cluster.kill('r1-2');
    const text = restartAsNewNode();
    cluster.advance(5000);
    expect(['m1', 'r1-1'].filter(isLeading)).toEqual([]);
    cluster.kill('m1');
    cluster.virtualWorld.host('m1').disk.put(NODES_FILE, text);
    cluster.restart('m1');
    cluster.advance(500);
    cluster.untilHolds(() => hasWrite('m1'), 20_000);
  });
});

it('a replica gives up a handshake that has gone silent, while its master answers on the bus', () => {
  const link = (): string => cluster.cluster('r1-1').replication.asReplica!.link.stateName;
  const { network } = cluster.virtualWorld;
  cluster.pause('m1');
  network.cut('r1-1', 'm1');
  cluster.until(() => link() === 'handshake');
  network.drop('r1-1', 'm1');
  cluster.resume('m1');
  expect(cluster.until(() => link() === 'connected', 10_000)).toBeLessThan(5000);
});
