/**
 * Saves and rewrites that are aborted and begun again on a slow disk. The virtual disk fails a test when a file has two
 * writers.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { removeTemporaryFilesAtStart } from '../../../../src/instance/launch/temporary-files.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { LOG_DIRECTORY, LoggedServer } from '../../../support/logged-server.js';

function slowWorld(seed: number): VirtualWorld {
  return new VirtualWorld({ seed, diskLatency: { minMs: 0, maxMs: 3 }, syncLatency: { minMs: 1, maxMs: 8 } });
}

function temporaryFiles({ disk }: LoggedServer): string[] {
  const directories = ['/server', LOG_DIRECTORY].filter((path) => disk.status(path) !== null);
  return directories.flatMap((path) => disk.list(path)).filter((name) => /^temp-|\.tmp-/.test(name));
}

/** Each step is sent at once. */
const STEPS = [
  [['BGSAVE']],
  [['SAVE']],
  [['BGREWRITEAOF']],
  [['DEBUG', 'RELOAD']],
  [['BGSAVE'], ['FLUSHALL'], ['BGSAVE']],
  [['BGREWRITEAOF'], ['SAVE'], ['BGREWRITEAOF']],
  [['CONFIG', 'SET', 'appendonly', 'no'], ['BGREWRITEAOF'], ['CONFIG', 'SET', 'appendonly', 'yes']],
  [
    ['CONFIG', 'SET', 'appendonly', 'no'],
    ['CONFIG', 'SET', 'appendonly', 'yes'],
  ],
];

describe('a server whose saves and rewrites interrupt each other', () => {
  it('restores its dataset from the log and from the snapshot, and leaves no temporary file', async () => {
    const steps = fc.array(fc.tuple(fc.constantFrom(...STEPS), fc.nat(25)), { minLength: 3, maxLength: 12 });
    await fc.assert(
      fc.property(fc.nat(), steps, (seed, drawn) => {
        const world = slowWorld(seed);
        const server = LoggedServer.started(world, { 'rdb-key-save-delay': '1000' });
        server.call('CONFIG', 'SET', 'save', '3600 1');
        for (const [index, [commands, waitMs]] of drawn.entries()) {
          for (const command of [['RPUSH', `list${index % 3}`, String(index)], ...commands]) {
            server.client.send(...command);
          }
          world.advance(waitMs);
        }
        world.advance(500);
        server.settle();
        server.call('RPUSH', 'list0', 'last');
        const digest = server.call('DEBUG', 'DIGEST');
        server.call('BGSAVE');
        server.test.onExit = () => server.process.exit(0);
        server.client.send('SHUTDOWN');
        world.runUntil(() => !server.process.isAlive, 10_000);
        expect(temporaryFiles(server)).toEqual([]);
        for (const appendonly of ['yes', 'no']) {
          world.host('server').powerLoss();
          expect(LoggedServer.started(world, { appendonly }).call('DEBUG', 'DIGEST')).toBe(digest);
        }
      }),
      { numRuns: 40 },
    );
  });

  it('does not take the end of an aborted save for that of the next one', () => {
    const world = new VirtualWorld({ syncLatency: 10 });
    const server = LoggedServer.started(world, { appendonly: 'no' });
    server.call('CONFIG', 'SET', 'save', '');
    server.call('BGSAVE');
    world.runUntil(() => server.disk.text('/server/dump.rdb') !== null, 1000);
    server.call('FLUSHALL');
    server.call('SET', 'key', 'value');
    server.call('CONFIG', 'SET', 'rdb-key-save-delay', 1_000_000);
    server.call('BGSAVE');
    world.advance(100);
    expect(server.info('rdb_bgsave_in_progress')).toBe('1');
  });

  it('executes no write while its shutdown syncs the log', () => {
    const world = new VirtualWorld({ syncLatency: 50 });
    const server = LoggedServer.started(world);
    const writer = server.test.connect();
    server.test.onExit = () => server.process.exit(0);
    server.client.send('SHUTDOWN');
    world.advance(10);
    writer.send('SET', 'late', 'write');
    world.runUntil(() => !server.process.isAlive, 1000);
    expect(writer.replies()).toEqual([]);
  });
});

describe('a log that is switched on in the directory of an earlier log', () => {
  it('sets the earlier files aside, because it has not loaded them', () => {
    const world = new VirtualWorld();
    LoggedServer.started(world).process.kill();
    const server = LoggedServer.started(world, { appendonly: 'no' });
    server.call('CONFIG', 'SET', 'appendonly', 'yes');
    server.settle();
    expect(server.disk.list(LOG_DIRECTORY)).toEqual([
      'appendonly.aof.1.base.rdb',
      'appendonly.aof.1.incr.aof',
      'appendonly.aof.manifest',
      'appendonly.aof.order',
      'appendonly.aof.unloaded-1',
      'appendonly.aof.watermark',
    ]);
  });
});

describe('the temporary files of a killed server', () => {
  function cleanUp(server: LoggedServer): void {
    removeTemporaryFilesAtStart(server.test.server, server.persistence.temporaryPrefixes);
  }

  it.each([
    ['a save', ['BGSAVE'], 1],
    ['the first base of a log', ['CONFIG', 'SET', 'appendonly', 'yes'], 2],
  ])('are removed at the next start: %s', (_, command, count) => {
    const world = new VirtualWorld({ syncLatency: 100 });
    const killed = LoggedServer.started(world, { appendonly: 'no' });
    killed.call(...command);
    killed.process.kill();
    expect(temporaryFiles(killed)).toHaveLength(count);
    cleanUp(new LoggedServer(world, { appendonly: 'no' }));
    expect(temporaryFiles(killed)).toEqual([]);
  });

  it('are removed beside a state file, unlike those of a running process and files with other names', () => {
    const world = new VirtualWorld();
    const neighbor = world.createProcess('neighbor', { host: 'server' });
    const server = new LoggedServer(world, { appendonly: 'no' });
    const kept = [
      `nodes.conf.tmp-${neighbor.pid}-0123456789ab`,
      'temp-dump.rdb-of-monday',
      'temp-other.rdb-99999-0123456789ab',
    ];
    const left = [
      `nodes.conf.tmp-${server.process.pid}-0123456789ab`,
      'durable-group.json.tmp-99999-0123456789ab',
    ];
    for (const name of [...kept, ...left]) server.disk.put(`/server/${name}`, '');
    cleanUp(server);
    expect(temporaryFiles(server)).toEqual(kept);
  });
});
