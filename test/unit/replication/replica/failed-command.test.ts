/** A replica whose master sends a command that it cannot apply, and a log with such a command. */
import { describe, expect, it } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../support/logged-server.js';
import { PORT, ReplicationWorld, type ReplicatedServer } from '../../../support/replication-world.js';
import { encodeRequest } from '../../../support/resp.js';
import { fullResync, REPLID, ScriptedMaster } from '../../../support/scripted-master.js';

/** A text is split into words. */
type Commands = readonly (string | string[])[];

const EMPTY = Buffer.from(`REDIS0010\xff${'\x00'.repeat(8)}`, 'latin1');
const BEFORE = encoded(['SELECT 0', 'SET before text']);
const AFTER = encoded(['SET after 1']);
const STOP_OFFSET = 100 + BEFORE.length;

function encoded(commands: Commands): Buffer {
  return Buffer.concat(
    commands.map((each) => encodeRequest(typeof each === 'string' ? each.split(' ') : each)),
  );
}

function script(source: string): string[] {
  return ['EVAL', source, '0'];
}

class Fixture {
  readonly world = new ReplicationWorld();
  readonly master = new ScriptedMaster(this.world, () => this.answer());
  readonly replica: ReplicatedServer;
  readonly chained = this.world.start('chained', { 'propagation-error-behavior': 'ignore' });
  fullSyncs = 0;
  hasSnapshots = true;
  private stream = Buffer.alloc(0);

  constructor(commands: Commands, directives: Readonly<Record<string, string>> = {}) {
    const { world, master } = this;
    this.replica = world.start('replica', directives).withScripting().load();
    world.follow(this.replica, master);
    world.follow(this.chained, this.replica);
    world.advance(200);
    this.stream = Buffer.concat([BEFORE, encoded(commands), AFTER, encoded(['REPLCONF GETACK *'])]);
    master.current?.write(this.stream);
    world.advance(5000);
  }

  /** The greatest offset that the replica has acknowledged. */
  get acknowledged(): number {
    return Math.max(
      ...[...this.master.received.matchAll(/\nACK\r\n\$\d+\r\n(\d+)/g)].map((match) => Number(match[1])),
    );
  }

  keys(server = this.replica): unknown {
    return (server.call('KEYS', '*') as string[]).sort();
  }

  private answer(): Buffer {
    const [, id, offset] = /PSYNC\r\n\$\d+\r\n(\S+)\r\n\$\d+\r\n(\S+)\r\n$/.exec(this.master.received) ?? [];
    if (id === REPLID)
      return Buffer.concat([Buffer.from('+CONTINUE\r\n'), this.stream.subarray(Number(offset) - 101)]);
    this.fullSyncs++;
    if (!this.hasSnapshots)
      return Buffer.from(`+FULLRESYNC ${REPLID} 100\r\n-ERR no snapshot for this version\r\n`);
    return fullResync(EMPTY, 'length', 100 + this.stream.length);
  }
}

const UNKNOWN: readonly [string, Commands, string][] = [
  ['an unknown command', ['ARSET h 0 v'], "unknown command 'ARSET'"],
  ['an unknown option', ['SET k v NEWER old'], 'syntax error'],
  ['an unknown subcommand', ['XGROUP NEWER s g'], 'unknown subcommand'],
  ['a wrong number of arguments', ['INCR a b'], 'wrong number of arguments'],
  ['a database that does not exist', ['SELECT 20'], 'DB index is out of range'],
  ['a payload of a later version', ['RESTORE k 0 payload-of-version-99'], 'DUMP payload version'],
  ['an unknown command in a transaction', ['MULTI', 'SET a 1', 'NOPE', 'SET b 1', 'EXEC'], "'NOPE'"],
  [
    'an unknown option that begins a transaction',
    ['MULTI', 'SET a 1 NEW', 'SET b 1', 'EXEC'],
    'syntax error',
  ],
  ['an unknown command in a script', [script("redis.call('nope')")], 'Unknown Redis command'],
  ['an unknown option that a script ignores', [script("redis.pcall('set', 'a', 1, 'new')")], 'syntax error'],
  ['a script that it does not have', [`EVALSHA ${'0'.repeat(40)} 0`], 'NOSCRIPT'],
];

