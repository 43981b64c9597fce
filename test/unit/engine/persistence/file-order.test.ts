/** After a change of `appendonly` a start loads the newer of the snapshot and the AOF, or names both. */
import { beforeEach, describe, expect, it } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../support/logged-server.js';

type Setting = 'yes' | 'no';

const SNAPSHOT = '/server/dump.rdb';
const SETTINGS: Setting[] = ['yes', 'no'];
let world: VirtualWorld;
let server: LoggedServer;

/** Returns the reason why the server does not start, or null. */
function tryRestart(appendonly: Setting, directives: Record<string, string> = {}): string | null {
  server.process.kill();
  server = new LoggedServer(world, { appendonly, appendfsync: 'always', save: '3600 1', ...directives });
  return server.load();
}

/** Returns the loaded value of the key. */
function restart(appendonly: Setting, directives: Record<string, string> = {}): unknown {
  expect(tryRestart(appendonly, directives)).toBeNull();
  server.settle();
  return server.call('GET', 'key');
}

function switchAof(value: Setting): void {
  server.call('CONFIG', 'SET', 'appendonly', value);
  server.settle();
}

const write = (value: string): unknown => server.call('SET', 'key', value);

function save(value: string): void {
  write(value);
  expect(server.call('SAVE')).toBe('OK');
}

function shutDown(): void {
  server.client.send('SHUTDOWN');
  world.advance(1000);
}

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  server = LoggedServer.started(world, { appendonly: 'no', appendfsync: 'always', save: '3600 1' });
});

it('a server without persistence loads a switched-on AOF once, so that deleted keys do not return at each start', () => {
  restart('no', { save: '' });
  switchAof('yes');
  write('logged');
  expect([restart('no', { save: '' }), restart('no', { save: '' })]).toEqual(['logged', null]);
  expect(restart('yes')).toBe('logged');
});

describe.each(SETTINGS)('a start with appendonly %s', (appendonly) => {
  it.each([true, false])('loads an AOF that was switched on, each time (snapshot: %s)', (hasSnapshot) => {
    if (hasSnapshot) save('before');
    switchAof('yes');
    if (hasSnapshot) save('between');
    write('logged');
    expect([restart(appendonly), restart(appendonly)]).toEqual(['logged', 'logged']);
    expect(server.info('aof_enabled')).toBe(appendonly === 'yes' ? '1' : '0');
  });

  it.each([true, false])('loads a switched-off AOF until the next save (snapshot: %s)', (hasSnapshot) => {
    restart('yes');
    if (hasSnapshot) save('before');
    write('logged');
    switchAof('no');
    expect(restart(appendonly)).toBe('logged');
  });

  it('loads a snapshot from after the AOF was switched off, and goes on from it', () => {
    restart('yes');
    write('logged');
    switchAof('no');
    save('saved');
    expect(restart(appendonly)).toBe('saved');
    save('later');
    expect(restart(appendonly)).toBe('later');
  });

  it('loads the AOF if a save began before that was switched off, and ended afterwards', () => {
    restart('yes');
    write('saved');
    server.call('CONFIG', 'SET', 'rdb-key-save-delay', 500_000);
    server.call('BGSAVE');
    write('logged');
    server.call('CONFIG', 'SET', 'appendonly', 'no');
    expect(server.info('rdb_bgsave_in_progress')).toBe('1');
    world.advance(2000);
    expect(server.disk.text(SNAPSHOT)).toContain('saved');
    expect(restart(appendonly)).toBe('logged');
  });

  it('has the last write after an orderly stop', () => {
    switchAof('yes');
    write('last');
    shutDown();
    expect(restart(appendonly)).toBe('last');
    expect(server.logged.join()).not.toMatch(/although|not loaded/);
  });

  it('never loads the earlier AOF, wherever a kill interrupts the next first rewrite', () => {
    const loaded = new Set<unknown>();
    for (let ms = 0; ms < 100; ms += 5) {
      server.disk.syncLatency = 0;
      switchAof('yes');
      write('earlier');
      switchAof('no');
      save('saved');
      write('rewritten');
      server.disk.syncLatency = 10;
      const { manifest } = server;
      server.call('CONFIG', 'SET', 'appendonly', 'yes');
      world.advance(ms);
      const expected = server.manifest === manifest ? 'saved' : 'rewritten';
      expect(restart(appendonly)).toBe(expected);
      loaded.add(expected);
    }
    expect(loaded.size).toBe(2);
  });

  it.each([0, 5, 15, 25, 35])('loads the AOF after a kill %i ms into a background save', (ms) => {
    switchAof('yes');
    write('saved');
    server.disk.syncLatency = 10;
    server.client.send('BGSAVE');
    server.client.send('SET', 'key', 'logged');
    world.runUntil(() => server.file('1.incr.aof').includes('logged'), 1000);
    world.advance(ms);
    expect(restart(appendonly)).toBe('logged');
  });

  it('finds the evidence after a power failure', () => {
    save('before');
    switchAof('yes');
    write('logged');
    if (appendonly === 'yes') {
      switchAof('no');
      save('saved');
    }
    world.advance(100);
    world.host('server').powerLoss();
    world.host('server').powerOn();
    expect(restart(appendonly)).toBe(appendonly === 'yes' ? 'saved' : 'logged');
  });

  it('loads the later of BGREWRITEAOF and SAVE while the AOF is off', () => {
    save('before');
    write('rewritten');
    server.rewrite();
    expect(restart(appendonly)).toBe('rewritten');
    switchAof('no');
    server.rewrite();
    save('saved');
    expect(restart(appendonly)).toBe('saved');
  });
});

