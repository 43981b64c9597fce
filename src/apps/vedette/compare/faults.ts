/** The faults: how each one is applied to a topology, and how it ends. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { FaultNetwork, LinkRule, Party } from '../../topologies/fault-network.js';
import { expectsNewMaster, type Reaction } from './budget.js';
import type { Interruption } from './interruption.js';
import type { Fault } from './settings.js';
import type { Subject } from './subject.js';

/** The places of clients in the network: with the majority of the members, or on the side that a fault cuts off. */
export const MAJORITY_SIDE = 'clients';
export const CUT_OFF_SIDE = 'clients-cut-off';

/** How often a flapping master is cut off. */
export const FLAPS = 5;
/** Share of the timeout. The cuts are shorter than the timeout, so no failover is expected. */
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
  return (
    fault === 'partition-master' || fault === 'partition-client' || fault === 'jitter' || fault === 'flap'
  );
}

export interface FaultContext {
  readonly platform: Platform;
  readonly subject: Subject;
  /** Present if {@link needsNetwork} is true for the fault. */
  readonly network: FaultNetwork | undefined;
  readonly timeoutMs: number;
  readonly column: Reaction;
  readonly interruption: Interruption;
  /** Resolves when another server has acknowledged a write, or after a time limit. */
  readonly failedOver: () => Promise<void>;
}

/**
 * Begins the fault at once, because the caller notes the time. Resolves when the fault may end: after the failover if
 * one is expected, otherwise after some timeouts.
 */
export async function injectFault(fault: Fault, context: FaultContext): Promise<void> {
  const { platform, subject, timeoutMs } = context;
  const lastMs = LASTING_TIMEOUTS * timeoutMs;
  switch (fault) {
    case 'kill':
      void subject.master.kill();
      break;
    case 'sentinel-kill':
      void subject.sentinel?.kill();
      void subject.master.kill();
      break;
    case 'pause':
      subject.master.pause();
      break;
    case 'restart':
      await subject.master.restart();
      break;
    case 'replica-kill':
      void subject.replicas[0]!.kill();
      break;
    case 'manual':
      await subject.promote();
      break;
    case 'partition-master':
      context.network?.apply(cutOff(subject.master.name, CUT_OFF_SIDE));
      break;
    case 'partition-client':
      context.network?.apply(cutBetween(subject.master.name, CUT_OFF_SIDE));
      break;
    case 'jitter':
      context.network?.apply(jitter(context));
      break;
    case 'flap':
      return flap(context);
  }
  if (expectsNewMaster(fault, context.column)) await context.failedOver();
  else await delay(platform.timers, lastMs);
}

/** Ends the fault. Resolves when ended processes run again. Starts no process after an interruption. */
export async function endFault({ subject, network, interruption }: FaultContext): Promise<void> {
  network?.heal();
  for (const member of subject.topology.members) {
    interruption.check();
    if (member.state === 'paused') member.resume();
    if (member.state === 'down') await member.restart();
  }
}

async function flap({ platform, subject, network, timeoutMs }: FaultContext): Promise<void> {
  for (let times = 0; times < FLAPS; times++) {
    network?.apply(cutOff(subject.master.name));
    await delay(platform.timers, FLAP_CUT_SHARE * timeoutMs);
    network?.heal();
    await delay(platform.timers, FLAP_OPEN_SHARE * timeoutMs);
  }
}

/** Cuts all links between these parties and all others. */
function cutOff(...inside: readonly Party[]): LinkRule {
  return { isCut: (from, to) => inside.includes(from) !== inside.includes(to), delayMs: () => 0 };
}

function cutBetween(one: Party, other: Party): LinkRule {
  const isCut = (from: Party, to: Party): boolean =>
    (from === one && to === other) || (from === other && to === one);
  return { isCut, delayMs: () => 0 };
}

function jitter({ platform, timeoutMs }: FaultContext): LinkRule {
  const delayMs = (): number => {
    const isRare = platform.random.fraction() < JITTER_RARE;
    return platform.random.fraction() * (isRare ? JITTER_RARE_SHARE * timeoutMs : JITTER_USUAL_MS);
  };
  return { isCut: () => false, delayMs };
}
