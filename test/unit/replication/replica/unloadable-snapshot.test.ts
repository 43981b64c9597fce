/** A replica with data whose master sends a snapshot that it cannot load. */
import { describe, expect, it } from 'vitest';
import { PORT, ReplicationWorld, type ReplicatedServer } from '../../../support/replication-world.js';
import { fullResync, ScriptedMaster } from '../../../support/scripted-master.js';

const KEY = '\x00\x01k\x01v';
const NO_CHECKSUM = '\x00'.repeat(8);

function snapshot(body: string, magic = 'REDIS0010', checksum = NO_CHECKSUM): Buffer {
  return Buffer.from(`${magic}\xfe\x00${KEY}${body}\xff${checksum}`, 'latin1');
}

const UNLOADABLE: readonly [string, Buffer, string][] = [
  ['a type of a later version', snapshot('\x28\x01x\x01y', 'REDIS0016'), "that need this version (key 'x')"],
  ['another format', snapshot('', 'MEMCACHE1'), 'Wrong signature'],
  ['an array', snapshot('\x1c\x01a\x00', 'REDIS0014'), 'an array of Redis 8'],
  ['an unknown type', snapshot('\x63\x01x\x01y'), 'Unknown RDB encoding type 99'],
  ['the value of a module', snapshot(`\x07\x01m\x81${'\x45'.repeat(8)}\x00`), 'no matching module type'],
  ['a damaged value', snapshot('\x10\x01h\x03abc'), 'listpack'],
  ['a wrong checksum', snapshot('', 'REDIS0010', 'checksum'), 'RDB CRC error'],
  ['too many databases', snapshot(`\xfe\x14${KEY}`), 'more than 16 databases'],
  ['a library for another engine', snapshot('\xf5\x0c#!js name=a\n'), "Engine 'js' not found"],
  ['no end', snapshot('').subarray(0, -9), 'Unexpected end'],
];
const DUPLICATE = snapshot(KEY);

class Fixture {
  readonly world = new ReplicationWorld();
  readonly first = this.world.start('first');
  readonly master = new ScriptedMaster(this.world, () => fullResync(this.payload, 'length'));
  replica: ReplicatedServer;

  constructor(
    public payload: Buffer,
    private readonly directives: Readonly<Record<string, string>> = {},
    hasData = true,
  ) {
    if (hasData) this.first.call('SET', 'precious', 'data');
    this.replica = this.world.start('replica', directives).withScripting().load();
    this.world.follow(this.replica, this.first);
    this.world.advance(200);
    this.replica.call('SAVE');
  }

  /** The names and contents of the files that the replica would load. */
  files(): Record<string, string | null> {
    const { disk } = this.replica.process.host;
    const below = (path: string): string[] =>
      disk.status(path)?.isDirectory === true
        ? disk.list(path).flatMap((name) => below(`${path}/${name}`))
        : [path];
    const paths = below('/replica').filter((path) => !/\/replaced-data-|\.replicated$/.test(path));
    return Object.fromEntries(paths.map((path) => [path, disk.text(path)]));
  }

  meetMaster(): void {
    this.replica.call('REPLICAOF', this.master.host, PORT);
    this.world.until(() => this.replica.info().master_link_problem === 'snapshot-refused');
  }

  /** Starts the replica again, with a master that is down. */
  restart(): void {
    this.replica.process.kill();
    this.replica = this.world.start('replica', { ...this.directives, replicaof: `10.9.9.9 ${PORT}` }).load();
  }
}

describe.each([
  ['disabled', 'no'],
  ['disabled', 'yes'],
  ['on-empty-db', 'yes'],
  ['swapdb', 'yes'],
])('a replica with repl-diskless-load %s and appendonly %s', (load, appendonly) => {
  it.each(UNLOADABLE)('keeps its data and files if the snapshot has %s', (_, payload, reason) => {
    const fixture = new Fixture(payload, { 'repl-diskless-load': load, appendonly });
    const { replica, world, first } = fixture;
    const files = fixture.files();
    fixture.meetMaster();
    expect(replica.info().master_link_problem_reason).toContain(reason);
    expect(replica.logged('The snapshot of the master cannot be loaded').join()).toContain(reason);
    expect(replica.info()).toMatchObject({ slave_priority: '100', slave_repl_offset: String(first.offset) });
    expect(replica.dataset()).toEqual(first.dataset());
    expect(fixture.files()).toEqual(files);
    world.follow(replica, first);
    expect(first.server.statistics.syncPartialOk).toBe(1);
    fixture.restart();
    expect(fixture.replica.call('GET', 'precious')).toBe('data');
  });
});

it.each(['disabled', 'swapdb'])('a replica loads the known types of a later version (%s)', (load) => {
  const payload = snapshot('\xf2\x00\x01\x01f\x20\x01h\x00\x01v', 'REDIS0016');
  const fixture = new Fixture(payload, { 'repl-diskless-load': load, appendonly: 'yes' });
  fixture.world.follow(fixture.replica, fixture.master);
  fixture.world.advance(2000);
  fixture.restart();
  expect(fixture.replica.call('GET', 'k')).toBe('v');
  expect(fixture.replica.call('HGETALL', 'h')).toEqual(['f', 'v']);
});

