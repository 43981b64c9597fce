/** What the store writes, keeps and deletes. The time is virtual. */
import { beforeEach, describe, expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import type { SaveReason } from '../../../../../src/engine/persistence/rescued-files/kinds.js';
import { LoggedServer } from '../../../../support/logged-server.js';
import { encodeRequest } from '../../../../support/resp.js';
import { SentinelWorld } from '../../../../support/sentinel-world.js';

type Done = (problem: string | null) => void;

const DATA_BYTES = 100_000;

let world: VirtualWorld;
let server: LoggedServer;

function start(directives: Record<string, string> = {}): void {
  server = LoggedServer.started(world, {
    appendonly: 'no',
    save: '3600 1',
    rdbcompression: 'no',
    ...directives,
  });
}

function restart(directives: Record<string, string> = {}): void {
  server.process.kill();
  start(directives);
}

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  start();
  server.call('SET', 'key', 'x'.repeat(DATA_BYTES));
  server.call('SAVE');
});

function outcomeOf(save: (done: Done) => void): string | null | undefined {
  let outcome: string | null | undefined;
  save((problem) => (outcome = problem));
  expect(outcome).toBeUndefined();
  world.runUntil(() => outcome !== undefined, 5000);
  return outcome;
}

function saveSnapshot(reason: SaveReason) {
  return outcomeOf((done) => server.persistence.rescuedFiles.saveSnapshot(reason, done));
}

function saveTail(reason: 'lost' | 'diverged', command: string) {
  const bytes = encodeRequest(command.split(' '));
  const source = {
    sizeBytes: bytes.length,
    lastDatabase: 0,
    open: () => ({ read: () => bytes, close: () => undefined }),
  };
  return outcomeOf((done) => server.persistence.rescuedFiles.saveTail(reason, source, 7, done));
}

function rewind(content: string): void {
  const bytes = Buffer.from(content);
  const copyTo = (write: (bytes: Buffer) => boolean, done: Done): void => void (write(bytes), done(null));
  const tail = { sizeBytes: bytes.length, copyTo };
  expect(
    outcomeOf((done) => server.persistence.rescuedFiles.saveRewoundWrites('lost', tail, 3, 7, '', done)),
  ).toBeNull();
}

/** The files beside the snapshot, without the identities of datasets. */
function files(): string[] {
  return server.disk
    .list('/server')
    .filter((name) => name !== 'dump.rdb' && name !== 'appendonlydir')
    .map((name) => name.replace(/-[\w-]+?\.rdb$/, (rest) => rest.split('-', 3).join('-')));
}

function put(name: string, sizeBytes = 0): void {
  server.disk.put(`/server/${name}`, 'x'.repeat(sizeBytes));
}

describe('names and limits', () => {
  test('lost datasets are never displaced, and routine ones are, with a log line', () => {
    for (let round = 0; round < 5; round++) {
      for (const reason of ['lost', 'diverged', 'unknown'] as const) {
        server.call('INCR', 'counter');
        expect(saveSnapshot(reason)).toBeNull();
      }
    }
    expect(files()).toEqual([
      ...[1, 2, 3, 4, 5].map((number) => `lost-data-${number}`),
      'replaced-data-5',
      'rewound-data-4',
      'rewound-data-5',
    ]);
    expect(server.logged.filter((line) => line.startsWith('Deleting /server/re'))).toHaveLength(7);
  });

  test('a dataset without a stream position is saved once, also across restarts', () => {
    for (let round = 0; round < 3; round++) {
      expect(saveSnapshot('lost')).toBeNull();
      restart();
    }
    expect(files()).toEqual(['lost-data-1']);
  });

  test('a dataset with a stream position needs no room again, and its routine file does not stand for a lost one', () => {
    server.persistence.snapshots.streamPosition = () => ({
      replid: 'a'.repeat(40),
      offset: 9,
      streamDatabase: 0,
    });
    expect([saveSnapshot('diverged'), saveSnapshot('lost')]).toEqual([null, null]);
    server.disk.faults.add({ operation: 'open', code: 'ENOSPC' });
    expect([saveSnapshot('lost'), saveSnapshot('unknown')]).toEqual([null, null]);
    expect(files()).toEqual(['lost-data-1', 'rewound-data-1']);
  });

  test('a tail is saved once, and other writes after the same offset get another file', () => {
    for (const command of ['INCR a', 'INCR a', 'INCR b']) expect(saveTail('lost', command)).toBeNull();
    expect(files()).toEqual(['lost-writes-1-7.aof', 'lost-writes-2-7.aof']);
    expect(server.disk.durableText('/server/lost-writes-2-7.aof')).toMatch(/INCR\r\n\$1\r\nb\r\n$/);
  });

  test("a rewind keeps the file of an interrupted one, and does not take another server's file for its own", () => {
    for (const content of ['first second', 'first', 'other', 'other']) rewind(content);
    expect(files().map((name) => [name, server.disk.durableText(`/server/${name}`)])).toEqual([
      ['lost-writes-3-7-2.aof', 'other'],
      ['lost-writes-3-7.aof', 'first second'],
    ]);
  });

  test('INFO shows the files of every kind, until they are deleted', () => {
    const expected = [
      ['lost-data-2-0123abcd-77.rdb', 'lost,format=rdb'],
      ['lost-writes-4-77.aof', 'lost,format=commands'],
      ['appendonlydir/appendonly.aof.1.incr.aof.truncated-12+', 'truncated,format=log'],
      ['appendonlydir/appendonly.aof.journal-a.unused', 'unused-journal,format=log'],
      ['appendonlydir/appendonly.aof.unloaded-1/base', 'unloaded,format=log'],
      ['dump.rdb.unloaded-1', 'unloaded,format=rdb'],
      ['rewound-writes-1-77.aof', 'diverged,format=commands'],
      ['rewound-data-1-0123abcd.rdb', 'diverged,format=rdb'],
      ['replaced-data-1-0123abcd-77.rdb', 'unknown,format=rdb'],
    ];
    for (const name of [...expected.map(([each]) => each), 'appendonlydir.unused', 'lost-data.rdb'])
      put(name, 3);
    restart();
    expect(server.info('rescued_files')).toBe('9');
    expect(expected.map((_, index) => server.info(`rescued_file${index}`))).toEqual(
      expected.map(([name, kind]) => `reason=${kind},bytes=3,path=/server/${name.replace('/base', '')}`),
    );
    server.disk.removeTree('/server/appendonlydir');
    world.advance(2500);
    expect(server.info('rescued_files')).toBe('6');
  });
});

