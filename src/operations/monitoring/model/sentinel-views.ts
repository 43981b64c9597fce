/** Reads the fields that a sentinel has for a master, a replica or another sentinel. Pure. */
import { isLocalMachineHost } from '../../../base/platform/ip-address.js';
import { addressIn, numberIn, type Fields } from '../../../client/printable-text.js';
import type { SentinelView } from '../reading/instance-responses.js';
import type { Group, Peer } from './topology.js';

/** An instance that has left a PING without a valid reply for this long will be suspected, however long the timeout is. */
export const OVERDUE_PING_MS = 3000;
/** Sentinels send PING at least once a second. */
const TWO_PINGS_MS = 2000;

/** The disagreement of a sentinel with a master that responds. */
export const SUSPECTS_MASTER = 'considers the master down';

export function viewOf({ response }: Peer, name: string): SentinelView | undefined {
  return response?.masters.find((view) => view.name === name);
}

/** Undefined if the sentinel does not know the instance. */
export function fieldsFor(
  { fields, replicas, sentinels }: SentinelView,
  address: string,
): Fields | undefined {
  return [fields, ...replicas, ...sentinels].find((each) => addressIn(each) === address);
}

/** The addresses of the sentinels that a sentinel counts, but does not list, because they have not proved its password. */
export function unverifiedSentinels({ fields }: SentinelView): string[] {
  return fields.get('unverified-sentinels')?.split(',') ?? [];
}

/** Includes the sentinel itself. */
export function knownSentinelCount(view: SentinelView): number {
  return view.sentinels.length + unverifiedSentinels(view).length + 1;
}

export function flagsOf(fields: Fields): string[] {
  return (fields.get('flags') ?? '').split(',');
}

/** Such a sentinel replies INPROG to SENTINEL FAILOVER. */
export function isFailingOver({ fields }: SentinelView): boolean {
  return flagsOf(fields).includes('failover_in_progress');
}

/** The sentinels that run a failover, and have not promoted a replica yet. */
export function pendingLeadersOf(group: Group): Peer[] {
  return watchersOf(group)
    .filter(({ view }) => isFailingOver(view) && view.master === addressIn(view.fields))
    .map(({ sentinel }) => sentinel);
}

/** Whether a sentinel's fields for a master describe a replica at a loopback address. */
export function isLocalReplica(fields: Fields): boolean {
  return fields.get('role-reported') === 'slave' && isLocalMachineHost(fields.get('ip') ?? '');
}

export function isReached(fields: Fields): boolean {
  if ((numberIn(fields, 'last-ping-sent') ?? 0) > OVERDUE_PING_MS || isPingRefused(fields)) return false;
  return !flagsOf(fields).some((flag) => flag === 's_down' || flag === 'disconnected');
}

/** Whether an instance replies to a sentinel's PING, but with an error. */
export function isPingRefused(fields: Fields, forMs?: number): boolean {
  const ageOf = (name: string): number => numberIn(fields, name) ?? NaN;
  const refusedMs = ageOf('last-ok-ping-reply') - ageOf('last-ping-reply');
  return refusedMs > (forMs ?? Math.min(ageOf('down-after-milliseconds'), TWO_PINGS_MS));
}

/** Another sentinel still announces itself, although it has not replied at its announced address for longer. */
export function isHeardButUnreachable(fields: Fields): boolean {
  const helloMs = numberIn(fields, 'last-hello-message') ?? Infinity;
  return helloMs < OVERDUE_PING_MS && (numberIn(fields, 'last-ping-reply') ?? 0) > helloMs + OVERDUE_PING_MS;
}

/** The sentinels that respond, and monitor a master of this name. */
export function watchersOf({ name, voters }: Group): { sentinel: Peer; view: SentinelView }[] {
  return voters.flatMap((sentinel) => {
    const view = viewOf(sentinel, name);
    return view === undefined ? [] : { sentinel, view };
  });
}

export function isWatched(group: Group): boolean {
  return group.electors === 'sentinels' && watchersOf(group).length > 0;
}