describe('a replica', () => {
  it.each([...UNKNOWN, ['a value of another type', ['LPUSH before x'], 'WRONGTYPE']] as typeof UNKNOWN)(
    'stops at %s',
    (_, commands, reason) => {
      const fixture = new Fixture(commands);
      const { replica, chained, master } = fixture;
      expect(replica.info()).toMatchObject({
        master_link_status: 'down',
        master_link_problem: 'command-failed',
        slave_repl_offset: String(STOP_OFFSET),
        slave_priority: '100',
      });
      expect(replica.info().master_link_problem_reason).toContain(reason);
      expect(replica.logged('Replication has stopped').join()).toContain(reason);
      expect([fixture.keys(), fixture.keys(chained)]).toEqual([['before'], ['before']]);
      expect(chained.offset).toBe(STOP_OFFSET);
      expect(fixture.acknowledged).toBeLessThanOrEqual(STOP_OFFSET);
      expect(master.connections).toBe(1);
    },
  );

  it.each([
    ['transaction', ['MULTI', 'INCR a', 'SET b 1 NEW', 'SET c 1', 'EXEC']],
    ['script', [script("redis.call('incr', 'a') redis.call('nope') redis.call('set', 'c', 1)")]],
  ])('that has applied a part of a %s says so, and has a log without that part', (_, commands) => {
    const fixture = new Fixture(commands, { appendonly: 'yes' });
    const { replica, world, chained } = fixture;
    expect(replica.info()).toMatchObject({ replica_dataset: 'partial', slave_priority: '0' });
    expect(fixture.keys()).toEqual(['a', 'before']);
    expect(fixture.keys(chained)).not.toContain('a');
    expect(fixture.acknowledged).toBeLessThanOrEqual(STOP_OFFSET);
    replica.process.kill();
    const restarted = world.start('replica', { appendonly: 'yes', replicaof: `10.9.9.9 ${PORT}` }).load();
    expect(fixture.keys(restarted)).toEqual(['before']);
    expect(restarted.offset).toBe(STOP_OFFSET);
  });

  it.each([
    ['a writable replica and a value of another type', ['INCR before'], { 'replica-read-only': 'no' }],
    [
      'a script that fails after a write, as it did on the master',
      [script("redis.call('del', 'before') error('x')")],
      {},
    ],
    ['a script that catches an error about its data', [script("redis.pcall('incr', 'before')")], {}],
    ['an option of REPLCONF that it does not know', ['REPLCONF newer 1'], {}],
    ["Redis's way and an unknown command", ['NOPE'], { 'propagation-error-behavior': 'ignore' }],
  ])('goes on with %s', (_, commands, directives) => {
    const fixture = new Fixture(commands, directives);
    expect(fixture.replica.isUp).toBe(true);
    expect(fixture.keys()).toContain('after');
  });

  it.each([1, 40])('applies nothing of a transaction with an unknown command after %i others', (count) => {
    const fixture = new Fixture(['MULTI', ...Array<string>(count).fill('INCR a'), 'NOPE', 'EXEC']);
    expect(fixture.keys()).toEqual(['before']);
    expect(fixture.acknowledged).toBeLessThanOrEqual(STOP_OFFSET);
  });

  it.each([1, 40])('applies a transaction of %i writes as one, however its bytes arrive', (count) => {
    const { master, replica, chained, world } = new Fixture([]);
    const bytes = encoded(['MULTI', ...Array<string>(count).fill('INCR a'), 'EXEC']);
    const cuts = [0, 5, 15, 20, bytes.length - 14, bytes.length - 1];
    for (const [done, cut] of cuts.entries()) {
      master.current?.write(bytes.subarray(0, cut));
      world.advance(10);
      expect(Number(replica.call('GET', 'a'))).toBe(done * count);
      master.current?.write(bytes.subarray(cut));
      world.advance(10);
    }
    expect(Number(chained.call('GET', 'a'))).toBe(cuts.length * count);
    expect(replica.server.commands.find('exec')?.calls).toBe(cuts.length);
  });

  it('stops at an unknown command although it is writable', () => {
    expect(new Fixture(['NOPE'], { 'replica-read-only': 'no' }).keys()).toEqual(['before']);
  });

  it('ends its process with propagation-error-behavior panic', () => {
    const { replica } = new Fixture(['NOPE'], { 'propagation-error-behavior': 'panic' });
    expect(replica.process.state).toEqual({ kind: 'exited', code: 1 });
  });
});

