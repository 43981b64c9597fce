/** Machines that are replaced at new addresses or with a new id, members that all change their addresses, and servers that share an address. */
import { maxOf } from '../../../../src/base/platform/arrays.js';
import { ACTIVE_MASTER, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

/** The time that a new machine gets to join before the faults end. */
const JOINING_MS = 2000;

/** A machine is replaced at a new address, and the master fails soon after. */
export const relocations: Family = {
  name: 'relocations',
  share: 0.2,
  add(plan, random) {
    const faults = Array.from({ length: between(random, 1, 2) }, (): Fault[] => {
      const { atMs } = drawTimes(random, plan);
      const forMs = between(random, 20, 1500);
      const target = oneOf(random, serversOf(plan));
      const relocation: Fault = { kind: 'relocation', target, keepsDisk: random.chance(0.3), atMs, forMs };
      if (random.chance(0.3)) return [relocation];
      const times = { ...drawTimes(random, plan), atMs: atMs + forMs + between(random, 0, JOINING_MS / 2) };
      return [relocation, { kind: 'kill', target: ACTIVE_MASTER, ...times }];
    }).flat();
    const chaosMs = maxOf(
      faults.map(({ atMs }) => atMs + JOINING_MS),
      plan.chaosMs,
    );
    return withFaults({ ...plan, chaosMs }, faults);
  },
};

/** All members come back at other addresses, and have only their host names to find each other. */
export const renumberings: Family = {
  name: 'renumberings',
  share: 0.15,
  add(plan, random) {
    // These faults and the further masters of sentinels put addresses into the files.
    const needsAddresses =
      plan.faults.some(({ kind }) => kind === 'relocation' || kind === 'shared-address') ||
      (plan.kind === 'sentinel' && plan.topology.otherMasters !== undefined);
    if (plan.kind === 'replication' || needsAddresses) return plan;
    const fault: Fault = {
      kind: 'renumbering',
      isSwapped: random.chance(0.5),
      names: oneOf(random, ['current', 'stale', 'late'] as const),
      ...drawTimes(random, plan),
    };
    const usesHostnames = plan.kind === 'cluster' && random.chance(0.7);
    return withFaults({ ...plan, ...(usesHostnames ? { hasHostnames: true } : { hasNames: true }) }, [fault]);
  },
};

/** In a healthy cluster, the active master comes back empty and with a new id. */
export const newIdentities: Family = {
  name: 'new-identities',
  share: 0.15,
  add(plan, random) {
    if (plan.kind !== 'cluster') return plan;
    const returnMs = between(random, 10, oneOf(random, [200, 2 * plan.topology.nodeTimeoutMs]));
    const trial: Fault = {
      kind: 'new-identity',
      target: ACTIVE_MASTER,
      returnMs,
      atMs: 0,
      forMs: returnMs + 100,
    };
    return { ...plan, trials: [...(plan.trials ?? []), trial] };
  },
};

/** The servers see each other at one address. Meanwhile a replica is cut off, and the master fails. */
export const sharedAddresses: Family = {
  name: 'shared-addresses',
  share: 0.15,
  add(plan, random) {
    const replicas = serversOf(plan).slice(1);
    const by = oneOf(random, ['nat', 'sidecar'] as const);
    const sharing: Fault = { kind: 'shared-address', by, atMs: 0, forMs: plan.chaosMs };
    // Sentinels learn the addresses of replicas from the master, so for them the proxy comes later, with a restart.
    const faults: Fault[] =
      plan.kind === 'sentinel'
        ? [sharing, ...replicas.map((target): Fault => ({ kind: 'kill', target, atMs: 100, forMs: 20 }))]
        : [{ ...sharing, isFromStart: true }];
    if (random.chance(0.7)) {
      const sides = { left: [ACTIVE_MASTER], right: [oneOf(random, replicas)] };
      const atMs = between(random, 500, plan.chaosMs - 1000);
      const times = { ...drawTimes(random, plan), atMs: atMs + between(random, 100, 1000) };
      faults.push(
        { kind: 'partition', ...sides, atMs, forMs: 3000 },
        { kind: 'cut', ...sides, atMs, forMs: 0 },
        { kind: 'kill', target: ACTIVE_MASTER, ...times },
      );
    }
    return withFaults(plan, faults);
  },
};
