/** The expiry of the fields of hashes over time. The differential tests compare the replies of the commands. */
import { describe, expect, it } from 'vitest';
import { TypeCode } from '../../../../../src/data/keyspace/value.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { LoggedServer } from '../../../../support/logged-server.js';
import { ReplicationWorld } from '../../../../support/replication-world.js';
import type { TestReply } from '../../../../support/resp.js';
import { TestServer } from '../../../../support/test-server.js';

interface Callable<Reply> {
  call(...args: string[]): Reply;
}

/** Sends commands that are written as lines, and returns the last reply. */
function runner<Reply>(client: Callable<Reply>): (...lines: string[]) => Reply | undefined {
  return (...lines) => lines.map((line) => client.call(...line.split(' '))).at(-1);
}

function numbered(count: number, words: (i: number) => string): string {
  return Array.from({ length: count }, (_, i) => words(i)).join(' ');
}

/** Gives the hash `h` fields that expire after 10 ms. */
function expiring(count: number): string {
  return `HSETEX h PX 10 FIELDS ${count} ${numbered(count, (i) => `e${i} v`)}`;
}

describe.each([
  ['packed', ''],
  ['large', numbered(600, (i) => `filler${i}`)],
])('a %s hash', (_form, fillers) => {
  /** The hash `h` has `a`, which has expired, and `b`, which expires later. Active expiry is off. */
  function start(): {
    host: TestServer;
    run: (...lines: string[]) => TestReply | undefined;
    events: () => string[];
  } {
    const host = new TestServer({ 'enable-debug-command': 'yes', 'notify-keyspace-events': 'Khg' });
    const run = runner(host.connect());
    if (fillers !== '') run(`HSET h ${fillers.replaceAll(' ', ' 1 ')} 1`);
    run('DEBUG SET-ACTIVE-EXPIRE 0', 'HSETEX h PX 10 FIELDS 1 a 1', 'HSETEX h PX 5010 FIELDS 1 b 2');
    if (fillers !== '') run(`HDEL h ${fillers}`);
    host.advance(10);
    const listener = host.connect();
    listener.call('SUBSCRIBE', '__keyspace@0__:h');
    host.propagated.length = 0;
    return { host, run, events: () => listener.replies().map((message) => (message as string[])[2]) };
  }

  it.each([
    ['HGET h a', null, []],
    ['HMGET h a b a', [null, '2', null], []],
    ['HEXISTS h a', 0, []],
    ['HSTRLEN h a', 0, []],
    ['HRANDFIELD h -2', ['b', 'b'], []],
    ['HGETEX h PERSIST FIELDS 1 a', [null], []],
    ['HGETDEL h FIELDS 2 a b', [null, '2'], ['HDEL h b']],
    ['HSETNX h a 3', 1, ['HSETNX h a 3']],
    ['HINCRBY h a 3', 3, ['HINCRBY h a 3']],
    ['HINCRBYFLOAT h a 0.5', '0.5', ['HSET h a 0.5']],
    ['HSETEX h FNX KEEPTTL FIELDS 1 a 3', 1, ['HSET h a 3']],
    ['HSETEX h FXX FIELDS 1 a 3', 0, []],
  ])('deletes an expired field before %s', (line, reply, written) => {
    const { host, run, events } = start();
    expect(run(line)).toEqual(reply);
    expect(host.propagated).toEqual(
      written.length === 0 ? ['HDEL h a'] : ['MULTI', 'HDEL h a', ...written, 'EXEC'],
    );
    expect(events()[0]).toBe('hexpired');
    expect(run('INFO stats')).toContain('expired_subkeys:1\r');
  });

  it.each([
    ['HGETALL h', ['b', '2']],
    ['HKEYS h', ['b']],
    ['HVALS h', ['2']],
    ['HSCAN h 0', ['0', ['b', '2']]],
    ['HPTTL h FIELDS 2 a b', [-2, 5000]],
    ['HEXPIRE h 5 FIELDS 1 a', [-2]],
    ['HPERSIST h FIELDS 1 a', [-2]],
    ['HLEN h', 2],
  ])('keeps an expired field in %s', (line, reply) => {
    const { host, run } = start();
    expect([run(line), host.propagated]).toEqual([reply, []]);
  });

  it('propagates absolute times, and only the fields that have changed', () => {
    const { host, run, events } = start();
    const atMs = host.nowMs + 9000;
    run(
      'HEXPIRE h 9 FIELDS 2 b x XX GT',
      'HPEXPIRE h 9000 NX FIELDS 1 b',
      'HINCRBYFLOAT h b 1',
      'HSETEX h KEEPTTL FIELDS 1 b 4',
    );
    run(
      'HSETEX h FIELDS 1 c 1 EX 9 FNX',
      'HGETEX h EX 9 FIELDS 1 c',
      'HSETEX h PXAT 1 FIELDS 1 c 2',
      'HEXPIRE h 0 FIELDS 1 b',
    );
    expect(host.propagated).toEqual([
      `HPEXPIREAT h ${atMs} FIELDS 1 b`,
      'HSETEX h KEEPTTL FIELDS 1 b 3',
      'HSETEX h KEEPTTL FIELDS 1 b 4',
      `HSETEX h PXAT ${atMs} FIELDS 1 c 1`,
      `HPEXPIREAT h ${atMs} FIELDS 1 c`,
      'HDEL h c',
      'HDEL h b',
    ]);
    expect(events().join(' ')).toBe('hexpire hincrbyfloat hset hset hexpire hexpire hset hdel hdel');
  });

  it('goes with its last field, and a write then makes a new key', () => {
    const { run, events } = start();
    expect(run('HDEL h b', 'EXPIRE h 100', 'HINCRBY h a 5', 'TTL h')).toBe(-1);
    expect(events().slice(2)).toEqual(['hexpired', 'del', 'hincrby']);
    expect(run('INFO keyspace')).not.toContain('subexpiry');
  });

  it('only hides expired fields while writes are paused, and while MIGRATE holds the key', () => {
    const { host, run } = start();
    const expectHidden = (): void => {
      host.advance(500);
      expect([run('HGET h a'), run('HRANDFIELD h 2'), run('HLEN h')]).toEqual([null, ['b'], 2]);
    };
    run('CLIENT PAUSE 10000 WRITE', 'DEBUG SET-ACTIVE-EXPIRE 1');
    expectHidden();
    const { keyLocks, keyspace } = host.server;
    const hold = keyLocks.hold(keyspace.databases[0], 'h', () => undefined);
    run('CLIENT UNPAUSE');
    expectHidden();
    keyLocks.release(hold!);
    host.advance(500);
    expect(host.propagated).toEqual(['HDEL h a']);
  });

  it('aborts a transaction that watches it when a field expires', () => {
    const { host, run } = start();
    run('DEBUG SET-ACTIVE-EXPIRE 1', 'WATCH h');
    host.advance(500);
    expect(run('MULTI', 'PING', 'EXEC')).toBeNull();
  });

  it.each([
    [['RENAME h g'], 0, 'g'],
    [['HSETEX g EX 900 FIELDS 1 x 1', 'RENAME h g'], 0, 'g'],
    [['COPY h g DB 2', 'DEL h'], 2, 'g'],
    [['MOVE h 2'], 2, 'h'],
    [['SWAPDB 0 2'], 2, 'h'],
    [['EXPIRE h 900', `HSET h b ${'v'.repeat(9000)}`, 'HPEXPIRE h 900 FIELDS 1 b'], 0, 'h'],
  ])('expires by itself in case %#', (lines, index, key) => {
    const { host, run } = start();
    run(...lines, 'DEBUG SET-ACTIVE-EXPIRE 1', `SELECT ${index}`);
    host.advance(500);
    expect(run(`HLEN ${key}`)).toBe(1);
    expect(String(run('INFO keyspace')).match(/subexpiry=\d+/g)).toEqual(['subexpiry=1']);
    host.advance(5000);
    expect(host.server.keyspace.size).toBe(0);
  });

  it.each(['SET h 1', 'DEL h', 'HSET h a 1 b 2', 'FLUSHALL'])(
    'is no longer listed for expiry after %s',
    (line) => {
      const { host, run } = start();
      run(line);
      expect(host.server.keyspace.databases[0].table.countExtended(TypeCode.Hash)).toBe(0);
    },
  );
});

