/** Deliberate faults in the use of host names. */
import { DnsCache } from '../../../src/base/platform/dns-cache.js';
import { withIp, type InstanceAddress } from '../../../src/sentinel/instances/address.js';
import { TrackedAddress } from '../../../src/sentinel/instances/tracked-address.js';
import { MonitoredMaster } from '../../../src/sentinel/instances/master.js';
import type { Fault } from '../../simulator/faults/fault.js';
import {
  at,
  clusterScenario,
  replicationScenario,
  sentinelScenario,
} from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patchGetter, patchPrivate, type Patch } from './patch.js';

const OUTAGE = at(500, 5000, { kind: 'look-ups', names: null, delayMs: 1, fails: true });

function connectionsBreak(name: string): Fault[] {
  return [OUTAGE, at(1000, 0, { kind: 'cut', left: [name], right: null })];
}

function forgetAddresses(): Patch[] {
  return patchPrivate(
    DnsCache,
    (self) => self['lastResult'],
    () => () => undefined,
  );
}

function dropAddress(original: (resolved: InstanceAddress | null) => void) {
  return function (this: TrackedAddress, resolved: InstanceAddress | null): void {
    original.call(this, resolved ?? withIp(this.address, ''));
  };
}

testMutations([
  {
    name: 'a sentinel gives up the address of a master whose look-up fails',
    apply: () =>
      all(
        forgetAddresses(),
        patchPrivate(TrackedAddress, (self: TrackedAddress) => self['onResolved'], dropAddress),
        patchGetter(MonitoredMaster, 'isOnlyUnresolved', () => false),
      ),
    plan: (seed) => {
      const kill = at(1000, 0, {
        kind: 'command',
        target: 'server-1',
        args: ['CLIENT', 'KILL', 'TYPE', 'normal'],
      });
      return { ...sentinelScenario(seed, [OUTAGE, kill]), hasNames: true };
    },
    rules: ['name-outage'],
  },
  {
    name: 'a replica forgets the last address of its master',
    apply: forgetAddresses,
    plan: (seed) => ({ ...replicationScenario(seed, connectionsBreak('server-1')), hasNames: true }),
    rules: ['name-outage'],
  },
  {
    name: 'a cluster node forgets the last addresses of the others',
    apply: forgetAddresses,
    plan: (seed) => ({ ...clusterScenario(seed, connectionsBreak('m1')), hasNames: true }),
    rules: ['name-outage'],
  },
]);
