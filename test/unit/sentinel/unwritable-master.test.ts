/** Sentinels and servers whose disks do not take writes. As in Redis, such servers answer PING with MISCONF. */
import { describe, expect, it } from 'vitest';
import { SentinelWorld } from '../../support/sentinel-world.js';

function groupOf(persistence: string): SentinelWorld {
  const group = new SentinelWorld();
  for (let i = 1; i <= 3; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1', [persistence]);
  for (let i = 1; i <= 3; i++) group.startSentinel(`sentinel-${i}`, { downAfterMs: 1000 });
  group.untilReady(2, 2);
  return group;
}

function fillDisks(group: SentinelWorld, ...names: readonly string[]): void {
  for (const name of names) {
    group.virtualWorld.host(name).disk.faults.add({ operation: 'write', code: 'ENOSPC' });
  }
}

function writeFor(group: SentinelWorld, ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += 250) {
    group.send(group.masterAt('sentinel-1'), ['SET', 'key', passedMs], () => undefined);
    group.advance(250);
  }
}

describe.each(['appendonly yes', 'save 1 1'])('with "%s", a master with a full disk', (persistence) => {
  it('is replaced by a replica whose disk works', () => {
    const group = groupOf(persistence);
    fillDisks(group, 'server-1', 'server-2');
    writeFor(group, 10_000);
    expect(group.masterAt('sentinel-1')).toBe('server-3');
    expect(group.call('server-3', 'SET', 'key', 'value')).toBe('OK');
  });

  it('stays if no disk of the group works', () => {
    const group = groupOf(persistence);
    // The replicas fail first, because a sentinel may promote one that is about to count as down.
    fillDisks(group, 'server-2', 'server-3');
    writeFor(group, 3000);
    fillDisks(group, 'server-1');
    writeFor(group, 60_000);
    expect(group.has('+switch-master')).toBe(false);
  });
});
