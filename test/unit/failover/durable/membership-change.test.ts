/** Which members the master of a durable group keeps. */
import { describe, expect, it } from 'vitest';
import type { GroupMember } from '../../../../src/failover/durable/membership-record.js';
import { nextRecord } from '../../../../src/failover/durable/membership-change.js';
import { guessedVoters } from '../../../../src/failover/durable/policies/inferred-voters.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const at = (host: string) => ({ host, port: 6379 });

const USUAL = {
  witness: null,
  expected: [],
  formerIds: [],
};

/** Where a server is, by its place in the group and by its machine. */
const LOCATIONS: Record<string, (place: number, machine: number) => Omit<GroupMember, 'id'>> = {
  'at the same address': (place) => at(`10.0.0.${place}`),
  'under the same name': (place, machine) => ({ ...at(`pod-${place}`), local: at(`10.0.0.${machine}`) }),
  'behind a proxy': (place) => ({ ...at('proxy'), local: at(`10.0.0.${place}`) }),
};

describe.each(Object.entries(LOCATIONS))('both needed replicas were replaced %s', (_name, locate) => {
  const server = (place: number, machine = place): GroupMember => ({
    id: memberId(machine),
    ...locate(place, machine),
  });

  it.each([
    [1, 2, 2],
    [2, 1, 2],
    [1, 2, 3],
    [2, 1, 4],
  ])('the successor of member %i joins first, so member %i stays (setting %i)', (replaced, kept, setting) => {
    const record = { ...recordOf(2, 1), acknowledgements: 2, members: [server(0), server(1), server(2)] };
    const successor = server(replaced, 3);
    const next = nextRecord(
      record,
      {
        self: server(0),
        replicas: [successor],
        ...USUAL,
        acknowledged: { term: record.term, offset: 0 },
        absentMs: new Map(),
        retired: new Set([memberId(1), memberId(2)]),
        acknowledgements: setting,
      },
      guessedVoters,
    );
    expect(next?.members).toEqual([server(0), successor, server(kept)]);
  });
});

it.each([
  ['at one place', 'proxy', 60_000, [4]],
  ['at one place', 'proxy', 5000, [3, 4]],
  ['in like containers of two machines', 'machine', 60_000, [3, 4]],
])('of two members %s (%s), after %i ms of absence, these stay: %j', (_where, host, absentMs, kept) => {
  const [self, ...replicas] = [0, 1, 2].map((place) => ({ id: memberId(place), ...at(`10.0.0.${place}`) }));
  const absent = [
    { id: memberId(3), ...at('proxy'), local: at('172.17.0.2') },
    { id: memberId(4), ...at(host), local: at('172.17.0.2') },
  ];
  const record = { ...recordOf(2, 1), acknowledgements: 2, members: [self, ...replicas, ...absent] };
  const next = nextRecord(
    record,
    {
      self,
      replicas,
      ...USUAL,
      acknowledged: { term: record.term, offset: 0 },
      absentMs: new Map([
        [memberId(3), absentMs + 1000],
        [memberId(4), absentMs],
      ]),
      retired: new Set(),
      acknowledgements: 2,
    },
    guessedVoters,
  );
  expect(next?.members.slice(3).map(({ id }) => id)).toEqual(kept.map(memberId));
});