describe('active expiry of fields', () => {
  it.each([
    ['one hash', [expiring(8000)]],
    ['many hashes', Array.from({ length: 8000 }, (_, i) => `HSETEX h${i} PX 10 FIELDS 1 f v`)],
  ])('deletes those of %s in short slices that follow each other soon', (_name, lines) => {
    const host = new TestServer();
    const run = runner(host.connect());
    for (const line of lines) run(line);
    const { keyspace } = host.server;
    const slices: number[] = [];
    for (let ms = 0; ms < 150; ms++) {
      const before = keyspace.expiredFields;
      host.advance(1);
      slices.push(keyspace.expiredFields - before);
    }
    expect([keyspace.size, keyspace.expiredFields, Math.max(...slices)]).toEqual([0, 8000, 1600]);
  });

  it('follows a time that becomes earlier or later', () => {
    const host = new TestServer();
    const run = runner(host.connect());
    run('HSETEX early EX 900 FIELDS 1 f v', 'HSETEX late EX 1 FIELDS 1 f v');
    host.advance(500);
    run('HEXPIRE early 1 FIELDS 1 f', 'HEXPIRE late 3 FIELDS 1 f');
    host.advance(2000);
    expect(run('KEYS *')).toEqual(['late']);
    host.advance(2000);
    expect(run('DBSIZE')).toBe(0);
  });

  it('finishes for HRANDFIELD, which deletes only some fields and picks among the live ones', () => {
    const host = new TestServer();
    const run = runner(host.connect());
    run('HSET h x 1 y 2', expiring(5000));
    host.advance(10);
    expect((run('HRANDFIELD h 3') as string[]).sort()).toEqual(['x', 'y']);
    expect(run('HLEN h')).toBe(4002);
    host.advance(200);
    expect(run('HLEN h')).toBe(2);
  });
});

