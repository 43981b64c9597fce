/** What `vedette up --durable` tells about clients. */
import { expect, test } from 'vitest';
import { acknowledgementsFor } from '../../../../../src/apps/topologies/durability.js';
import type { Member, MemberState } from '../../../../../src/apps/topologies/member.js';
import { effectOf, meaningOf } from '../../../../../src/apps/vedette/up/durability-explanations.js';
import { failoverSettingsFrom } from '../../../../../src/apps/vedette/up/failover-options.js';

/** A group with members in these states, the master first. */
function groupOf(acknowledgements: number | null, ...states: MemberState[]): Member[] {
  const configured = (): string | null => (acknowledgements === null ? null : String(acknowledgements));
  return states.map((state) => ({ state, configured }) as unknown as Member);
}

test('any minority of a group may be lost', () => {
  expect([2, 3, 4, 5, 6, 7].map(acknowledgementsFor)).toEqual([1, 1, 2, 2, 3, 3]);
  expect(() => acknowledgementsFor(1)).toThrow(/two replicas for each master/);
});

test('--durable is refused for stock servers and for a master without replicas', () => {
  expect(failoverSettingsFrom({ engine: 'vedette', durable: true }, 3)).toEqual({
    isDurable: true,
    isFast: false,
    hasGuards: false,
  });
  expect(failoverSettingsFrom({ engine: 'stock' }, 1)).toEqual({ isFast: false, hasGuards: false });
  expect(() => failoverSettingsFrom({ engine: 'stock', guards: true }, 3)).toThrow(/--guards needs/);
  expect(() => failoverSettingsFrom({ engine: 'stock', fast: true }, 3)).toThrow(
    /stock Redis has no such setting/,
  );
  expect(() => failoverSettingsFrom({ engine: 'stock', durable: true }, 3)).toThrow(
    /stock Redis has no such mode/,
  );
  expect(() => failoverSettingsFrom({ engine: 'vedette', durable: true }, 1)).toThrow(/needs replicas/);
});

test('the start says in one line what the mode means', () => {
  expect(meaningOf(groupOf(1, 'running', 'running', 'running'))).toBe(
    'a write gets OK when a replica has it too, so no failover loses it',
  );
  expect(meaningOf(groupOf(2, 'running', 'running', 'running', 'running', 'running'))).toContain(
    '2 replicas have it too',
  );
  expect(meaningOf(groupOf(1, 'running', 'running'))).toContain('writes stop while one of the two');
  expect(meaningOf(groupOf(null, 'running', 'running'))).toBeNull();
});

test('a fault is explained by what clients meet', () => {
  expect(effectOf('killed', groupOf(1, 'down', 'running', 'running'))).toMatch(/^Clients reconnect/);
  expect(effectOf('killed', groupOf(1, 'down', 'running', 'down'))).toMatch(/^Too few servers .* r restarts/);
  expect(effectOf('killed', groupOf(1, 'down', 'running'))).toMatch(/^Too few servers/);
  expect(effectOf('paused', groupOf(1, 'paused', 'running', 'running'))).toMatch(/^Clients get no reply/);
  expect(effectOf('paused', groupOf(1, 'paused', 'running', 'down'))).toMatch(/p resumes it/);
  expect(effectOf('resumed', groupOf(1, 'running'))).toMatch(/get an error/);
  expect(effectOf('killed', groupOf(null, 'down', 'running'))).toBeNull();
});