describe('a replica that has refused a snapshot', () => {
  it('asks less and less often, and at once after REPLICAOF', () => {
    const fixture = new Fixture(UNLOADABLE[0][1]);
    const { world, master, replica } = fixture;
    fixture.meetMaster();
    world.advance(130_000);
    // The first attempt ends at the master's offer, because the replica saves its data.
    expect(master.connections).toBe(1 + 8);
    fixture.payload = snapshot('');
    expect(world.follow(replica, master)).toBeLessThan(100);
    expect(replica.info()).not.toHaveProperty('master_link_problem');
    expect(replica.call('KEYS', '*')).toEqual(['k']);
  });

  it.each(['disabled', 'on-empty-db', 'swapdb'])(
    'is not offered for promotion if it has no keys (%s)',
    (load) => {
      const fixture = new Fixture(UNLOADABLE[2][1], { 'repl-diskless-load': load, appendonly: 'yes' }, false);
      fixture.meetMaster();
      expect(fixture.replica.info()).toMatchObject({ replica_dataset: 'missing', slave_priority: '0' });
      expect(fixture.replica.call('DBSIZE')).toBe(0);
      expect(fixture.replica.persistence.aof.isComplete).toBe(true);
    },
  );
});

describe('a snapshot with a key that appears twice, which only the load finds', () => {
  it('costs no data with swapdb', () => {
    const fixture = new Fixture(DUPLICATE, { 'repl-diskless-load': 'swapdb' });
    fixture.meetMaster();
    expect(fixture.replica.call('KEYS', '*')).toEqual(['precious']);
  });

  it.each(['no', 'yes'])(
    'leaves a replica that says so and keeps its files (appendonly %s)',
    (appendonly) => {
      const fixture = new Fixture(DUPLICATE, { appendonly, save: '1 0' });
      const { replica, world } = fixture;
      fixture.meetMaster();
      expect(replica.info()).toMatchObject({ replica_dataset: 'lost', slave_priority: '0' });
      expect(replica.call('DBSIZE')).toBe(0);
      for (const command of ['SAVE', 'BGSAVE', 'BGREWRITEAOF']) {
        expect(JSON.stringify(replica.call(command))).toContain('has lost its dataset');
      }
      for (const value of ['no', 'yes']) replica.call('CONFIG', 'SET', 'appendonly', value);
      world.advance(5000);
      replica.onExit = () => replica.process.exit(0);
      replica.send(replica.connect(), 'SHUTDOWN', 'SAVE');
      world.until(() => !replica.process.isAlive);
      fixture.restart();
      expect(fixture.replica.call('KEYS', '*')).toEqual(['precious']);
      expect(fixture.replica.info()).not.toHaveProperty('replica_dataset');
    },
  );

  it('leaves a replica without files that says so after a restart too, until it has synchronized', () => {
    const fixture = new Fixture(DUPLICATE);
    fixture.replica.process.disk.unlinkSync('dump.rdb');
    fixture.meetMaster();
    fixture.restart();
    expect(fixture.replica.info()).toMatchObject({ replica_dataset: 'lost', slave_priority: '0' });
    fixture.world.follow(fixture.replica, fixture.first);
    expect(fixture.replica.info().slave_priority).toBe('100');
    expect(Object.keys(fixture.files())).toEqual(['/replica/dump.rdb']);
  });

  it('leaves a replica that an operator can promote, and a sentinel cannot', () => {
    const fixture = new Fixture(DUPLICATE, { appendonly: 'yes' });
    const { replica, world } = fixture;
    fixture.meetMaster();
    replica.call('MULTI');
    replica.call('REPLICAOF', 'NO', 'ONE');
    expect(JSON.stringify(replica.call('EXEC'))).toContain('NOTSAFE');
    expect(replica.call('REPLICAOF', 'NO', 'ONE')).toBe('OK');
    world.until(() => replica.persistence.aof.isComplete);
    expect(replica.call('SAVE')).toBe('OK');
  });
});

it('a replica loads a complete snapshot to its end although the master has died', () => {
  const fixture = new Fixture(snapshot('\x00\x01a\x01v\x00\x01b\x01v'), { 'key-load-delay': '2000000' });
  const { replica, world, master } = fixture;
  replica.call('REPLICAOF', master.host, PORT);
  world.until(() => replica.server.persistenceStatus.loading !== null);
  expect(replica.info().slave_priority).toBe('0');
  world.world.process('scripted')?.kill();
  world.until(() => replica.server.persistenceStatus.loading === null);
  expect(replica.call('DBSIZE')).toBe(3);
  expect(replica.info()).toMatchObject({
    master_link_status: 'down',
    slave_priority: '100',
    slave_repl_offset: '100',
  });
});
