import { expect, it } from 'vitest';
import { ReadLease } from '../../../../src/replication/group/read-lease.js';

it.each([
  [0, 87],
  [4, 75],
  [40, 45],
])('after a round trip of %i ms a lease of 100 ms is renewed at the age of %i ms', (roundTripMs, ageMs) => {
  const lease = new ReadLease(100);
  lease.onAppended(1, 1000, 1000);
  lease.onAcknowledged(1, 1000 + roundTripMs);
  expect(lease.renewalMs).toBe(ageMs);
});
