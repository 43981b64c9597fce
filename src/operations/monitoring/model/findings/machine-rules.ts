/** Findings about the machines on which servers run. */
import { enumerated, listed } from '../../format.js';
import { numberIn } from '../../reading/member-text.js';
import { criticalZones } from '../zones.js';
import { allServers, type Rule } from './rule.js';

const MOST_CLOCK_DIFFERENCE_MS = 1000;

/** Members of `vedette serve` whose containers share a machine. Their addresses do not show that. */
const sharedMachine: Rule = function* ({ readings }) {
  for (const { size, members, silentCount } of readings.placements ?? []) {
    for (const machine of new Set(members.map((member) => member.machine))) {
      const names = members.filter((member) => member.machine === machine).map(({ name }) => name);
      if (names.length < 2) continue;
      const takesMajority = 2 * (names.length + silentCount) >= size;
      const step =
        2 * names.length < size
          ? 'Bring back the members that do not answer.'
          : 'Move members to other machines.';
      yield {
        code: takesMajority ? 'majority-on-one-machine' : 'shared-machine',
        // All members on one machine are a trial, as for `one-host`.
        severity: takesMajority && names.length < size ? 'at-risk' : 'advice',
        title: `${names.length} of ${size} members share the machine ${machine}`,
        members: [],
        reason: `If it fails, ${listed(names, names.length)} fail together, and ${
          takesMajority ? `no writes are possible. ${step}` : 'the others keep the majority.'
        }`,
        commands: [],
      };
    }
  }
};

const sharedZone: Rule = function* ({ readings: { placements = [] } }) {
  const line = placements.at(0)?.shard?.rebalanceCommand;
  for (const { zone, shards } of criticalZones(placements)) {
    const step = line === undefined ? 'Each shard needs members in three zones.' : 'To spread the servers:';
    yield {
      code: 'majority-in-one-zone',
      // With two zones it is the operator's choice, and no command helps.
      severity: line === undefined ? 'advice' : 'at-risk',
      title: `The zone ${zone} has the majority of ${enumerated(shards)}`,
      members: [],
      reason: `If it fails, their keys are unavailable. ${step}`,
      commands: line === undefined ? [] : [{ kind: 'command', line }],
    };
  }
};

const differentClocks: Rule = function* ({ readings, topology }) {
  // A server has read its clock between the question and now, so a slow answer is not taken for a wrong clock.
  const clocks = allServers(topology).flatMap(({ address, answer }) => {
    const microseconds = numberIn(answer?.info, 'server_time_usec');
    if (answer === null || microseconds === null) return [];
    const leastAheadMs = microseconds / 1000 - readings.timeMs;
    const mostAheadMs = microseconds / 1000 - (answer.atMs + readings.clockShiftMs);
    return { address, leastAheadMs, mostAheadMs };
  });
  if (clocks.length < 2) return;
  const fastest = clocks.reduce((a, b) => (b.leastAheadMs > a.leastAheadMs ? b : a));
  const slowest = clocks.reduce((a, b) => (b.mostAheadMs < a.mostAheadMs ? b : a));
  if (fastest.leastAheadMs - slowest.mostAheadMs <= MOST_CLOCK_DIFFERENCE_MS) return;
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

/** The bad links and clocks that the members have measured. They work around these, but have no margin left. */
const measuredFaults: Rule = function* ({ served }) {
  for (const { kind, title, reason } of served?.roster.notes ?? [])
    if (kind === 'fault')
      yield { code: 'machine-fault', severity: 'at-risk', title, members: [], reason, commands: [] };
};

export const MACHINE_RULES: readonly Rule[] = [sharedMachine, sharedZone, measuredFaults, differentClocks];
