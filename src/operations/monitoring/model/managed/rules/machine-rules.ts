/** Findings about the machines and zones of the members. */
import { SHARD_SIZE } from '../../../../../member/model/member-list.js';
import { enumerated, listed } from '../../../../../base/text/format.js';
import { conditionsIn } from '../reported-conditions.js';
import { criticalZones, zonesOf } from '../zone-failure-prediction.js';
import type { GroupRule } from './rule.js';

/** Containers may share a machine, which their addresses do not show. */
const sharedMachine: GroupRule = function* ({ group }) {
  const { list, view, reports } = group;
  const shards = list.isCluster ? (view?.shards.map(({ members }) => members) ?? []) : [list.names];
  for (const members of reports.length === 0 ? [] : shards) {
    const responding = members.flatMap((name) => group.reportOf(name) ?? []);
    for (const machine of new Set(responding.flatMap((report) => report.machine ?? []))) {
      const names = responding
        .filter((report) => report.machine === machine)
        .map(({ name }) => group.nameOf(name));
      if (names.length < 2) continue;
      const size = members.length;
      const holdsMajority = 2 * (names.length + size - responding.length) >= size;
      const step =
        2 * names.length < size
          ? 'Bring back the members that do not answer.'
          : 'Move members to other machines.';
      yield {
        code: holdsMajority ? 'majority-on-one-machine' : 'shared-machine',
        // All members on one machine count as a test setup, as for `one-host`.
        severity: holdsMajority && names.length < size ? 'at-risk' : 'advice',
        title: `${names.length} of ${size} members share the machine ${machine}`,
        members: [],
        reason: `If it fails, ${listed(names, names.length)} fail together, and ${
          holdsMajority ? `no writes are possible. ${step}` : 'the others keep the majority.'
        }`,
        commands: [],
      };
    }
  }
};

const sharedZone: GroupRule = function* ({ group }) {
  const canSpread = group.layout !== null && new Set(zonesOf(group, group.list.names)).size >= SHARD_SIZE;
  for (const { zone, shards } of criticalZones(group)) {
    yield {
      code: 'majority-in-one-zone',
      // With only two zones no command can spread the members safely, so this is merely advice.
      severity: canSpread ? 'at-risk' : 'advice',
      title: `The zone ${zone} has the majority of ${enumerated(shards)}`,
      members: [],
      reason: `If it fails, their keys are unavailable. ${canSpread ? 'To spread the servers:' : 'Each shard needs members in three zones.'}`,
      commands: canSpread ? [group.step(`vedette group rebalance ${group.reports[0].name}`)] : [],
    };
  }
};

/** The bad links and clocks that the members have measured. They work around these, but have no margin left. */
const measuredFaults: GroupRule = function* ({ group }) {
  for (const { title, reason } of conditionsIn(group, ['fault']))
    yield { code: 'machine-fault', severity: 'at-risk', title, members: [], reason, commands: [] };
};

export const MACHINE_RULES: readonly GroupRule[] = [sharedMachine, sharedZone, measuredFaults];
