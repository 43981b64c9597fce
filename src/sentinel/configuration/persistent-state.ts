/**
 * The part of a sentinel's state that must be on disk before a message discloses it to clients or other processes.
 *
 * A restarted sentinel that has forgotten its vote could vote twice in one epoch. One that has forgotten an epoch or the
 * master's new address would contradict its own messages.
 */
import type { Epoch } from '../../failover/epoch.js';
import { sameAddress, type InstanceAddress } from '../instances/address.js';

export interface PersistentMaster {
  /** The epoch of the last vote about this master. */
  readonly voteEpoch: Epoch;
  readonly address: InstanceAddress;
  readonly configEpoch: Epoch;
}

export interface PersistentState {
  readonly currentEpoch: Epoch;
  /** By name of the master. */
  readonly masters: ReadonlyMap<string, PersistentMaster>;
}

/** The part of the persistent state that a message contains. */
export interface Disclosure {
  readonly epoch?: Epoch;
  readonly vote?: { readonly master: string; readonly epoch: Epoch };
  readonly configuration?: DisclosedConfiguration;
}

export interface DisclosedConfiguration {
  readonly master: string;
  readonly address: InstanceAddress;
  readonly epoch: Epoch;
}

export const NO_DISCLOSURE: Disclosure = {};

export function includesDisclosure(
  state: PersistentState,
  { epoch, vote, configuration }: Disclosure,
): boolean {
  if (epoch !== undefined && epoch > state.currentEpoch) return false;
  if (vote !== undefined) {
    const master = state.masters.get(vote.master);
    if (master === undefined || vote.epoch > master.voteEpoch) return false;
  }
  if (configuration === undefined) return true;
  const master = state.masters.get(configuration.master);
  return (
    master !== undefined &&
    master.configEpoch === configuration.epoch &&
    sameAddress(master.address, configuration.address)
  );
}