it.each(SETTINGS)(
  'an earlier snapshot that an operator restores is loaded, with the AOF switched to %s',
  (value) => {
    switchAof('yes');
    save('backup');
    const backup = server.process.disk.readFileSync(SNAPSHOT);
    switchAof(value);
    save('mistake');
    server.process.disk.replaceFileSync(SNAPSHOT, backup, 0o600);
    expect(restart('no')).toBe('backup');
  },
);

it('a server whose persistence was switched off starts empty', () => {
  switchAof('yes');
  write('logged');
  switchAof('no');
  expect(restart('no', { save: '' })).toBeNull();
});

it('a start with appendonly no by mistake does not make its empty snapshot the newer file', () => {
  restart('yes');
  write('logged');
  expect(restart('no')).toBeNull();
  shutDown();
  expect(restart('yes')).toBe('logged');
});

describe('a master exits if both files have writes of their own', () => {
  const BOTH = /\/server\/dump\.rdb and the AOF in \/server\/appendonlydir may each have writes.*move/;

  it('because it has run without loading the AOF', () => {
    restart('yes');
    write('logged');
    restart('no');
    save('saved');
    expect([tryRestart('yes'), tryRestart('yes')]).toEqual(Array(2).fill(expect.stringMatching(BOTH)));
    server.process.disk.renameSync(SNAPSHOT, '/server/away');
    expect(restart('yes')).toBe('logged');
  });

  it('because another program has continued the switched-off AOF', () => {
    switchAof('yes');
    switchAof('no');
    world.advance(100);
    save('saved');
    const command = Buffer.from('*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n');
    server.process.disk.appendFileSync(`${LOG_DIRECTORY}/appendonly.aof.1.incr.aof`, command);
    expect(tryRestart('yes')).toMatch(BOTH);
    server.process.disk.removeTreeSync(LOG_DIRECTORY);
    expect(restart('yes')).toBe('saved');
  });

  it('as the marker of 0.7.0 shows', () => {
    restart('yes');
    save('saved');
    server.process.disk.writeFileSync(`${LOG_DIRECTORY}.unused`, Buffer.from('marker'));
    expect([tryRestart('yes'), tryRestart('yes')]).toEqual(Array(2).fill(expect.stringMatching(BOTH)));
  });
});

it('without the guards appendonly decides, and leaves no outdated evidence', () => {
  switchAof('yes');
  write('logged');
  switchAof('no');
  save('saved');
  expect(restart('yes', { 'data-loss-guards': 'no' })).toBe('logged');
  write('later');
  expect(restart('yes')).toBe('later');
});
