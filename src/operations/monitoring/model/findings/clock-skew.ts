/** Reports servers whose clocks differ. */
import { numberIn } from '../../../../client/printable-text.js';
import { allServers, type Rule } from './rule.js';

/** The tolerated clock skew, because expiry times are usually given in seconds. */
const MAX_CLOCK_DIFFERENCE_MS = 1000;

export const differentClocks: Rule = function* ({ readings, topology }) {
  // A server has read its clock between the request and now, so a slow response is not mistaken for a wrong clock.
  const clocks = allServers(topology).flatMap(({ address, response }) => {
    const microseconds = numberIn(response?.info, 'server_time_usec');
    if (response === null || microseconds === null) return [];
    const minAheadMs = microseconds / 1000 - readings.timeMs;
    const maxAheadMs = microseconds / 1000 - (response.atMs + readings.clockShiftMs);
    return { address, minAheadMs, maxAheadMs };
  });
  if (clocks.length < 2) return;
  const fastest = clocks.reduce((a, b) => (b.minAheadMs > a.minAheadMs ? b : a));
  const slowest = clocks.reduce((a, b) => (b.maxAheadMs < a.maxAheadMs ? b : a));
  if (fastest.minAheadMs - slowest.maxAheadMs <= MAX_CLOCK_DIFFERENCE_MS) return;
  yield {
    code: 'clocks-differ',
    severity: 'advice',
    title: 'Clocks differ by more than a second',
    members: [fastest.address, slowest.address],
    reason:
      'After a failover keys may expire too early or too late. Synchronize the clocks, for example with NTP.',
    commands: [],
  };
};
