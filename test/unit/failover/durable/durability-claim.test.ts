/** A server acknowledges nothing that would make a claim false which may be on its disk. */
import { expect, test } from 'vitest';
import { DurabilityClaims } from '../../../../src/failover/durable/durability-claim.js';
import { StateSaveTracker } from '../../../../src/failover/durable/state-save-tracker.js';
import type { LogFacts } from '../../../../src/failover/durable/server-facts.js';
import { NO_TERM } from '../../../../src/failover/durable/term.js';

const LOG: LogFacts = {
  durability: 'written',
  isBeingBuilt: false,
  isFailing: false,
  isWritten: true,
  awaitsMark: false,
  id: 'log',
  cacheId: 'boot',
  position: 100,
  syncedPosition: 40,
};
const OFFSETS = { writtenOffset: 90, syncedOffset: 30 };

function newClaims(): { claims: DurabilityClaims; save: () => void } {
  const saves = new StateSaveTracker();
  const save = (): void => {
    saves.beginWrite(0);
    saves.endWrite(true, 0);
  };
  return { claims: new DurabilityClaims(saves), save };
}

test('a copy that has become whole claims its log only when the kernel has all of it', () => {
  const { claims } = newClaims();
  claims.update({ ...LOG, isWritten: false }, null);
  expect(claims).toMatchObject({ current: null, awaitsLog: true });
  claims.update(LOG, null);
  expect(claims).toMatchObject({ current: { kind: 'written', cache: 'boot' }, awaitsLog: false });
  expect(claims.limitOffset(OFFSETS)).toBe(90);
});

test('a system without an id of its boot gives no claim about unsynced writes', () => {
  const { claims } = newClaims();
  claims.update({ ...LOG, cacheId: null }, null);
  expect(claims).toMatchObject({ current: null, awaitsLog: false });
  expect(claims.limitOffset(OFFSETS)).toBe(Infinity);
});

test('a server that begins to sync each write says so when its earlier writes are synced too', () => {
  const { claims } = newClaims();
  claims.update({ ...LOG, durability: 'synced' }, null);
  expect([claims.current?.kind, claims.limitOffset(OFFSETS)]).toEqual(['written', 30]);
  claims.update({ ...LOG, durability: 'synced', position: 150, syncedPosition: 100 }, null);
  expect(claims.current?.kind).toBe('synced');
});

test.each([
  ['that each write is synced', { kind: 'synced', log: 'log' }, 30],
  ['of an orderly stop', { kind: 'stopped', history: { term: NO_TERM, offset: 70 } }, 0],
] as const)('the claim %s binds until a weaker one is on disk', (_title, claim, limit) => {
  const { claims, save } = newClaims();
  claims.current = claim;
  claims.update(LOG, null);
  expect(claims.limitOffset(OFFSETS)).toBe(limit);
  save();
  claims.update(LOG, null);
  expect(claims.limitOffset(OFFSETS)).toBe(90);
});

test('a server that stops acknowledges nothing beyond the place that it has noted first', () => {
  const { claims } = newClaims();
  claims.update(LOG, { history: { term: NO_TERM, offset: 70 }, isSaved: false });
  expect([claims.current?.kind, claims.limitOffset(OFFSETS)]).toEqual(['written', 70]);
  claims.update(LOG, { history: { term: NO_TERM, offset: 80 }, isSaved: true });
  expect(claims.current).toMatchObject({ kind: 'stopped', history: { offset: 70 } });
  expect(claims.limitOffset(OFFSETS)).toBe(70);
});