describe('a replica that has stopped', () => {
  it('asks less and less often for a snapshot that the master does not complete', () => {
    const fixture = new Fixture(['NOPE'], { save: '', 'repl-diskless-load': 'swapdb' });
    fixture.hasSnapshots = false;
    fixture.replica.call('REPLICAOF', fixture.master.host, PORT);
    fixture.world.advance(20_000);
    expect(fixture.fullSyncs).toBe(1 + 5);
    expect(fixture.replica.info().slave_repl_offset).toBe(String(STOP_OFFSET));
  });

  it('resumes the stream, in the database from before the transaction, when it may skip the command', () => {
    const fixture = new Fixture(['MULTI', 'DEL none', 'SELECT 1', 'SET a 1 NEW', 'SELECT 0', 'EXEC']);
    expect(fixture.replica.replication.streamPosition?.streamDatabase).toBe(0);
    fixture.replica.call('CONFIG', 'SET', 'propagation-error-behavior', 'ignore');
    fixture.world.until(() => fixture.replica.isUp);
    expect(fixture.keys()).toEqual(['after', 'before']);
    expect(fixture.fullSyncs).toBe(1);
  });

  it.each([
    ['REPLICAOF', ['NOPE']],
    ['REPLICAOF', ['MULTI', 'INCR a', 'SET b 1 NEW', 'EXEC']],
    ['CONFIG', ['MULTI', 'INCR a', 'SET b 1 NEW', 'EXEC']],
  ])('takes one snapshot after %s (%j)', (how, commands) => {
    const fixture = new Fixture(commands, { appendonly: 'yes' });
    const { replica, master, world } = fixture;
    const args = how === 'CONFIG' ? ['SET', 'propagation-error-behavior', 'ignore'] : [master.host, PORT];
    expect(replica.call(how, ...args)).toBe('OK');
    world.advance(5000);
    expect(replica.info()).toMatchObject({ master_link_status: 'up', slave_priority: '100' });
    expect(replica.persistence.aof.isComplete).toBe(true);
    expect(fixture.fullSyncs).toBe(2);
  });
});

describe('the load of a log', () => {
  const path = `${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`;

  function withLog(commands: Commands, directives: Readonly<Record<string, string>> = {}): LoggedServer {
    const world = new VirtualWorld();
    const first = LoggedServer.started(world);
    first.process.kill();
    first.disk.put(path, Buffer.concat([BEFORE, encoded(commands), AFTER]).latin1Slice());
    return new LoggedServer(world, directives);
  }

  it.each([
    [['SET k v NEWER old'], "'set'", 'syntax error'],
    [['SELECT 20'], "'select'", 'out of range'],
    [['MULTI', 'SET a 1', 'INCR a b', 'EXEC'], "'incr'", 'wrong number'],
    [['MULTI', 'SET a 1', 'EXPIRE a 1 SOON', 'SET b 1', 'EXEC'], "'expire'", 'Unsupported option'],
    [['NOPE'], "Unknown command 'NOPE'", ''],
  ])('stops with place and reason at %j', (commands, name, reason) => {
    const server = withLog(commands);
    const file = server.disk.text(path);
    const problem = server.load();
    for (const part of [name, `appendonly.aof.1.incr.aof, at byte ${BEFORE.length}`, reason]) {
      expect(problem).toContain(part);
    }
    expect(server.disk.text(path)).toBe(file);
  });

  it.each([
    [
      'an unknown option, if the operator wants that',
      ['SET k v NEWER old'],
      { 'propagation-error-behavior': 'ignore' },
    ],
    [
      'commands whose keys were written without the log',
      ['RENAME none other', 'INCR before', 'LSET before 0 x'],
      {},
    ],
  ])('skips %s', (_, commands, directives) => {
    const server = withLog(commands, directives);
    expect(server.load()).toBeNull();
    expect(server.call('EXISTS', 'before', 'after')).toBe(2);
    expect(server.logged.filter((line) => line.includes('CRITICAL'))).toHaveLength(commands.length);
  });
});
