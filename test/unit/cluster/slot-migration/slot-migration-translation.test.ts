/** What masters of Redis 8 and Valkey 9 send about slot moves, as captured from them. */
import { describe, expect, it } from 'vitest';
import { ReplyError } from '../../../../src/client/reply.js';
import {
  setSlotRecords,
  snapshotRecords,
  syncSlotsRecords,
} from '../../../../src/cluster/slot-migration/slot-migration-translation.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

describe('the records for the moves of stock masters', () => {
  it.each([
    ['ESTABLISH SOURCE a NAME n SLOTSRANGE 1 2 7 7', ['begin n a 1-2 7-7']],
    ['FINISH STATE SUCCESS NAME n MESSAGE', ['taken n']],
    ['FINISH STATE FAILED NAME n MESSAGE lost', ['dropped n']],
    ['ACK', []],
    ['CONF SLOT-INFO 1:2:0', []],
    ['CONF ASM-TASK n:a:b:import:connecting:1-2', ['begin n a 1-2']],
    ['CONF ASM-TASK n:a:b:import:completed:1-2', ['taken n']],
    ['CONF ASM-TASK n:a:b:import:failed:1-2', ['dropped n']],
    ['CONF ASM-TASK n:a:b:migrate:wait-rdbchannel:1-2', []],
    ['CONF', []],
  ])('SYNCSLOTS %s', (line, records) => {
    expect(syncSlotsRecords(line.split(' '))).toEqual(records);
  });

  it('opens and closes a slot with SETSLOT', () => {
    expect(setSlotRecords('m', 5, 'IMPORTING', 'a')).toEqual(['author m', 'importing a 5-5']);
    expect(setSlotRecords('m', 5, 'NODE', 'm')).toEqual(['author m', 'closed 5-5']);
  });

  it('begins the imports that a snapshot names', () => {
    expect(snapshotRecords(new Map([['valkey-slot-import', 'n 1-2 7-7\no 9-9']]))).toEqual([
      'begin n - 1-2 7-7',
      'begin o - 9-9',
    ]);
    expect(
      snapshotRecords(new Map([['cluster-asm-task', 'n:a:b:import:accumulate-buffer:1-2 7-7']])),
    ).toEqual(['begin n a 1-2 7-7']);
    expect(snapshotRecords(new Map([['cluster-asm-task', '']]))).toEqual([]);
  });
});

describe('a node of a cluster', () => {
  const slot = keySlot('b');

  it('deletes the keys of a slot with FLUSHSLOT, and so does its replica', () => {
    const cluster = ClusterWorld.of(1, 1);
    for (const key of ['b', '{b}2', 'other']) cluster.call('m1', 'SET', key, '1');
    expect(cluster.call('m1', 'CLUSTER', 'FLUSHSLOT', slot, 'x')).toEqual(new ReplyError('ERR syntax error'));
    expect(cluster.call('m1', 'CLUSTER', 'FLUSHSLOT', slot, 'ASYNC')).toBe('OK');
    cluster.advance(100);
    expect(cluster.names.map((name) => cluster.call(name, 'KEYS', '*'))).toEqual([['other'], ['other']]);
  });

  it('trims only slots that it does not serve', () => {
    const cluster = ClusterWorld.of(1, 0);
    cluster.call('m1', 'SET', 'b', '1');
    const trim = (...words: number[]): unknown => cluster.call('m1', 'TRIMSLOTS', 'RANGES', ...words);
    expect(trim(1, slot, slot)).toEqual(new ReplyError(`ERR the slot ${slot} is served by this node`));
    expect(trim(2, 1, 1)).toEqual(new ReplyError('ERR invalid number of ranges'));
    expect(trim(2, 1, 2, 2, 3)).toEqual(new ReplyError('ERR Slot 2 specified multiple times'));
    cluster.call('m1', 'CLUSTER', 'DELSLOTS', slot);
    expect(trim(1, slot, slot)).toBe('OK');
    expect(cluster.call('m1', 'DBSIZE')).toBe(0);
  });
});
