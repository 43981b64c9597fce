/** The faults: how each one is applied to a topology, and how it ends. */
import { delay } from '../../../../base/platform/delay.js';
import type { Platform } from '../../../../base/platform/platform.js';
import { CLIENTS, type Party } from '../../../../base/platform/embedded/index.js';
import { running } from '../../../topologies/control/roles.js';
import type { TopologyControl } from '../../../topologies/control/topology-control.js';
import type { Member } from '../../../topologies/member.js';
import type { VolatileDisk } from '../../../topologies/volatile-disk.js';
import type { Fault } from '../settings.js';

/** The sides of a partition on which clients can be: with the majority of the members, or on the side that a fault cuts off. */
export const MAJORITY_SIDE = CLIENTS;
export const CUT_OFF_SIDE = 'clients-cut-off';
/** The side of this process's observer and proxy. They have their own address, so that they are not mistaken for the user's program. */
export const HARNESS_SIDE = 'compare';

/** How often a flapping master is cut off. */
const FLAPS = 5;
/** The length of a cut, as a fraction of the timeout. The cuts are shorter than the timeout, so no failover is expected. */
const FLAP_CUT_SHARE = 0.6;
const FLAP_OPEN_SHARE = 0.4;
/** Most packets get a short delay, a few a large part of the timeout. */
const JITTER_USUAL_MS = 20;
const JITTER_RARE = 0.005;
const JITTER_RARE_SHARE = 0.8;
/** Duration, in timeouts, of a fault after which no failover is expected. */
export const LASTING_TIMEOUTS = 3;

/** Whether the fault cuts or delays links between members. */
export function needsNetwork(fault: Fault): boolean {
  return ['partition-master', 'partition-client', 'split-brain', 'jitter', 'flap'].includes(fault);
}

export interface FaultContext {
  readonly platform: Platform;
  /** Supports link faults if {@link needsNetwork} is true for the fault. */
  readonly control: TopologyControl;
  readonly master: Member;
  /** The clients that `partition-client` cuts off. */
  readonly strandedClients: readonly Party[];
  readonly timeoutMs: number;
  /** The disk of the members, if it can lose power. */
  readonly disk: VolatileDisk | null;
  readonly interruption: AbortSignal;
}

/** Begins the fault immediately, because the caller records the time. A restart, a flap and a power failure also end by themselves. */
export async function injectFault(fault: Fault, context: FaultContext): Promise<void> {
  const { control, master, disk, interruption } = context;
  const { members } = control.topology;
  const others = members.filter((member) => member !== master);
  const rest = [...others.map(({ name }) => name), MAJORITY_SIDE, HARNESS_SIDE];
  switch (fault) {
    case 'kill':
      return control.kill(master);
    case 'sentinel-kill':
      await Promise.all(
        [others.find(({ role }) => role === 'sentinel')!, master].map((each) => control.kill(each)),
      );
      return;
    case 'pause':
      return control.pause(master);
    case 'restart':
      await control.kill(master);
      interruption.throwIfAborted();
      return control.restart(master);
    case 'replica-kill':
      return control.kill(running(await control.roles.replicasOf(master))[0]!);
    case 'manual':
      return control.requestSwitchover(master);
    case 'partition-master':
      return control.partition([master.name, CUT_OFF_SIDE], rest);
    case 'partition-client':
      return control.partition([master.name], context.strandedClients);
    case 'split-brain':
      return control.partition([master.name]);
    case 'jitter':
      return control.links.jitter(() => jitterMs(context));
    case 'flap':
      return flap(context, rest);
    case 'power':
      await Promise.all(members.map((member) => control.kill(member)));
      await disk?.cutPower();
      interruption.throwIfAborted();
      await Promise.all(members.map((member) => control.restart(member)));
  }
}

/** Ends the fault. Resolves when the killed processes run again. Starts no process after an interruption. */
export async function endFault({ control, interruption }: FaultContext): Promise<void> {
  if (control.hasLinks) control.heal();
  for (const member of control.topology.members) {
    interruption.throwIfAborted();
    await control.revive(member);
  }
}

async function flap(
  { platform, control, master, timeoutMs }: FaultContext,
  rest: readonly Party[],
): Promise<void> {
  for (let times = 0; times < FLAPS; times++) {
    control.partition([master.name], rest);
    await delay(platform.timers, FLAP_CUT_SHARE * timeoutMs);
    control.heal();
    await delay(platform.timers, FLAP_OPEN_SHARE * timeoutMs);
  }
}

function jitterMs({ platform: { random }, timeoutMs }: FaultContext): number {
  const isRare = random.fraction() < JITTER_RARE;
  return random.fraction() * (isRare ? JITTER_RARE_SHARE * timeoutMs : JITTER_USUAL_MS);
}
