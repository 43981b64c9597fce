/** Finds out how an AOF relates to a master's history, and prepares its truncation. A starting server and a running one share this. */
import type { RewindPoints } from '../../failover/durable/rewind-points.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import { AofPositionSearch, type AofPoint } from '../../engine/persistence/aof/aof-position-search.js';
import { AofTail } from '../../engine/persistence/aof/aof-tail.js';
import type { AofEnd } from '../../engine/persistence/aof/replication-offset-marks.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Server } from '../../engine/server/server.js';

export interface Truncation {
  readonly kind: 'cut';
  readonly point: AofPoint;
  readonly tail: AofTail;
  readonly end: AofEnd;
  readonly changesData: boolean;
  /** The last position of the untruncated AOF, and whether its last write is complete. */
  readonly latest: StreamPosition;
  readonly isComplete: boolean;
}

export type RewindPlan =
  | Truncation
  /** The AOF has not diverged from the master's history. */
  | { readonly kind: 'needless' }
  /** The master is about to allow the truncation. */
  | { readonly kind: 'wait' }
  /** The master can continue from no position of the log. */
  | { readonly kind: 'unshared'; readonly reason: string; readonly latest: StreamPosition }
  | { readonly kind: 'barred'; readonly reason: string };

export function planRewind(
  server: Server,
  aof: Aof,
  offer: RewindPoints,
  done: (plan: RewindPlan) => void,
): void {
  const { directory } = aof;
  const search = new AofPositionSearch(server, directory, {
    accepts: (position) => position.term !== undefined && offer.resumesFrom(position),
    endsAt: ({ term }) => term === offer.storedTerm,
  });
  const refuse = (reason: string): void => done({ kind: 'barred', reason });
  search.run((error) => {
    const { found: point, latest, hasLaterCommands: changesData, isComplete } = search;
    if (error !== null || latest === null) return refuse(error ?? 'the AOF has no replication position');
    if (point === null)
      return done({
        kind: 'unshared',
        reason: 'the master cannot continue from any position of this AOF',
        latest,
      });
    const { position } = point;
    if ((position === latest && !changesData) || !offer.supersedes(offer.positionOf(latest).term))
      return done({ kind: 'needless' });
    // The record of a later term may have committed earlier writes, so it counts like a write.
    const isTooEarly = (changesData || position.term !== latest.term) && !offer.allowsTruncationAt(position);
    if (isTooEarly && offer.fields.isSettling) return done({ kind: 'wait' });
    const tail = new AofTail(server, directory, point);
    const finish = (wouldLoseWrites: boolean): void => {
      if (wouldLoseWrites) refuse('its later writes cannot be saved');
      else if (isTooEarly) refuse('too few other servers have the writes after the last shared mark');
      else done({ kind: 'cut', point, tail, end: search.endAt(point), changesData, latest, isComplete });
    };
    if (!search.hasLaterWrites) return finish(false);
    const loss = offer.hasAcceptedLossSince(position)
      ? "The group has accepted the loss of this server's last writes, which may have been acknowledged."
      : offer.lacksAcknowledged(search.firstLaterWrite, aof.watermark.acknowledged)
        ? 'The master lacks writes that this server had acknowledged to clients.'
        : null;
    const cause = loss ?? 'The rewind drops writes that are not known to be acknowledged.';
    // Save the writes even if the rewind turns out to be barred, because a full resynchronization would drop them too.
    directory.rescuedFiles.saveRewoundWrites(
      loss === null ? 'diverged' : 'lost',
      tail,
      offer.fields.term.number,
      position.offset,
      cause,
      (problem) => {
        if (problem !== null) server.log.warning(`${cause} ${problem}`);
        finish(problem !== null && loss !== null);
      },
    );
  });
}

export function describeTruncation({ point, changesData }: Truncation): string {
  const detail = changesData ? 'The writes after it are dropped.' : 'No data have changed since.';
  return `Rewinding to offset ${point.position.offset}, the last one that this AOF shares with the master. ${detail}`;
}
