/** The small pure parts of taking and following. */
import { describe, expect, it } from 'vitest';
import { CheckpointLog } from '../../../../src/operations/backup/following/checkpoint-log.js';
import { shardStates } from '../../../../src/operations/backup/following/checkpoint-shard-states.js';
import type { NodeState } from '../../../../src/operations/backup/taking/server-state.js';
import { withoutSessions } from '../../../../src/operations/backup/taking/strip-proxy-sessions.js';
import { parseClusterNodes } from '../../../../src/client/cluster-nodes.js';
import type { BackupReport } from '../../../../src/member/model/status-report.js';
import { SnapshotFrame } from '../../../../src/engine/persistence/snapshot/snapshot-frame.js';
import { addressingsOf, isExcepted } from '../../../../src/base/platform/node/storage/s3-settings.js';
import { partBytes } from '../../../../src/base/platform/node/storage/s3.js';
import { backupAssignment } from '../../../../src/member/decisions/backup-assignment.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';

describe('a checkpoint of a cluster', () => {
  /** Each node knows its own line only. Later nodes have greater epochs. */
  const look = (offset: number, ...slots: string[]): NodeState[] =>
    slots.map((words, at) => {
      const [id, address] = ['abc'[at], { host: 'host', port: at + 1 }];
      const nodes = parseClusterNodes(
        `${id} host:${address.port} myself,master - 0 0 ${at} connected ${words}`,
      );
      const server = { address, replid: id, offset, isMaster: true, parent: null, backlogFrom: 0 };
      return { ...server, replicas: [], info: new Map(), myself: nodes[0], nodes };
    });

  it('needs one look while no slot moves, and gives a slot with two claims to the greater epoch', () => {
    expect(shardStates(look(1, '0-9', '9-16383', ''), null)).toMatchObject([
      { slots: [[0, 8]], arriving: null },
      { slots: [[9, 16383]], arriving: null },
    ]);
  });

  it.each([
    ['still imports it', ['0-16383 [9->-b]', '[9-<-a]']],
    ['has got it', ['0-8 10-16383', '9']],
  ])('reads the target of an open slot at a second look, when it %s', (_state, later) => {
    const first = look(1, '0-16383 [9->-b]', '[9-<-a]');
    expect(shardStates(first, null)).toBeNull();
    expect(shardStates(first, look(2, ...later))).toMatchObject([
      { offset: 1, slots: [[0, 16383]] },
      { offset: 1, slots: [], arriving: { offset: 2, slots: [[9, 9]] } },
    ]);
  });

  it('is left out if the keys may have moved on to a third node', () => {
    const first = look(1, '0-16383 [9->-b]', '[9-<-a]', '');
    expect(shardStates(first, look(2, '0-8 10-16383', '9 [9->-c]', '[9-<-b]'))).toBeNull();
  });
});

describe('the log of checkpoints', () => {
  const shard = (replid: string, offset: number) => ({
    replid,
    offset,
    master: replid,
    slots: null,
    arriving: null,
  });
  const stream = (offset: number, hasBase = true) => ({ firstOffset: 0, scanner: { offset }, hasBase });
  const taken = (log: CheckpointLog): string[] => log.take().map(({ period, atMs }) => `${period} ${atMs}`);

  it('holds a checkpoint until its bytes and a snapshot are there, and drops it when its history ends', () => {
    const [log, first] = [new CheckpointLog('w'), stream(5, false)];
    log.observe(100, [shard('a', 5)]);
    log.observe(200, [shard('a', 9)]);
    log.settle(new Map([['a', first]]));
    expect(taken(log)).toEqual([]);
    first.hasBase = true;
    log.settle(new Map([['a', first]]));
    log.observe(300, [shard('b', 5)]);
    log.settle(new Map([['b', stream(5)]]));
    expect(taken(log)).toEqual(['w-1 100', 'w-2 300']);
  });

  it('leaves out the state of a replica that is behind what its master has told', () => {
    const log = new CheckpointLog('w');
    for (const [atMs, offset] of [
      [0, 9],
      [250, 5],
      [500, 9],
    ])
      log.observe(atMs, [shard('a', offset)]);
    log.settle(new Map([['a', stream(9)]]));
    expect(taken(log)).toEqual(['w-1 0', 'w-1 500']);
  });

  it('has a gap after a long silence, and none for a new shard', () => {
    const log = new CheckpointLog('w');
    for (const atMs of [0, 9000]) log.observe(atMs, [shard('a', 0)]);
    log.observe(9250, [shard('a', 0), shard('b', 0)]);
    log.settle(new Map(['a', 'b'].map((replid) => [replid, stream(0)])));
    expect(taken(log)).toEqual(['w-1 0', 'w-2 9000', 'w-2 9250', 'w-3 9250']);
  });
});

