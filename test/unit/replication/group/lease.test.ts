import { expect, it } from 'vitest';
import { Lease } from '../../../../src/replication/group/lease.js';

it.each([
  [0, 87],
  [4, 75],
  [40, 45],
])('after a round trip of %i ms a lease of 100 ms is renewed at the age of %i ms', (roundTripMs, ageMs) => {
  const lease = new Lease(100);
  lease.noteAppended(1, 1000, 1000);
  lease.noteReached(1, 1000 + roundTripMs);
  expect(lease.renewalMs).toBe(ageMs);
});