describe('disk space', () => {
  test.each([
    ['lost', 'an equal', 2],
    ['lost', 'no', 2],
    ['diverged', 'an equal', 2],
    ['unknown', 'no', 3],
  ] as const)('%s data beside %s snapshot file need room for %d snapshots', (reason, former, count) => {
    if (former === 'no') server.disk.unlink('/server/dump.rdb');
    server.disk.freeBytes = (count - 0.05) * DATA_BYTES;
    expect(saveSnapshot(reason)).toMatch(/in \/server\/: the disk has \d+ kB free, and .* need \d+ kB$/);
    expect(files()).toEqual([]);
    server.disk.freeBytes = (count + 0.05) * DATA_BYTES;
    expect(saveSnapshot(reason)).toBeNull();
    expect(files()).toHaveLength(1);
  });

  test('a dataset that compresses well is not refused for its size in memory', () => {
    server.call('CONFIG', 'SET', 'rdbcompression', 'yes');
    server.call('DEL', 'key');
    for (let key = 0; key < 20; key++) server.call('SET', key, 'x'.repeat(DATA_BYTES / 20));
    server.disk.freeBytes = DATA_BYTES / 10;
    expect(saveSnapshot('lost')).toBeNull();
  });

  test('a server that waits for room serializes its dataset once', () => {
    let walks = 0;
    server.persistence.snapshots.beginListeners.push(() => walks++);
    server.disk.freeBytes = DATA_BYTES;
    for (let retry = 0; retry < 3; retry++) expect(saveSnapshot('lost')).toContain('free');
    expect([saveTail('diverged', `SET a ${'x'.repeat(1000)}`), walks]).toEqual([
      expect.stringContaining('free'),
      1,
    ]);
  });

  test('routine files make room for lost data, but only as many as needed, and only if that suffices', () => {
    for (const name of ['lost-data-1-a.rdb', 'rewound-data-1-a.rdb', 'rewound-data-2-b.rdb'])
      put(name, DATA_BYTES / 4);
    server.disk.freeBytes = 1.4 * DATA_BYTES;
    expect([saveSnapshot('lost'), files().length]).toEqual([expect.stringContaining('free'), 3]);
    server.disk.freeBytes = 1.9 * DATA_BYTES;
    expect(saveSnapshot('lost')).toBeNull();
    expect(files()).toEqual(['lost-data-1', 'lost-data-2', 'rewound-data-2']);
  });

  test('a routine file is deleted when the next snapshot would not fit', () => {
    put('lost-data-1-a.rdb');
    expect(saveSnapshot('diverged')).toBeNull();
    server.disk.freeBytes = 1.1 * DATA_BYTES;
    world.advance(5000);
    expect(files()).toHaveLength(2);
    server.disk.freeBytes = 0.9 * DATA_BYTES;
    world.advance(5000);
    expect(files()).toEqual(['lost-data-1']);
  });

  test.each([
    ['SAVE', 'temp-dump'],
    ['BGSAVE', 'temp-dump'],
    ['BGREWRITEAOF', 'temp-rewriteaof'],
  ])('%s on a full disk deletes the routine files, and writes are not refused', (command, path) => {
    put('lost-data-1-a.rdb');
    put('replaced-data-1-a.rdb');
    server.disk.faults.add({ operation: 'write', code: 'ENOSPC', path, times: 1 });
    expect(typeof server.call(command)).toBe('string');
    world.advance(50);
    expect([server.call('SET', 'a', 1), files()]).toEqual(['OK', ['lost-data-1']]);
  });

  test("a master's snapshot that finds the disk full deletes the routine files", () => {
    const group = new SentinelWorld();
    for (const name of ['server-1', 'server-2']) group.startServer(name, null, ['save 3600 1']);
    group.advance(10);
    const { disk } = group.virtualWorld.host('server-2');
    disk.put('/server-2/rewound-data-1-a.rdb', '');
    disk.faults.add({ operation: 'write', code: 'ENOSPC', path: 'temp-dump', times: 1 });
    group.call('server-2', 'REPLICAOF', group.address('server-1'), '6379');
    group.until(() => group.service('server-2').replication.asReplica?.link.isUp === true, 30_000);
    expect(disk.status('/server-2/rewound-data-1-a.rdb')).toBeNull();
  });

  test('another error of the disk deletes nothing', () => {
    put('replaced-data-1-a.rdb');
    server.disk.faults.add({ operation: 'write', code: 'EIO', times: 1 });
    expect([server.call('SAVE') === 'OK', files()]).toEqual([false, ['replaced-data-1']]);
  });

  test.each(['open', 'write', 'sync', 'rename'] as const)('a failed %s leaves no file', (operation) => {
    server.disk.faults.add({ operation, code: 'ENOSPC', path: 'temp-' });
    const problem = 'The data cannot be saved in /server/: No space left on device';
    expect([saveSnapshot('lost'), saveTail('lost', 'INCR a'), files()]).toEqual([problem, problem, []]);
  });
});