describe('a stored snapshot', () => {
  function snapshotWith(...aux: [string, string][]): Buffer {
    const frame = new SnapshotFrame({ version: 10, aux, functions: ['source'], checksum: true });
    return Buffer.concat([frame.header(), frame.trailer()]);
  }

  it.each([1, 5, 1000])('has no sessions and a right checksum, from chunks of %i bytes', async (size) => {
    const plain = snapshotWith(['ctime', '12'], ['last', 'field']);
    for (const bytes of [plain, snapshotWith(['ctime', '12'], ['sessions', 'replies'], ['last', 'field'])]) {
      async function* chunks(): AsyncIterable<Buffer> {
        for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
      }
      const stored: Buffer[] = [];
      for await (const chunk of withoutSessions(chunks())) stored.push(chunk);
      expect(Buffer.concat(stored)).toEqual(plain);
    }
  });
});

describe('S3', () => {
  it.each([0, 2 ** 40])(
    'has equal parts of at least 5 MiB for four times the expected %i bytes',
    (expectedBytes) => {
      const sizes = Array.from({ length: 10_000 }, (_, index) => partBytes(index, expectedBytes));
      expect([sizes[0] >= 5 * 2 ** 20, sizes[9999] <= 5 * 2 ** 30]).toEqual([true, true]);
      expect(sizes[0] * (sizes.lastIndexOf(sizes[0]) + 1)).toBeGreaterThanOrEqual(4 * expectedBytes);
      expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(2 ** 39);
    },
  );

  it('tries the bucket in the path first, and then in the name of the host', () => {
    const ways = (endpoint: string) =>
      addressingsOf(endpoint, 'shop').map((way) => `${way.endpoint} ${way.forcePathStyle}`);
    expect(ways('http://127.0.0.1:9000')).toEqual(['http://127.0.0.1:9000 true']);
    expect(ways('https://shop.s3.example')).toEqual([
      'https://shop.s3.example true',
      'https://s3.example false',
    ]);
    expect(() => ways('127.0.0.1:9000')).toThrow('AWS_ENDPOINT_URL must be');
  });

  it('goes around the proxy for the hosts of NO_PROXY', () => {
    const lists = ['*', 'other, example', '.example', 's3.example:443', 's3.example:80', 'ample', ''];
    expect(lists.map((list) => isExcepted(list, 's3.example', 443))).toEqual([
      true,
      true,
      true,
      true,
      false,
      false,
      false,
    ]);
  });
});

describe('the duty to back up', () => {
  const group = {
    id: 'a',
    founder: parseMemberName('a'),
    size: { acknowledgements: 1, quorum: 2 },
    layout: null,
  };
  const member = (name: string, change: Partial<BackupReport> = {}) => ({
    name: parseMemberName(name),
    phase: 'running' as const,
    group,
    backup: { place: 'place', runsSinceMs: null, isStandby: false, newestMs: null, problem: null, ...change },
  });

  it('goes to the first member that answers, and stays with one that works', () => {
    expect(backupAssignment(member('b'), [member('c')])).toEqual({ kind: 'start', afterMs: 0 });
    expect(backupAssignment(member('b'), [member('a')])).toEqual({ kind: 'start', afterMs: 3000 });
    expect(backupAssignment(member('a'), [member('c', { runsSinceMs: 1 })])).toEqual({ kind: 'none' });
  });

  it('goes to a second member while the first one fails, and ends for the younger of two that work', () => {
    const [older, younger] = [member('c', { runsSinceMs: 1 }), member('a', { runsSinceMs: 2 })];
    expect(backupAssignment(member('a'), [member('c', { runsSinceMs: 1, problem: 'down' })]).kind).toBe(
      'relieve',
    );
    expect([backupAssignment(older, [younger]).kind, backupAssignment(younger, [older]).kind]).toEqual([
      'go-on',
      'none',
    ]);
  });

  it('is done for each place while the members have different ones', () => {
    expect(backupAssignment(member('b'), [member('a', { place: 'old', runsSinceMs: 1 })]).kind).toBe('start');
  });
});
