import { describe, expect, it, vi } from 'vitest';
import { BATCH_MS, LATE_REPLY_MS } from '../../../../src/replication/group/master-timings.js';
import { Group } from '../../../support/simulated-group.js';

const ABC = ['a', 'b', 'c'];

/** A group with a writer at `a`. Each further replica is a little more distant. */
class BusyGroup extends Group {
  private readonly writer = this.client('a', []);
  waitsMs: number[] = [];
  acknowledged = 0;

  constructor(names = ABC, directives: string[] = []) {
    super(names, directives);
    this.untilSafe('a');
    this.untilWrites('a');
    names.slice(1).forEach((name, index) => this.setDistance(name, 0.1 * (index + 1)));
    this.setDistance('operator', 0.1);
    this.advance(100);
    this.write(50);
  }

  setDistance(name: string, latencyMs: number): void {
    this.virtualWorld.network.setLatency('a', name, latencyMs);
  }

  timed(...command: string[]): void {
    const sentMs = this.virtualWorld.nowMs;
    this.writer.send(command, (reply) => {
      this.waitsMs.push(this.virtualWorld.nowMs - sentMs);
      if (command[0] === 'INCR' && typeof reply === 'number') this.acknowledged = reply;
    });
  }

  /** Returns the replicas that mostly lacked a write when the next one was due. */
  write(count: number, gapMs = 1): string[] {
    const lagging: string[] = [];
    this.waitsMs = [];
    for (let i = 0; i < count; i++) {
      this.timed('INCR', 'counter');
      this.advance(gapMs);
      lagging.push(...this.lagging);
    }
    return this.names.filter((name) => lagging.filter((each) => each === name).length > count / 2);
  }

  /** Leaves a batch that has just begun. */
  beginBatch(): void {
    for (let i = 0; i < BATCH_MS && this.lagging.length > 0; i++) this.write(1);
    expect(this.write(2)).toEqual(['c']);
  }

  get lagging(): string[] {
    const offsetOf = (name: string) => this.service(name).replication.history.offset;
    return this.names.filter((name) => offsetOf(name) < offsetOf('a'));
  }
}

describe('a spare replica', () => {
  it('gets batches, delays no reply, and has all writes one batch later', () => {
    const group = new BusyGroup();
    expect(group.write(200)).toEqual(['c']);
    expect(Math.max(...group.waitsMs)).toBeLessThan(1);
    group.advance(BATCH_MS);
    expect(group.lagging).toEqual([]);
  });

  it('is each one beyond those that a write needs', () => {
    const group = new BusyGroup([...ABC, 'd', 'e'], ['min-replicas-to-acknowledge 2']);
    expect(group.write(200)).toEqual(['d', 'e']);
    expect(Math.max(...group.waitsMs)).toBeLessThan(1);
  });

  it('may be a worse successor than the one that confirms', () => {
    const group = new BusyGroup();
    group.call('b', 'CONFIG', 'SET', 'durable-handicap', '1');
    group.call('c', 'CONFIG', 'SET', 'durable-handicap', '2');
    expect(group.write(200)).toEqual(['c']);
  });

  it('gets a large write when the other one has confirmed it', () => {
    const group = new BusyGroup();
    group.advance(3 * BATCH_MS);
    group.waitsMs = [];
    group.timed('SET', 'large', '.'.repeat(100_000));
    group.until(() => group.waitsMs.length > 0);
    expect(group.lagging).toEqual(['c']);
    group.advance(3);
    expect(group.lagging).toEqual([]);
  });

  it('confirms a large write within one batch if the other one is frozen', () => {
    const group = new BusyGroup();
    group.advance(3 * BATCH_MS);
    group.pause('b');
    group.waitsMs = [];
    group.timed('SET', 'large', '.'.repeat(100_000));
    group.advance(BATCH_MS + 3);
    expect(group.waitsMs).toHaveLength(1);
  });

  it('changes places with a slower replica also if all writes are large', () => {
    const group = new BusyGroup();
    group.advance(3 * BATCH_MS);
    group.setDistance('b', 3);
    group.waitsMs = [];
    for (let i = 0; i < 20; i++) {
      group.timed('SET', 'large', '.'.repeat(100_000));
      group.advance(BATCH_MS);
    }
    expect(group.waitsMs[0]).toBeGreaterThan(6);
    expect(group.waitsMs.at(-1)).toBeLessThan(3);
  });

  it('gets rare writes at once', () => {
    expect(new BusyGroup().write(50, BATCH_MS / 2)).toEqual([]);
  });

  it('changes places with a replica that becomes slower', () => {
    const group = new BusyGroup();
    group.setDistance('b', 0.9);
    group.write(3 * BATCH_MS);
    expect(group.write(100)).toEqual(['b']);
    expect(Math.max(...group.waitsMs)).toBeLessThan(1);
  });

  it('steps in for a frozen one with the first write after a late reply', () => {
    const group = new BusyGroup();
    group.beginBatch();
    group.pause('b');
    group.write(100);
    expect(group.waitsMs).toHaveLength(100);
    expect(Math.max(...group.waitsMs)).toBeLessThan(LATE_REPLY_MS + 2);
  });

  it.each(['pause', 'kill'] as const)('confirms a last write within one batch: %s', (fault) => {
    const group = new BusyGroup();
    group.beginBatch();
    group[fault]('b');
    group.waitsMs = [];
    group.timed('INCR', 'counter');
    group.advance(BATCH_MS);
    expect(group.waitsMs).toHaveLength(1);
  });

  it('does not delay WAIT', () => {
    const group = new BusyGroup();
    group.beginBatch();
    group.waitsMs = [];
    group.timed('WAIT', '2', '0');
    group.advance(1);
    expect(group.waitsMs).toHaveLength(1);
  });

  it('does not win an election without the acknowledged writes, and needs no full copy afterwards', () => {
    const group = new BusyGroup(ABC, ['durable-election-timeout 1000']);
    group.beginBatch();
    group.kill('a');
    group.untilWrites('b');
    expect(group.call('c', 'GET', 'counter')).toBe(String(group.acknowledged));
    expect(group.call('b', 'INFO', 'stats')).toContain('sync_full:0');
  });
});

