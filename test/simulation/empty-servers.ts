/**
 * Two of the three servers of a manually configured durable group restart without their disks, and with their original configuration. The
 * third has the data, and reaches them sooner or later. An application appends to one list at whichever server leads.
 *
 * - `known-dataset`: once the third server is reachable, no reply lacks the writes from before the loss. The exception is a new group
 *   that has had writes, and has outlasted the window of a restarted master before that.
 * - `kept-writes`: a new group that yields saves its writes in a file.
 * - `documented-recovery`: after ACCEPT-LOSS at the third server, the group serves the earlier writes.
 */
import { WINDOW_MS } from '../../src/failover/restart-window.js';
import { SERVER_PORT } from '../simulator/world/simulated-sentinels.js';
import { Voters } from './bursts/voters.js';

const KEY = 'writes';
const STEP_MS = 100;
/** The third server reconnects, and the new master reacts, within this time. */
const CONTACT_MS = 2500;
/** Longer than a master stands aside for a replica that has stopped connecting. */
const OBSERVATION_MS = 25_000;
const RECOVERY_MS = 30_000;

export interface EmptyServersPlan {
  readonly seed: number;
  readonly shape: 'three' | 'directed' | 'sentinels' | 'shard';
  /** How long after the empty servers the third one starts; null if it has kept running. */
  readonly delayMs: number | null;
  /** The application writes before the third server is back. */
  readonly writesEarly: boolean;
}

export function runEmptyServers(plan: EmptyServersPlan): { rule: string; report: string } | null {
  const { seed, shape, delayMs, writesEarly } = plan;
  const directives = ['repl-diskless-sync-delay 0'];
  const world = new Voters({ seed, shape, fsync: 'always', slowestSyncMs: 5, barred: null, directives });
  const violation = (rule: string, text: string) => ({
    rule,
    report: `${text} (${world.describe()}) in ${JSON.stringify(plan)}`,
  });
  /** The lengths of the list in the replies so far. It has two elements at the loss, so 1 comes only from an empty dataset. */
  const lengths: number[] = [];
  const appendFor = (durationMs: number): number[] => {
    const first = lengths.length;
    for (const endMs = world.nowMs + durationMs; world.nowMs < endMs; world.advance(STEP_MS))
      for (const name of world.masters)
        world.send(name, ['RPUSH', KEY, 'new'], (reply) => typeof reply === 'number' && lengths.push(reply));
    return lengths.slice(first);
  };

  world.untilHolds(() => world.stateOf('a')?.status().leadership?.survivesFailure === true, RECOVERY_MS);
  world.untilHolds(() => world.call('a', 'RPUSH', KEY, 'old', 'old') === 2);
  world.advance(2 * WINDOW_MS);
  if (delayMs !== null) world.kill('c');
  // The kernel resets the connections of a killed process, as when a container restarts.
  for (const name of 'ab') world.kill(name);
  // By then a replica's first, quick retries are over.
  world.advance(1500 + (seed % 10) * STEP_MS);
  for (const name of 'ab') world.member(name).replaceMachine();
  for (const name of 'ab') world.start(name);

  if (delayMs !== null) {
    if (writesEarly) appendFor(delayMs);
    else world.advance(delayMs);
    world.start('c');
    world.advance(CONTACT_MS);
  }
  const hasEarlyWrites = lengths.length > 0;
  if (hasEarlyWrites && delayMs !== null && delayMs + CONTACT_MS > WINDOW_MS)
    return appendFor(1000).length > 0 ? null : violation('kept-writes', 'an established group has stopped');
  appendFor(OBSERVATION_MS);
  const served = world.masters.filter((name) => world.call(name, 'LINDEX', KEY, 0) === 'new');
  if (served.length > 0 || (!hasEarlyWrites && lengths.includes(1)))
    return violation('known-dataset', 'the empty servers have served the dataset without its writes');

  if (shape === 'shard') world.call('c', 'CLUSTER', 'FAILOVER', 'TAKEOVER', 'ACCEPT-LOSS');
  else world.call('c', 'FAILOVER', 'ACCEPT-LOSS');
  if (shape !== 'shard')
    for (const name of 'ab') world.call(name, 'REPLICAOF', world.address('c'), SERVER_PORT);
  const hasRecovered = (): boolean => world.stateOf('c')?.status().leadership?.survivesFailure === true;
  for (const endMs = world.nowMs + RECOVERY_MS; !hasRecovered(); world.advance(STEP_MS))
    if (world.nowMs > endMs) return violation('documented-recovery', 'the group has not recovered');
  if (world.call('c', 'LINDEX', KEY, 0) !== 'old')
    return violation('known-dataset', 'the old writes are gone');
  if (hasEarlyWrites && !world.filesOf('a').some(([path]) => /(lost|replaced)-data/.test(path)))
    return violation('kept-writes', 'the writes of the new group are in no file');
  return null;
}
