/** Saving and loading as clients and operators see them, on a disk that can fail and a machine that can lose power. */
import { beforeEach, describe, expect, it } from 'vitest';
import { infoFields } from '../../../../src/client/info.js';
import { Persistence } from '../../../../src/engine/persistence/persistence.js';
import type { Logger } from '../../../../src/base/log/logger.js';
import { VirtualWorld, type FileSystem } from '../../../../src/base/platform/virtual/index.js';
import { ErrorReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';

const PATH = '/server/dump.rdb';

let world: VirtualWorld;
let logged: string[];

class Fixture {
  readonly server: TestServer;
  readonly persistence: Persistence;
  readonly client: TestClient;

  constructor({ save, ...directives }: Readonly<Record<string, string>> = {}) {
    const note = (text: string): void => void logged.push(text);
    const log: Logger = { debug: note, verbose: note, notice: note, warning: note, isEnabled: () => true };
    this.server = new TestServer({ 'enable-debug-command': 'yes', ...directives }, { world, log });
    this.persistence = new Persistence(this.server.server);
    this.client = this.server.connect();
    if (save !== undefined) this.call('CONFIG', 'SET', 'save', save);
  }

  get disk(): FileSystem {
    return world.host('server').disk;
  }

  call(...args: (string | number)[]): unknown {
    return this.client.call(...args);
  }

  info(field: string): string | undefined {
    return infoFields(this.call('INFO', 'everything')).get(field);
  }

  /** Makes a sync take some time from now on, as on a real disk. */
  slowDown(): void {
    this.disk.syncLatency = 5;
  }

  /** Runs until the background save has ended. */
  finishSaving(): void {
    for (let i = 0; this.persistence.saving.isBusy && i < 1000; i++) world.advance(10);
    expect(this.persistence.saving.isBusy).toBe(false);
    this.disk.syncLatency = 0;
  }

  load(): { problem: string | null } {
    let outcome: { problem: string | null } | null = null;
    this.persistence.loadAtStart((problem) => (outcome = { problem }));
    for (let i = 0; outcome === null && i < 1000; i++) world.advance(10);
    return outcome ?? { problem: 'never ended' };
  }
}

/** The same machine after the process was killed. */
function restarted(directives: Readonly<Record<string, string>> = {}): Fixture {
  world.process('server')?.kill();
  return new Fixture(directives);
}

/** The same machine after its power failed. */
function afterPowerLoss(): Fixture {
  world.host('server').powerLoss();
  return new Fixture();
}

beforeEach(() => {
  world = new VirtualWorld({ seed: 5 });
  logged = [];
});

describe('SAVE and BGSAVE', () => {
  it('SAVE and BGSAVE write a file that survives a power failure and is loaded at the next start', () => {
    for (const command of ['SAVE', 'BGSAVE']) {
      const before = new Fixture();
      before.call('SET', 'saved', command);
      before.call('RPUSH', 'list', 'a', 'b');
      before.call('SET', 'expiring', 'x', 'PXAT', 4_102_444_800_000);
      expect(before.call(command)).toBe(command === 'SAVE' ? 'OK' : 'Background saving started');
      before.finishSaving();
      before.call('SET', 'late', 'lost');
      const after = afterPowerLoss();
      expect(after.load()).toEqual({ problem: null });
      expect(after.call('GET', 'saved')).toBe(command);
      expect(after.call('LRANGE', 'list', 0, -1)).toEqual(['a', 'b']);
      expect(after.call('PEXPIRETIME', 'expiring')).toBe(4_102_444_800_000);
      expect(after.call('EXISTS', 'late')).toBe(0);
      world.process('server')?.kill();
    }
  });

  it('a power failure during a save leaves the old file and no temporary file', () => {
    const before = new Fixture({ save: '' });
    before.call('SET', 'version', 'old');
    before.call('SAVE');
    for (let i = 0; i < 2000; i++) before.call('SET', `key ${i}`, 'new');
    before.slowDown();
    before.call('BGSAVE');
    world.advance(4);
    expect(before.persistence.saving.isRunning).toBe(true);
    const after = afterPowerLoss();
    expect(after.load()).toEqual({ problem: null });
    expect(after.call('DBSIZE')).toBe(1);
    after.disk.syncLatency = 0;
    after.call('BGSAVE');
    after.finishSaving();
    expect(after.disk.list('/server').filter((name) => name.startsWith('temp-'))).toEqual([]);
  });

  it('INFO counts the changes since the last save', () => {
    const fixture = new Fixture();
    fixture.call('SET', 'a', 1);
    fixture.call('SET', 'b', 1);
    expect(fixture.info('rdb_changes_since_last_save')).toBe('2');
    fixture.slowDown();
    fixture.call('BGSAVE');
    fixture.call('SET', 'c', 1);
    expect(fixture.info('rdb_bgsave_in_progress')).toBe('1');
    fixture.finishSaving();
    expect(fixture.info('rdb_bgsave_in_progress')).toBe('0');
    expect(fixture.info('rdb_changes_since_last_save')).toBe('1');
    expect(fixture.info('rdb_last_bgsave_status')).toBe('ok');
    fixture.call('SAVE');
    expect(fixture.info('rdb_changes_since_last_save')).toBe('0');
  });

  it('a save is refused while another is running, and LASTSAVE returns the time of the last success', () => {
    const fixture = new Fixture();
    const begun = fixture.call('LASTSAVE');
    world.advance(5000);
    fixture.slowDown();
    fixture.call('BGSAVE');
    expect(fixture.call('BGSAVE')).toEqual(new ErrorReply('ERR Background save already in progress'));
    expect(fixture.call('SAVE')).toEqual(new ErrorReply('ERR Background save already in progress'));
    fixture.finishSaving();
    expect(fixture.call('LASTSAVE')).toBe(Number(begun) + 5);
    expect(fixture.call('BGSAVE', 'LATER')).toEqual(new ErrorReply('ERR syntax error'));
    expect(fixture.call('BGSAVE', 'SCHEDULE')).toBe('Background saving started');
  });

  it('BGSAVE CANCEL ends a running or a scheduled save, which then writes no file', () => {
    const fixture = new Fixture();
    fixture.slowDown();
    fixture.call('BGSAVE');
    expect(fixture.call('BGSAVE', 'CANCEL')).toBe('Background saving cancelled');
    for (const command of ['MULTI', 'BGSAVE', 'BGSAVE CANCEL']) fixture.call(...command.split(' '));
    expect(fixture.call('EXEC')).toEqual([
      'Background saving scheduled',
      'Scheduled background saving cancelled',
    ]);
    world.advance(5000);
    expect(fixture.disk.durableText(PATH)).toBeNull();
    expect(fixture.info('rdb_last_bgsave_status')).toBe('ok');
  });

  it('BGSAVE inside a transaction is only scheduled', () => {
    const fixture = new Fixture();
    fixture.call('MULTI');
    fixture.call('SET', 'a', 1);
    fixture.call('BGSAVE');
    expect(fixture.call('EXEC')).toEqual(['OK', 'Background saving scheduled']);
    world.advance(200);
    fixture.finishSaving();
    expect(fixture.disk.durableText(PATH)).not.toBeNull();
  });

  it('a background save starts when a save point is reached', () => {
    const fixture = new Fixture({ save: '10 3' });
    fixture.call('SET', 'a', 1);
    fixture.call('SET', 'b', 1);
    world.advance(15_000);
    expect(fixture.disk.text(PATH)).toBeNull();
    fixture.call('SET', 'c', 1);
    world.advance(500);
    fixture.finishSaving();
    expect(fixture.disk.durableText(PATH)).not.toBeNull();
    expect(logged).toContain('3 changes in 10 seconds. Saving...');
  });

  it('rdb-key-save-delay slows a save down while clients are served', () => {
    const fixture = new Fixture({ 'rdb-key-save-delay': '1000' });
    for (let i = 0; i < 500; i++) fixture.call('SET', `key ${i}`, i);
    fixture.call('BGSAVE');
    world.advance(400);
    expect(fixture.info('rdb_bgsave_in_progress')).toBe('1');
    expect(Number(fixture.info('current_save_keys_processed'))).toBeGreaterThan(300);
    expect(fixture.info('current_save_keys_total')).toBe('500');
    world.advance(200);
    fixture.finishSaving();
  });
});

describe('a disk that fails', () => {
  for (const operation of ['open', 'write', 'sync', 'rename'] as const) {
    it(`when the disk fails at ${operation}, BGSAVE and SAVE fail and writes are refused until a save succeeds`, () => {
      const fixture = new Fixture({ save: '3600 1' });
      fixture.call('SET', 'a', 1);
      fixture.call('SAVE');
      const old = fixture.disk.durableText(PATH);
      fixture.call('SET', 'a', 2);
      const heal = fixture.disk.faults.add({ operation, code: 'ENOSPC', path: 'temp-' });
      fixture.call('BGSAVE');
      fixture.finishSaving();
      expect(fixture.info('rdb_last_bgsave_status')).toBe('err');
      expect(fixture.call('SET', 'a', 3)).toEqual(
        new ErrorReply(expect.stringMatching(/^MISCONF Redis is configured/)),
      );
      expect(fixture.call('GET', 'a')).toBe('2');
      expect(fixture.call('SAVE')).toBeInstanceOf(ErrorReply);
      expect(logged.join('\n')).toMatch(/ENOSPC/);
      fixture.call('CONFIG', 'SET', 'stop-writes-on-bgsave-error', 'no');
      expect(fixture.call('SET', 'a', 4)).toBe('OK');
      fixture.call('CONFIG', 'SET', 'stop-writes-on-bgsave-error', 'yes');
      expect(fixture.call('SET', 'a', 4)).toBeInstanceOf(ErrorReply);
      expect(fixture.disk.durableText(PATH)).toBe(old);
      heal();
      fixture.call('BGSAVE');
      fixture.finishSaving();
      expect(fixture.call('SET', 'a', 5)).toBe('OK');
      expect(fixture.disk.list('/server')).toEqual(['dump.rdb']);
    });
  }

  it('a failed save is repeated after five seconds, even if the wall clock was set back', () => {
    const fixture = new Fixture({ save: '2 1' });
    fixture.call('SET', 'a', 1);
    const heal = fixture.disk.faults.add({ operation: 'open', code: 'ENOSPC', path: 'temp-' });
    world.advance(3000);
    expect(fixture.info('rdb_last_bgsave_status')).toBe('err');
    heal();
    const process = world.process('server');
    if (process === null) throw new Error('no process');
    process.wallClockOffsetMs -= 3_600_000;
    world.advance(6000);
    expect(fixture.info('rdb_last_bgsave_status')).toBe('ok');
    expect(fixture.call('SET', 'a', 2)).toBe('OK');
  });

  it('while writes are refused, a failed save is repeated without reaching a save point', () => {
    const fixture = new Fixture({ save: '3600 1' });
    const heal = fixture.disk.faults.add({ operation: 'sync', code: 'EIO', path: 'temp-' });
    fixture.call('BGSAVE');
    fixture.finishSaving();
    expect(fixture.call('SET', 'a', 1)).toBeInstanceOf(ErrorReply);
    heal();
    world.advance(9000);
    expect(fixture.info('rdb_last_bgsave_status')).toBe('err');
    world.advance(2000);
    expect(fixture.info('rdb_last_bgsave_status')).toBe('ok');
    expect(fixture.call('SET', 'a', 1)).toBe('OK');
  });

  it('a server whose last save fails does not shut down', () => {
    const fixture = new Fixture({ save: '3600 1' });
    const { shutdown } = fixture.server.server;
    const outcomes: string[] = [];
    fixture.server.onExit = () => outcomes.push('exit');
    const heal = fixture.disk.faults.add({ operation: 'sync', code: 'EIO' });
    shutdown.begin({ save: 'default', now: true, force: false }, () => outcomes.push('lives on'));
    expect(outcomes).toEqual(['lives on']);
    expect(logged).toContain("Error trying to save the DB, can't exit.");
    heal();
    fixture.call('SET', 'a', 1);
    fixture.call('BGSAVE');
    shutdown.begin({ save: 'default', now: true, force: false }, () => outcomes.push('lives on'));
    expect(outcomes).toEqual(['lives on', 'exit']);
    const after = restarted();
    after.load();
    expect(after.call('GET', 'a')).toBe('1');
  });
});

describe('FLUSHALL', () => {
  it('FLUSHALL aborts a background save and, with save points, saves an empty file', () => {
    const fixture = new Fixture({ save: '3600 100', 'rdb-key-save-delay': '1000' });
    for (let i = 0; i < 100; i++) fixture.call('SET', `key ${i}`, i);
    fixture.call('BGSAVE');
    world.advance(20);
    fixture.call('FLUSHALL');
    expect(fixture.info('rdb_bgsave_in_progress')).toBe('0');
    const after = restarted();
    expect(after.load()).toEqual({ problem: null });
    expect(after.call('DBSIZE')).toBe(0);
  });

  it('FLUSHALL does not change the file without save points', () => {
    const fixture = new Fixture({ save: '' });
    fixture.call('SET', 'a', 1);
    fixture.call('SAVE');
    fixture.call('FLUSHALL');
    const after = restarted();
    after.load();
    expect(after.call('GET', 'a')).toBe('1');
  });
});

describe('loading at start', () => {
  it('a server without a file has loaded at once', () => {
    expect(new Fixture().load()).toEqual({ problem: null });
  });

  it('most commands get LOADING while the server loads', () => {
    const before = new Fixture();
    for (let i = 0; i < 300; i++) before.call('SET', `key ${i}`, i);
    before.call('SAVE');
    const after = restarted({ 'key-load-delay': '1000' });
    let isDone = false;
    after.persistence.loadAtStart(() => (isDone = true));
    world.advance(150);
    expect(after.call('GET', 'key 1')).toEqual(
      new ErrorReply('LOADING Redis is loading the dataset in memory'),
    );
    expect(after.info('loading')).toBe('1');
    expect(Number(after.info('loading_loaded_bytes'))).toBeGreaterThan(0);
    expect(isDone).toBe(false);
    world.advance(300);
    expect(isDone).toBe(true);
    expect(after.info('loading')).toBe('0');
    expect(after.call('GET', 'key 1')).toBe('1');
    expect(after.info('rdb_last_load_keys_loaded')).toBe('300');
  });

  it('a master drops expired keys when it loads, and a replica keeps them', () => {
    const before = new Fixture();
    before.call('SET', 'short', 'x', 'PX', 100);
    before.call('SET', 'long', 'x');
    before.call('SAVE');
    world.advance(200);
    const master = restarted();
    master.load();
    expect(master.call('DBSIZE')).toBe(1);
    expect(master.info('rdb_last_load_keys_expired')).toBe('1');
    const replica = restarted();
    replica.server.server.role = 'replica';
    replica.server.server.keyspace.expiryMode = 'hide';
    replica.load();
    expect(replica.call('DBSIZE')).toBe(2);
    expect(replica.call('GET', 'short')).toBeNull();
  });

  it('loading stops at damage, reports the place and the reason, and does not change the file', () => {
    const before = new Fixture();
    for (let i = 0; i < 100; i++) before.call('SET', `key ${i}`, 'some text');
    before.call('SAVE');
    const whole = before.disk.text(PATH) ?? '';
    const damaged: [string, RegExp][] = [
      [whole.slice(0, -20), /Unexpected end of the RDB file \(at byte \d+\)/],
      [`${whole.slice(0, -1)}x`, /RDB CRC error/],
      [`GARBAGE01${whole.slice(9)}`, /Wrong signature/],
      [`REDIS0099${whole.slice(9)}`, /Can't handle RDB format version 99/],
      [whole.replace('key 50', 'key 51'), /duplicated key "key 51" in DB 0/],
    ];
    for (const [text, reason] of damaged) {
      before.disk.put(PATH, text);
      const after = restarted();
      const { problem } = after.load();
      const [where, what, end] = problem?.split('\n') ?? [];
      expect(where).toMatch(/^Internal error in RDB reading offset \d+ -> /);
      expect(what).toMatch(/^Fatal error loading the DB/);
      expect(what).toMatch(reason);
      expect(end).toBe('Terminating server after rdb file reading failure.');
      expect(after.disk.text(PATH)).toBe(text);
    }
  });

  it('a snapshot with more databases than the server has is refused', () => {
    const before = new Fixture();
    before.call('SELECT', 9);
    before.call('SET', 'a', 1);
    before.call('SAVE');
    const after = restarted({ databases: '4' });
    expect(after.load().problem).toMatch(/more than 4 databases/);
  });

  it('a file that cannot be read is reported', () => {
    const fixture = new Fixture();
    fixture.call('SAVE');
    fixture.disk.faults.add({ operation: 'open', code: 'EACCES', path: 'dump.rdb' });
    expect(fixture.load().problem).toMatch(/^Fatal error loading the DB.*EACCES/);
  });

  it('function libraries of a loaded snapshot are part of the next one', () => {
    const before = new Fixture();
    before.persistence.snapshots.installFunctions(['#!lua name=lib\n']);
    before.call('SAVE');
    const after = restarted();
    after.load();
    expect(after.persistence.snapshots.functions).toEqual(['#!lua name=lib\n']);
  });
});

describe('DEBUG RELOAD', () => {
  it('DEBUG RELOAD saves and loads, or does only one of these', () => {
    const fixture = new Fixture();
    const reload = (...options: string[]): unknown => fixture.call('DEBUG', 'RELOAD', ...options);
    fixture.call('SET', 'a', 1);
    expect(reload()).toBe('OK');
    expect(fixture.call('GET', 'a')).toBe('1');
    fixture.call('SET', 'b', 2);
    expect(reload('NOSAVE')).toBe('OK');
    expect(fixture.call('EXISTS', 'b')).toBe(0);
    fixture.call('SET', 'b', 2);
    expect(reload('NOSAVE', 'NOFLUSH')).toBeInstanceOf(ErrorReply);
    expect(reload('NOSAVE', 'NOFLUSH', 'MERGE')).toBe('OK');
    expect(fixture.call('GET', 'b')).toBe('2');
    expect(reload('FAST')).toBeInstanceOf(ErrorReply);
  });
});

describe('DUMP and RESTORE', () => {
  /** The payload of `hello` from DUMP of 7.0.15. */
  const hello = Buffer.from('000568656c6c6f0a006372df766534200a', 'hex').latin1Slice();

  it('a value can be copied from one key to another', () => {
    const fixture = new Fixture();
    fixture.call('RPUSH', 'list', 'a', 1, 'c');
    const payload = String(fixture.call('DUMP', 'list'));
    expect(fixture.call('RESTORE', 'copy', 0, payload)).toBe('OK');
    expect(fixture.call('LRANGE', 'copy', 0, -1)).toEqual(['a', '1', 'c']);
    expect(fixture.call('DUMP', 'missing')).toBeNull();
  });

  it('invalid requests get the same errors as in Redis', () => {
    const fixture = new Fixture();
    fixture.call('SET', 'taken', 1);
    const refusals: [(string | number)[], string][] = [
      [['taken', 'x', 'rubbish'], 'BUSYKEY Target key name already exists.'],
      [['k', 'x', hello], 'ERR value is not an integer or out of range'],
      [['k', -1, hello], 'ERR Invalid TTL value, must be >= 0'],
      [['k', 0, 'rubbish'], 'ERR DUMP payload version or checksum are wrong'],
      [['k', 0, `${hello}x`], 'ERR DUMP payload version or checksum are wrong'],
      [['k', 0, Buffer.from('010009008b0a7400389120e7', 'hex').latin1Slice()], 'ERR Bad data format'],
      [['k', 0, hello, 'IDLETIME', -1], 'ERR Invalid IDLETIME value, must be >= 0'],
      [['k', 0, hello, 'FREQ', 256], 'ERR Invalid FREQ value, must be >= 0 and <= 255'],
      [['k', 0, hello, 'FREQ', 1, 'IDLETIME', 1], 'ERR syntax error'],
      [['k', 0, hello, 'FASTER'], 'ERR syntax error'],
    ];
    for (const [args, text] of refusals) {
      expect(fixture.call('RESTORE', ...args)).toEqual(new ErrorReply(text));
    }
    expect(fixture.call('DBSIZE')).toBe(1);
  });

  it('a time to live is kept, and propagated as an absolute time', () => {
    const fixture = new Fixture();
    const { server } = fixture;
    const propagated = server.propagatedBy(() => fixture.call('RESTORE', 'k', 5000, hello, 'REPLACE'));
    expect(propagated).toHaveLength(1);
    expect(propagated[0]).toMatch(new RegExp(`RESTORE k ${server.nowMs + 5000} .* REPLACE ABSTTL$`, 's'));
    expect(fixture.call('PTTL', 'k')).toBe(5000);
    expect(fixture.call('RESTORE', 'm', server.nowMs + 700, hello, 'ABSTTL')).toBe('OK');
    expect(fixture.call('PTTL', 'm')).toBe(700);
  });

  it('RESTORE of an expired key creates nothing and deletes the key that it replaces', () => {
    const fixture = new Fixture();
    fixture.call('SET', 'k', 'old');
    const propagated = fixture.server.propagatedBy(() => {
      expect(fixture.call('RESTORE', 'k', 1, hello, 'REPLACE', 'ABSTTL')).toBe('OK');
    });
    expect(fixture.call('EXISTS', 'k')).toBe(0);
    expect(propagated).toEqual(['DEL k']);
  });

  it('idle times and frequencies are kept', () => {
    const fixture = new Fixture();
    fixture.call('RESTORE', 'k', 0, hello, 'IDLETIME', 1000);
    expect(fixture.call('OBJECT', 'IDLETIME', 'k')).toBe(1000);
    fixture.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lfu');
    fixture.call('RESTORE', 'm', 0, hello, 'FREQ', 100);
    expect(fixture.call('OBJECT', 'FREQ', 'm')).toBe(100);
  });
});

describe('the greatest expire time', () => {
  const GREATEST = '9223372036854775807';

  it('is saved and loaded, whichever command has set it', () => {
    const first = new Fixture();
    first.call('MSET', 'expire', 'v', 'getex', 'v');
    first.call('PEXPIREAT', 'expire', GREATEST);
    first.call('GETEX', 'getex', 'PXAT', GREATEST);
    first.call('SET', 'set', 'v', 'PXAT', GREATEST);
    const payload = first.call('DUMP', 'set') as string;
    first.call('RESTORE', 'absolute', GREATEST, payload, 'ABSTTL');
    first.call('RESTORE', 'relative', GREATEST, payload);
    expect(first.call('SAVE')).toBe('OK');
    const second = restarted();
    expect(second.load()).toEqual({ problem: null });
    for (const key of ['expire', 'getex', 'set', 'absolute', 'relative'])
      expect(Number(second.call('PEXPIRETIME', key))).toBe(2 ** 63 - 1024);
  });

  it('is taken from a master or a log of version 0.1, which rounds it up', () => {
    const fixture = new Fixture();
    const command = ['SET', 'k', 'v', 'PXAT', String(2 ** 63)];
    expect(fixture.call(...command)).toBeInstanceOf(ErrorReply);
    fixture.client.client.isTrusted = true;
    expect(fixture.call(...command)).toBe('OK');
  });
});
