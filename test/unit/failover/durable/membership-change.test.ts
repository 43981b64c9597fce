/** Which members the master of a durable group keeps. */
import { describe, expect, it } from 'vitest';
import type { GroupMember } from '../../../../src/failover/durable/group-record.js';
import { nextRecord } from '../../../../src/failover/durable/membership-change.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const at = (host: string) => ({ host, port: 6379 });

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
    const next = nextRecord(record, {
      self: server(0),
      replicas: [successor],
      witness: null,
      expected: [],
      listedCount: Infinity,
      unlisted: [],
      wanted: [],
      hasOlderReplica: false,
      acknowledged: { term: record.term, offset: 0 },
      absentMs: new Map(),
      retired: new Set([memberId(1), memberId(2)]),
      acknowledgements: setting,
    });
    expect(next?.members).toEqual([server(0), successor, server(kept)]);
  });
});
