/** The snapshot of a full synchronization as the base of the replica's log. */
import { expect, test } from 'vitest';
import { PORT, ReplicationWorld, type ReplicatedServer } from '../../../../support/replication-world.js';
import { encodeRequest } from '../../../../support/resp.js';
import { fullResync, REPLID, ScriptedMaster } from '../../../../support/scripted-master.js';

const LOGGED = { appendonly: 'yes', save: '' };

function setUp(directives: Record<string, string> = {}, seed = 1) {
  const world = new ReplicationWorld({ seed });
  const master = world.start('master');
  const replica = world.start('replica', { ...LOGGED, ...directives }).load();
  master.call('SET', 'counter', 10);
  const restart = (host = master.host): ReplicatedServer => {
    replica.process.host.powerLoss({ torn: false });
    return world.start('replica', { ...LOGGED, replicaof: `${host} ${PORT}` }).load();
  };
  return { world, master, replica, restart };
}

function filesOf({ process }: ReplicatedServer, folder: string): string[] {
  return process.disk.listDirectorySync(folder).sort();
}

test.each(['an empty', 'a filled'])('%s replica writes the dataset once, and resumes from it', (kind) => {
  const { world, master, replica, restart } = setUp();
  if (kind === 'a filled') replica.call('SET', 'own', 1);
  world.follow(replica, master);
  master.call('INCR', 'counter');
  world.advance(2000);
  expect(replica.server.persistenceStatus.aofRewrites).toBe(0);
  const saved = kind === 'a filled' ? [expect.stringMatching(/^replaced-data-/)] : [];
  expect(filesOf(replica, '.')).toEqual(['appendonlydir', 'dump.rdb.replicated', ...saved]);
  expect(filesOf(replica, 'appendonlydir')).toEqual(
    ['2.base.rdb', '2.incr.aof', 'manifest', 'watermark'].map((name) => `appendonly.aof.${name}`),
  );
  const again = restart();
  expect(again.dataset()).toEqual(master.dataset());
  world.settle(master, again);
  expect(again.logged('Successful partial')).toHaveLength(1);
});

test('a replica without save points replaces an earlier snapshot by one of its new dataset', () => {
  const { world, master, replica } = setUp();
  replica.call('SAVE');
  world.follow(replica, master);
  world.advance(2000);
  expect(replica.process.disk.readFileSync('dump.rdb').latin1Slice()).toContain('counter');
});

test('a power failure at any step leaves the old dataset or the new one, and the new one once the log counts', () => {
  const outcomes = new Set<string>();
  for (let atMs = 0; atMs < 80; atMs++) {
    const { world, master, replica, restart } = setUp({}, atMs);
    replica.call('SET', 'own', 1);
    world.advance(1200);
    Object.assign(replica.process.host.disk, { latency: 1, syncLatency: 3 });
    replica.call('REPLICAOF', master.host, PORT);
    for (let ms = 0; ms < atMs; ms++) {
      master.call('INCR', 'counter');
      world.advance(1);
    }
    const counts = replica.isUp && replica.persistence.aof.isComplete;
    const again = restart();
    outcomes.add(`${counts ? 'after' : 'before'}: ${Object.keys(again.dataset()).join()}`);
    world.settle(master, again);
    expect(again.dataset()).toEqual(master.dataset());
  }
  expect([...outcomes].sort()).toEqual(['after: 0/counter', 'before: 0/counter', 'before: 0/own']);
});

test.each([
  ['names the announced position', 100, [], 0],
  ['names another position', 50, [], 1],
  ['has bytes after its end', 100, [encodeRequest(['INCR', 'counter'])], 1],
])('the log is right after a snapshot that %s', (_, offset, rest, rewrites) => {
  const { world, master, replica, restart } = setUp();
  const { saving } = master.persistence;
  saving.save({ replid: REPLID, offset, streamDatabase: 0 });
  const payload = Buffer.concat([master.process.disk.readFileSync(saving.path), ...rest]);
  const scripted = new ScriptedMaster(world, () => fullResync(payload, 'length', 100));
  world.follow(replica, scripted);
  world.until(() => replica.persistence.aof.isComplete);
  expect(replica.server.persistenceStatus.aofRewrites).toBe(rewrites);
  expect(filesOf(replica, '.')).toEqual(['appendonlydir']);
  const again = restart(scripted.host);
  expect([again.offset, again.dataset()]).toEqual([100, master.dataset()]);
});

test('a replica that cannot move the snapshot writes a base of its own', () => {
  const { world, master, replica, restart } = setUp();
  replica.process.host.disk.faults.add({ operation: 'rename', code: 'EIO', times: 1 });
  world.follow(replica, master);
  master.call('INCR', 'counter');
  world.advance(2000);
  expect(replica.logged("Can't make the snapshot of the master")).toHaveLength(1);
  expect(filesOf(replica, '.')).toEqual(['appendonlydir', 'dump.rdb.replicated']);
  expect(restart().dataset()).toEqual(master.dataset());
});

test.each([
  [{}, 'rdb', 'REDIS0010'],
  [{ 'aof-use-rdb-preamble': 'no' }, 'aof', '*2'],
])('with the settings %j a base in another format is converted afterwards', (directives, type, beginning) => {
  const { world, master, replica } = setUp(directives);
  master.configure('rdb-version', '11');
  world.follow(replica, master);
  world.advance(1000);
  const base = replica.process.disk.readFileSync(`appendonlydir/appendonly.aof.3.base.${type}`);
  expect(base.latin1Slice(0, beginning.length)).toBe(beginning);
});