describe('expiring fields on a replica', () => {
  it('are hidden, stay for the stream of the master, and are deleted after a promotion', () => {
    const world = new ReplicationWorld();
    const [master, replica] = [world.start('master'), world.start('replica')];
    const [onMaster, onReplica] = [runner(master), runner(replica)];
    onMaster('HSETEX h EX 100 FIELDS 2 a 1 b 2');
    world.follow(replica, master);
    master.server.activeExpiry.enabled = false;
    world.advance(100_000);
    expect([onReplica('HMGET h a b'), onReplica('HRANDFIELD h'), onReplica('HLEN h')]).toEqual([
      [null, null],
      null,
      2,
    ]);
    // This write of the master comes after the time of its field has passed.
    master.server.propagation.add(0, ['HPEXPIREAT', 'h', String(2n ** 62n), 'XX', 'GT', 'FIELDS', '1', 'a']);
    master.server.propagation.endUnit();
    onMaster('SET other 1');
    world.settle(master, replica);
    expect(onReplica('HPEXPIRETIME h FIELDS 2 a b')).toEqual([2 ** 46 - 1, -2]);
    onReplica('REPLICAOF NO ONE');
    world.advance(500);
    expect(onReplica('HLEN h')).toBe(1);
  });

  it('are deleted by the replica if its own client has set them', () => {
    const world = new ReplicationWorld();
    const replica = world.start('replica', { 'replica-read-only': 'no' });
    world.follow(replica, world.start('master'));
    replica.call(...expiring(3).split(' '));
    world.advance(2000);
    expect(replica.call('DBSIZE')).toBe(0);
  });
});

describe('expiring fields in the log', () => {
  it.each([
    { 'aof-use-rdb-preamble': 'no', 'rdb-dialect': 'redis' },
    { 'aof-use-rdb-preamble': 'yes', 'rdb-dialect': 'redis' },
    { 'aof-use-rdb-preamble': 'yes', 'rdb-dialect': 'valkey' },
  ])('keep their times, also if the first one has passed at the restart: %j', (directives) => {
    const world = new VirtualWorld({ seed: 1 });
    const first = LoggedServer.started(world, directives);
    const run = runner(first);
    run('HSETEX h EX 50 FIELDS 3 a 1 b 2 c 3', 'HSET h d 4');
    first.rewrite();
    run('HINCRBY h a 1', 'HEXPIRE h 500 FIELDS 1 a', 'HPERSIST h FIELDS 1 b');
    const [atMs] = run('HPEXPIRETIME h FIELDS 1 a') as number[];
    first.settle();
    first.process.kill();
    world.advance(60_000);
    const again = runner(LoggedServer.started(world, directives));
    expect([again('HPEXPIRETIME h FIELDS 4 a b c d'), again('HGET h a')]).toEqual([[atMs, -1, -2, -1], '2']);
  });
});
