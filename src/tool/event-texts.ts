/**
 * Describes the main steps of a failover in plain words. Other events are for readers who know Sentinel's events and
 * the logs of a cluster. Pure.
 */
import type { Sighting } from '../topologies/sighting.js';

/** Returns the text for an event from its detail; null: the event is not shown. */
type Wording = (detail: string) => string | null;

const unchanged: Wording = (detail) => detail;

const TEXTS: ReadonlyMap<string, Wording> = new Map<string, Wording>([
  // Faults, the master that a client finds, and its counter.
  ...['exit', 'paused', 'resumed', 'restarted', 'master', 'counter'].map(
    (event) => [event, unchanged] as const,
  ),

  // Events of Sentinel.
  ['+sdown', (detail) => (isMaster(detail) ? `${addressIn(detail)} does not answer` : null)],
  ['+down-when-refused', (detail) => `${addressIn(detail)} is dead`],
  ['-down-when-refused', () => 'masters die in turn: the timeout applies'],
  ['-sdown', (detail) => `${addressIn(detail)} answers again`],
  ['+odown', (detail) => `enough sentinels agree (${/\d+\/\d+$/.exec(detail)?.[0] ?? 'quorum'})`],
  ['+elected-leader', () => 'leads the failover'],
  ['+selected-slave', (detail) => `${addressIn(detail)} is to take over`],
  ['+promoted-slave', (detail) => `${addressIn(detail)} is a master now`],
  ['+switch-master', (detail) => `clients are sent to ${addressIn(detail)}`],
  ['+failover-end', () => 'all replicas follow it'],
  ['+failover-end-for-timeout', () => 'not all replicas follow it yet'],
  ['-failover-abort-not-elected', () => 'not enough votes: next try soon'],
  ['-failover-abort-no-good-slave', () => 'no replica can take over'],
  ['-failover-abort-slave-timeout', () => 'the replica did not take over'],
  ['+convert-to-slave', (detail) => `${addressIn(detail)} becomes a replica`],
  ['+tilt', () => 'waits: its clock has jumped'],

  // Events of a cluster.
  ['pfail', (detail) => `${detail} does not answer`],
  ['fail', (detail) => `most masters agree: ${detail} is down`],
  ['manual-failover', () => 'is asked to take over'],
  ['election-held-back', unchanged],
  ['election-started', (detail) => `asks for votes (${detail})`],
  ['promoted', () => 'has won and is a master now'],
  ['follows', (detail) => `is a replica of ${detail} now`],
  ['recovered', (detail) => `${detail} answers again`],
]);

/** Returns null for an event that is not one of the main steps. */
export function textOfEvent({ event, detail }: Sighting): string | null {
  // The text behind @ names the master, which is always the same one.
  return TEXTS.get(event)?.(detail.split(' @ ')[0]!) ?? null;
}

function isMaster(detail: string): boolean {
  return detail.startsWith('master ');
}

/**
 * The last address in the detail, for example in `slave 127.0.0.1:6381 127.0.0.1 6381` or `master mymaster 127.0.0.1
 * 6379 #quorum 2/2`.
 */
function addressIn(detail: string): string {
  const [host, port] = detail.replace(/ #.*/, '').split(' ').slice(-2);
  return `${host}:${port}`;
}