describe('there are no batches', () => {
  it.each([
    ['c', 'GET counter'],
    ['c', 'CONFIG SET replica-priority 1'],
    ['b', 'CONFIG SET replica-priority 0'],
    ['b', 'CONFIG SET durable-handicap 1'],
    ['c', 'CONFIG SET availability-zone east'],
    ['c', 'CONFIG SET durable-election-timeout 60000 durable-preferred-zone east availability-zone east'],
  ])('after %s has got %s', (name, command) => {
    const group = new BusyGroup();
    group.call(name, ...command.split(' '));
    expect(group.write(200)).toEqual([]);
  });

  it('until the readers of a replica have been gone for a minute', () => {
    const group = new BusyGroup();
    group.call('c', 'GET', 'counter');
    group.advance(50_000);
    expect(group.write(200)).toEqual([]);
    group.advance(10_000);
    expect(group.write(200)).toEqual(['c']);
  });
});

describe('with appendfsync always', () => {
  function syncingGroup(...fsyncsMs: number[]): BusyGroup {
    const group = new BusyGroup(ABC, ['appendonly yes', 'appendfsync always']);
    // Only the fsyncs take time. A journal that grows makes many writes, each of which would stall its server.
    ABC.forEach((name, index) =>
      Object.assign(group.virtualWorld.host(name).disk, { syncLatency: fsyncsMs[index], latency: 0 }),
    );
    group.write(300);
    return group;
  }

  it.each([
    ['fast disks', [0.2, 0.2, 0.2], 'c'],
    ['slow disks', [4, 4, 9], 'c'],
    ['the slowest disk at the master', [0.9, 0.1, 0.1], 'c'],
    ['the slowest disk at the nearest replica', [0.2, 1.5, 0.1], 'b'],
  ])('one replica gets batches: %s', (_title, fsyncsMs, spare) => {
    expect(syncingGroup(...fsyncsMs).write(200)).toEqual([spare]);
  });

  it('the fsyncs of the master and of a replica overlap', () => {
    const group = syncingGroup(5, 5, 5);
    group.advance(50);
    group.write(20, 15);
    expect(Math.min(...group.waitsMs)).toBeGreaterThan(5);
    expect(Math.max(...group.waitsMs)).toBeLessThan(6);
  });

  it('a write costs about two fsyncs and one acknowledgement', () => {
    const group = syncingGroup(0.2, 0.2, 0.2);
    const syncs = ABC.map((name) => vi.spyOn(group.virtualWorld.host(name).disk, 'sync'));
    const acknowledgements = vi.spyOn(group.service('a').replication.replicas, 'acknowledge');
    group.write(200);
    expect(syncs.flatMap(({ mock }) => mock.calls).length / 200).toBeCloseTo(2.08, 1);
    expect(acknowledgements.mock.calls.length / 200).toBeCloseTo(1.08, 1);
  });

  it('the spare replica replaces one whose disk hangs, and WAIT still counts both', () => {
    const group = syncingGroup(0.2, 0.2, 0.2);
    group.beginBatch();
    group.virtualWorld.host('b').disk.faults.hang();
    expect(group.write(100)).toEqual(['b']);
    group.timed('WAIT', '2', '0');
    group.advance(1);
    expect(group.waitsMs).toHaveLength(101);
    expect(Math.max(...group.waitsMs)).toBeLessThan(LATE_REPLY_MS + 3);
  });

  it('no write is acknowledged until the disk of a replica has it', () => {
    const group = syncingGroup(0.2, 0.2, 0.2);
    const [, release] = ['b', 'c'].map((name) => group.virtualWorld.host(name).disk.faults.hang());
    group.write(300);
    expect(group.waitsMs).toEqual([]);
    release!();
    group.advance(2);
    expect(group.waitsMs).toHaveLength(300);
  });
});
