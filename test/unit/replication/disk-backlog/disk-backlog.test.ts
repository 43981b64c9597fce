/** Replicas that get their missing writes from the log of their master. The time is virtual. */
import { beforeEach, describe, expect, it } from 'vitest';
import { digestOfDataset } from '../../../simulator/checkers/dataset-digest.js';
import { BareGroup } from '../../../support/bare-group.js';
import { PORT, ReplicatedServer, ReplicationWorld } from '../../../support/replication-world.js';

const PAGE = 'x'.repeat(20_000);

describe('in a plain group', () => {
  const DIRECTIVES = { appendonly: 'yes', 'repl-backlog-size': '16kb', 'aof-timestamp-enabled': 'yes' };
  let world: ReplicationWorld;
  let master: ReplicatedServer;
  let replica: ReplicatedServer;

  beforeEach(() => {
    world = new ReplicationWorld();
    master = world.start('master', DIRECTIVES).load();
    replica = world.start('replica');
    world.follow(replica, master);
    master.call('SET', 'first', 1);
    world.settle(master, replica);
    replica.call('REPLICAOF', master.host, PORT + 1);
    world.until(() => master.replication.replicas.count === 0);
  });

  function write(page = PAGE): void {
    for (const database of [1, 0]) {
      master.call('SELECT', database);
      master.call('INCR', 'count');
      master.call('PUBLISH', 'news', 'a message that no file has');
      master.call('SET', 'page', page);
    }
  }

  function rewrite(): void {
    master.call('BGREWRITEAOF');
    world.advance(300);
  }

  function restart(directives = {}): void {
    master.process.kill();
    const process = world.world.createProcess(`master ${master.server.runId}`, {
      host: 'master',
      directory: master.server.config.values.dir,
    });
    master = new ReplicatedServer(world, process, { ...DIRECTIVES, ...directives }).load();
  }

  function increments(): string[] {
    const { path } = master.persistence.aof;
    const names = master.process.disk.listDirectorySync(path).filter((name) => name.endsWith('.incr.aof'));
    return names.sort().map((name) => `${path}/${name}`);
  }

  /** Returns the number of full copies that it took. */
  function comeBack(): number {
    const { syncFull } = master.server.statistics;
    replica.call('REPLICAOF', master.host, PORT);
    world.settle(master, replica);
    expect(replica.dataset()).toEqual(master.dataset());
    return master.server.statistics.syncFull - syncFull;
  }

  it('a replica resumes over rewrites and restarts, and then the kept increments go', () => {
    for (const step of [rewrite, restart, rewrite, restart, restart]) {
      write();
      step();
      master.configure('repl-backlog-ttl', '5');
    }
    expect(increments()).toHaveLength(3);
    expect(master.process.disk.readFileSync(increments()[0]).includes('no file has')).toBe(false);
    expect(comeBack()).toBe(0);
    world.advance(7000);
    expect(increments()).toHaveLength(1);
  });

  it('the stream from the disk spans many blocks, and takes no output buffer', () => {
    master.configure('client-output-buffer-limit', 'replica 100kb 0 0');
    for (let turn = 0; turn < 3; turn++) write(PAGE.repeat(50));
    expect(master.replication.diskBacklog.recorder.spans).toHaveLength(2);
    expect(comeBack()).toBe(0);
  });

  it('a replica goes on from memory only where its output limit leaves room for new writes', () => {
    master.configure('repl-backlog-size', '4mb');
    master.configure('client-output-buffer-limit', 'replica 4mb 0 0');
    for (let turn = 0; turn < 40; turn++) write(PAGE.repeat(3));
    replica.call('REPLICAOF', master.host, PORT);
    world.world.network.setLatency('master', 'replica', 50);
    world.until(() => master.replication.replicas.list[0]?.readsDisk === false);
    replica.process.pause();
    for (let turn = 0; turn < 10; turn++) write(PAGE.repeat(3));
    replica.process.resume();
    expect([comeBack(), master.server.statistics.syncPartialOk]).toEqual([0, 1]);
  });

  it('the number of kept increments has a limit, however small they are', () => {
    for (let turn = 0; turn < 70; turn++) {
      master.call('INCR', 'count');
      rewrite();
    }
    expect(increments().length).toBeLessThanOrEqual(65);
  });

  it('a chained replica has the same offset', () => {
    comeBack();
    const chained = world.start('chained');
    world.follow(chained, replica);
    replica.call('REPLICAOF', master.host, PORT + 1);
    write();
    expect(comeBack()).toBe(0);
    world.settle(master, chained);
    expect([chained.dataset(), replica.server.statistics.syncFull]).toEqual([master.dataset(), 1]);
  });

  it('a replica beyond the limit gets a copy, and no increment stays for it', () => {
    master.configure('repl-backlog-disk-size', '60kb');
    for (const count of [2, 1]) {
      write();
      rewrite();
      expect(increments()).toHaveLength(count);
    }
    expect(comeBack()).toBe(1);
  });

  it('writes of a process that has not recorded the stream need a copy', () => {
    restart({ 'repl-backlog-disk-size': '0' });
    write();
    restart();
    expect([comeBack(), master.server.statistics.syncPartialOk]).toEqual([1, 0]);
  });

  it('a stock replica gets no command that it cannot execute, although an earlier process has written it', () => {
    master.call('HSET', 'hash', 'field', 1);
    master.call('HPEXPIRE', 'hash', 100_000, 'FIELDS', 1, 'field');
    master.call('DEL', 'hash');
    restart();
    for (const answer of [
      'needs a full resynchronization, because it cannot execute',
      'not accepted: the replica cannot execute',
    ]) {
      const stock = master.connect();
      master.callOn(stock, 'REPLCONF', 'listening-port', 1);
      master.send(stock, 'PSYNC', replica.replid, replica.offset + 1);
      world.advance(100);
      expect(master.logged(answer)).toHaveLength(1);
    }
  });

  it.each<[string, ((text: string) => string) | null, string]>([
    ['is missing', null, 'No such file'],
    ['has a changed value', (text) => text.replace('count', 'mount'), 'checksum of the next mark'],
    ['has a changed length', (text) => text.replace('$20000', '$90000'), 'no mark follows'],
    ['has a changed mark', (text) => text.replace('#REPL:+2', '#REPL:+1'), 'offset of the next mark'],
    ['is cut', (text) => text.slice(0, 30_000), 'no mark follows'],
  ])('an increment that %s leads to a copy', (_, harm, reason) => {
    write();
    rewrite();
    write();
    const { disk } = master.process;
    const [path] = increments();
    if (harm === null) disk.unlinkSync(path);
    else disk.writeFileSync(path, Buffer.from(harm(disk.readFileSync(path).latin1Slice()), 'latin1'));
    expect(comeBack()).toBe(1);
    expect(master.logged('appendonly.aof.1.incr.aof cannot be read at byte')).toEqual([
      expect.stringContaining(reason),
    ]);
  });
});

