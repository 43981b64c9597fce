/** vedette-check-aof on the files of a server with `appendfsync always`. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Disk } from '../../../../src/base/platform/platform.js';
import { VirtualWorld, type FileSystem } from '../../../../src/base/platform/virtual/index.js';
import { CheckFailed, AofCheck, type CheckOptions } from '../../../../src/operations/check/check-aof.js';
import { LOG_DIRECTORY, LoggedServer, MANIFEST } from '../../../support/logged-server.js';

const INCREMENT = `${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`;
const LOCK = '/server/appendonlydir-appendonly.aof.lock';
const JOURNAL = ['appendonly.aof.journal-a', 'appendonly.aof.journal-b'];

let world: VirtualWorld;
let disk: FileSystem;
let server: LoggedServer;
let whole: string;
let output: string;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  server = start();
  disk = server.disk;
  disk.put(LOCK, '');
  for (const key of ['a', 'b', 'c']) server.call('SET', key, 'first');
  world.advance(5000);
  server.call('SET', 'd', 'first');
  world.advance(1500);
  server.call('SET', 'last', 'journaled');
  whole = server.file('1.incr.aof');
  expect(disk.durableText(INCREMENT)).not.toContain('journaled');
});

function start(): LoggedServer {
  return LoggedServer.started(world, { appendfsync: 'always', 'aof-timestamp-enabled': 'yes' });
}

function losePower(): void {
  world.host('server').powerLoss();
  world.host('server').powerOn();
}

function journalFiles(): string[] {
  return disk.list(LOG_DIRECTORY).filter((name) => name.includes('journal'));
}

/** Resolves to whether the files are valid. The virtual disk has no locks, so the test decides their outcome. */
async function check(options: Partial<CheckOptions> = {}, path = MANIFEST): Promise<boolean> {
  const platform = world.createProcess('check', { host: 'server' });
  const lockSync: Disk['lockSync'] = () => (server.process.isAlive ? 'taken' : { release: () => undefined });
  Object.assign(platform.disk, { lockSync });
  output = '';
  const terminal = { print: (text: string) => void (output += text), confirm: () => Promise.resolve(true) };
  let isOver = false;
  const checked = new AofCheck(platform, { fix: false, toTimestamp: null, ...options }, terminal)
    .check(path)
    .then(
      () => true,
      (error: unknown) => (error instanceof CheckFailed ? false : Promise.reject(error as Error)),
    )
    .finally(() => (isOver = true));
  while (!isOver) await Promise.resolve(world.advance(0.1));
  platform.kill();
  return checked;
}

describe('after a power failure', () => {
  beforeEach(losePower);

  it.each([MANIFEST, INCREMENT])(
    'a check of %s completes the AOF durably, and removes the journal',
    async (path) => {
      expect(await check({}, path)).toBe(true);
      expect(output).toContain(`Completed ${INCREMENT} up to byte ${whole.length}`);
      expect([disk.durableText(INCREMENT), journalFiles()]).toEqual([whole, []]);
      expect(disk.durableText(MANIFEST)).not.toContain('journal');
    },
  );

  it('the journal stays if no lock shows that the server has ended', async () => {
    disk.unlink(LOCK);
    expect(await check()).toBe(true);
    expect([disk.durableText(INCREMENT), journalFiles()]).toEqual([whole, JOURNAL]);
    expect(output).toContain('Redis refuses it');
    expect(await check({ fix: true })).toBe(true);
    expect(journalFiles()).toEqual([]);
    expect(disk.durableText(MANIFEST)).not.toContain('journal');
  });

  it('only --fix continues without a journal that is missing', async () => {
    for (const name of JOURNAL) disk.unlink(`${LOG_DIRECTORY}/${name}`);
    expect(await check()).toBe(false);
    expect(output).toContain('The AOF journal is missing');
    expect(await check({ fix: true })).toBe(true);
    expect(disk.durableText(MANIFEST)).toMatch(/type i\n# The journal was discarded\n$/);
    expect(await check()).toBe(true);
    expect(start().call('MGET', 'd', 'last')).toEqual(['first', null]);
    expect(disk.text(MANIFEST)).not.toContain('journal');
  });

  it('a journal that does not match is not applied, and serves when the right file is back', async () => {
    const right = disk.text(INCREMENT)!;
    const other = right.replace('first', 'other');
    disk.put(INCREMENT, other);
    expect(await check()).toBe(false);
    expect(output).toContain(`does not match ${INCREMENT}`);
    expect(disk.text(INCREMENT)).toBe(other);
    disk.put(INCREMENT, right);
    expect(start().call('GET', 'last')).toBe('journaled');
  });

  it('the journal outlasts a check and a start without its increment', async () => {
    disk.rename(INCREMENT, '/server/elsewhere');
    expect(await check()).toBe(false);
    const refused = new LoggedServer(world);
    expect(refused.load()).toMatch(/No such file/);
    refused.process.kill();
    disk.rename('/server/elsewhere', INCREMENT);
    expect(start().call('GET', 'last')).toBe('journaled');
  });

  it('the check fails if it cannot complete the AOF', async () => {
    disk.faults.add({ operation: 'write', code: 'ENOSPC' });
    expect(await check()).toBe(false);
    expect(output).toContain('Cannot complete the AOF from its journal: No space left on device');
    expect(journalFiles()).toEqual(JOURNAL);
  });
});

describe('after a kill', () => {
  beforeEach(() => server.process.kill());

  it('a read-only copy is checked as it is', async () => {
    disk.unlink(LOCK);
    disk.setMode(INCREMENT, 0o444);
    disk.faults.add({ operation: 'unlink', code: 'EROFS' });
    expect(await check()).toBe(true);
  });

  it('--accept-edits does not bring back the commands that an operator has removed from the end', async () => {
    disk.put(INCREMENT, whole.slice(0, whole.lastIndexOf('#TS:')));
    expect(await check({ acceptsEdits: true })).toBe(true);
    expect(journalFiles()).toEqual(JOURNAL.map((name) => `${name}.unused`));
    expect(start().call('MGET', 'd', 'last')).toEqual(['first', null]);
  });

  it.each([
    ['with a lock', () => undefined],
    ['without a lock', () => disk.unlink(LOCK)],
    ['after a failed fsync', () => disk.put(`${LOG_DIRECTORY}/appendonly.aof.1.failed-sync-0`, '')],
  ])('the next start does not undo --truncate-to-timestamp (%s)', async (_title, prepare) => {
    prepare();
    const lastSeconds = Number(/#TS:(\d+)(?![^]*#TS:)/.exec(whole)![1]);
    expect(await check({ toTimestamp: lastSeconds - 1 })).toBe(true);
    expect(start().call('MGET', 'd', 'last')).toEqual(['first', null]);
  });
});

it.each([
  ['its lock', () => undefined],
  ['no lock in sight', () => disk.unlink(LOCK)],
])('a running server with %s keeps its journal', async (_title, prepare) => {
  prepare();
  expect(await check()).toBe(true);
  expect(server.call('SET', 'after', 'the check')).toBe('OK');
  losePower();
  expect(start().call('MGET', 'last', 'after')).toEqual(['journaled', 'the check']);
});
