/** The connections to the current masters of a server, a Sentinel group or a cluster. */
import { formatAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import type { InfoFields } from '../../../client/info.js';
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { keySlot, SLOT_COUNT } from '../../../base/resp/key-slot.js';
import {
  parseMarks,
  RESTORE_COMMAND,
  type RestoreMark,
} from '../../../instance/migration/incomplete-restore-markers.js';
import { joinShards, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { identityInInfo } from '../../../replication/dataset/info-fields.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import { hasCode } from '../errors.js';
import type { Masters as MasterFinder, Source as RestoreTarget } from '../taking/source-masters.js';
import { isNode, type ServerState } from '../taking/server-state.js';
import { NO_OWNER, ownersOf } from '../slot-owners.js';
import { RestoreError } from './errors.js';
import { TargetLink, textOf } from './target-link.js';

export type { MasterFinder, RestoreTarget };

const FREEING_PAUSE_MS = 50;
const FREEING_LIMIT_MS = 60_000;

export interface Master {
  readonly address: HostAndPort;
  readonly link: TargetLink;
  /** A slot that the master owns; -1 without one. */
  readonly slot: number;
  /** INFO at the time of the connection. */
  readonly info: InfoFields;
  /** The master's incomplete restores. The link may use their keys. */
  marks: readonly RestoreMark[];
}

export class TargetMasters {
  /** In a cluster this includes the masters without slots, because they keep functions. A restore of some slots has only their owners. */
  readonly all: Master[] = [];

  /** @param indexBySlot for each slot, the index of its master in {@link all} */
  private constructor(
    private readonly finder: MasterFinder,
    readonly indexBySlot: Int16Array,
  ) {}

  static async open(finder: MasterFinder, target: RestoreTarget): Promise<TargetMasters> {
    const states = ownersAmong(await finder.read().catch(unavailable), target.slots);
    // A backup accepts a named replica in place of its master, but a restore writes only to the given address.
    if (target.mode === 'server' && !sameAddress(states[0].address, target.seeds[0]))
      throw new RestoreError(
        'REFUSED',
        `${formatAddress(target.seeds[0])} is a replica of ${formatAddress(states[0].address)}`,
      );
    const masters = new TargetMasters(finder, indexBySlotOf(states, target.slots));
    try {
      for (const [index, { address }] of states.entries()) {
        const link = await TargetLink.open(finder.servers, address).catch(unavailable);
        const info = new Map<string, string>();
        const master: Master = { address, link, slot: masters.indexBySlot.indexOf(index), info, marks: [] };
        masters.all.push(master);
        for (const [name, value] of await link.info()) info.set(name, value);
        // Refuse a cluster proxy: the restore's marks would reach only one shard, and its batches span slots.
        if (info.has('proxied_masters'))
          throw new RestoreError(
            'REFUSED',
            `${link.name} is a proxy in front of shards. Name the member without --server, or a node with --cluster`,
          );
        // A group that waits for its data serves only a restore.
        if (info.get('dataset_withheld') === '1') await link.call('DATASET', 'ADMIT');
        if (info.has('restore_incomplete'))
          master.marks = parseMarks(textOf(await link.call(...RESTORE_COMMAND))) ?? [];
      }
      return masters;
    } catch (error) {
      masters.close();
      throw error;
    }
  }

  get isCluster(): boolean {
    return this.finder.description.kind === 'cluster';
  }

  /** The target's dataset identity at the time of the connections, without slots. */
  get identity(): DatasetIdentity {
    return joinShards(this.all.map(({ info }) => identityInInfo(info)));
  }

  linkOf(key: string): TargetLink {
    return this.all[this.indexBySlot[keySlot(key)]].link;
  }

  /** Runs a step on all masters concurrently. It fails only after all have finished, so that no link is still in use. */
  async each<Result>(step: (master: Master) => Promise<Result>): Promise<Result[]> {
    const steps = this.all.map(step);
    await Promise.allSettled(steps);
    return await Promise.all(steps);
  }

  /**
   * Proves that the target's current history has all writes so far. A replaced master accepts writes until it learns of its successor, and
   * they are lost.
   * @throws RestoreError
   */
  async expectNoFailover(): Promise<void> {
    await this.each(expectSameHistory);
    const present = await this.finder.read().catch(unavailable);
    const replaced = this.all.find(
      ({ address, slot }) => slot !== -1 && !present.some((state) => sameAddress(state.address, address)),
    );
    if (replaced !== undefined)
      throw new RestoreError('UNAVAILABLE', `${replaced.link.name} was replaced as master`);
  }

  close(): void {
    for (const { link } of this.all) link.close();
  }
}

export function unavailable(error: unknown): never {
  throw hasCode(error, 'SOURCE') ? new RestoreError('UNAVAILABLE', error.message) : error;
}

/** A proxy keeps the connection across a failover, so only the server behind it can reveal one. */
export async function expectSameHistory({ link, info }: Pick<Master, 'link' | 'info'>): Promise<void> {
  const now = await link.info('server', 'replication');
  const isSame = (field: string): boolean => now.get(field) === info.get(field);
  // A master gets a new replication id without a fork when it creates or frees its backlog.
  const hasForked = !isSame('master_replid') && now.get('second_repl_offset') !== '-1';
  if (!isSame('run_id') || now.get('role') === 'slave' || hasForked)
    throw new RestoreError(
      'UNAVAILABLE',
      `the master at ${link.name} has changed, and may lack writes of the restore`,
    );
}

/** Waits until deleted keys are freed, because they count against maxmemory until then. */
export async function untilFreed(
  { clock, timers }: Pick<Platform, 'clock' | 'timers'>,
  { link, info }: Pick<Master, 'link' | 'info'>,
): Promise<void> {
  if (!(Number(info.get('maxmemory')) > 0)) return;
  const endMs = clock.monotonicMs() + FREEING_LIMIT_MS;
  while (
    Number((await link.info('memory')).get('lazyfree_pending_objects')) > 0 &&
    clock.monotonicMs() < endMs
  )
    await delay(timers, FREEING_PAUSE_MS);
}

function ownersAmong(states: ServerState[], slots: SlotSet | undefined): ServerState[] {
  if (slots === undefined || !states.every(isNode)) return states;
  const owners = new Set(ownersOf(states).filter((_, slot) => slots.has(slot)));
  return states.filter((_, index) => owners.has(index));
}

/** Slots that are not wanted get no master. */
function indexBySlotOf(states: readonly ServerState[], wanted: SlotSet | undefined): Int16Array {
  if (!states.every(isNode)) return new Int16Array(SLOT_COUNT);
  const isWanted = (slot: number): boolean => wanted?.has(slot) ?? true;
  for (const { myself, address } of states) {
    const slot = [...myself.migrating.keys(), ...myself.importing.keys()].find(isWanted);
    if (slot !== undefined)
      throw new RestoreError('UNAVAILABLE', `slot ${slot} is moving at ${formatAddress(address)}`);
  }
  const owners = ownersOf(states).map((owner, slot) => (isWanted(slot) ? owner : NO_OWNER));
  const unowned = owners.findIndex((owner, slot) => owner === NO_OWNER && isWanted(slot));
  if (unowned !== -1) throw new RestoreError('UNAVAILABLE', `slot ${unowned} has no master`);
  return owners;
}