it('a member resumes at a master that was a replica, after rewrites and several terms', () => {
  const group = new BareGroup();
  const keptBytes = () => [...'ab'].map((name) => group.service(name).replication.diskBacklog.keptBytes);
  group.each('c', 'kill');
  for (let term = 0; term < 2; term++) {
    expect(group.call(group.masters[0], 'APPEND', 'page', PAGE)).toBeGreaterThan(0);
    for (const name of 'ab') group.call(name, 'BGREWRITEAOF');
    group.advance(7000);
    group.each('ab', 'kill');
    group.each('ab', 'start');
    group.write();
  }
  if (group.masters[0] === 'a') group.call('a', 'FAILOVER');
  group.untilHolds(() => group.stateOf('b')?.isLeading === true);
  expect(Math.min(...keptBytes())).toBeGreaterThan(2 * PAGE.length);

  group.each('c', 'start');
  group.untilHolds(() => group.stateOf('b')?.status().leadership?.survivesFailure === true);
  group.advance(7000);
  const servers = [...'abc'].map((name) => group.service(name).server);
  expect(servers.map(({ statistics }) => statistics.syncFull)).toEqual([0, 0, 0]);
  expect(new Set(servers.map(({ keyspace }) => digestOfDataset(keyspace.databases))).size).toBe(1);
  expect(keptBytes()).toEqual([0, 0]);
});
