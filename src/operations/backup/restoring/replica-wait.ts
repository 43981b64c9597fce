/** Waits until the replicas of a master have the data of a restore. Until then a failover could lose them. */
import { counted } from '../../../base/text/format.js';
import { listedReplicas } from '../../../client/printable-text.js';
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { RestoreError } from './errors.js';
import { expectSameHistory, type Master } from './target-masters.js';
import { textOf } from './target-link.js';

const ROUND_MS = 1000;
/** The wait continues while a replica makes progress. A replica in a full resynchronization shows none until it has loaded the data. */
const PROGRESS_TIMEOUT_MS = 30_000;
const FULL_SYNC_TIMEOUT_MS = 10 * 60_000;

/**
 * As many replicas must confirm as the master had before the restore.
 * @throws RestoreError
 */
export async function waitForReplicas(
  { clock, timers }: Pick<Platform, 'clock' | 'timers'>,
  { link, info }: Pick<Master, 'link' | 'info'>,
): Promise<void> {
  const wanted = listedReplicas(info);
  let goal: number | null = null;
  const reached = new Map<string, number>();
  let progressAtMs = clock.monotonicMs();
  while (wanted.size > 0) {
    const reply = await link.request(['WAIT', String(wanted.size), String(ROUND_MS)]);
    // A user who may not use WAIT sees the offsets of the replicas in INFO.
    if (reply.type === 'error') await delay(timers, ROUND_MS);
    else if (Number(textOf(reply)) >= wanted.size) return;
    await expectSameHistory({ link, info });
    const now = await link.info('replication');
    goal ??= Number(now.get('master_repl_offset'));
    const confirmed = new Set<string>();
    let isInFullSync = false;
    for (const [address, fields] of listedReplicas(now)) {
      const offset: number =
        fields.get('state') === 'online' ? Math.min(goal, Number(fields.get('offset'))) : 0;
      if (offset === goal) confirmed.add(address);
      isInFullSync ||= offset === 0;
      if (offset <= (reached.get(address) ?? 0)) continue;
      reached.set(address, offset);
      progressAtMs = clock.monotonicMs();
    }
    if (confirmed.size >= wanted.size) return;
    if (clock.monotonicMs() - progressAtMs < (isInFullSync ? FULL_SYNC_TIMEOUT_MS : PROGRESS_TIMEOUT_MS))
      continue;
    const silent = [...wanted.keys()].filter((address) => !confirmed.has(address));
    throw new RestoreError(
      'UNCONFIRMED',
      `${link.name} has the data, but only ${confirmed.size} of its ${counted(wanted.size, 'replica')} confirmed them, so a failover could lose them. Repair or stop ${silent.join(', ')}.`,
    );
  }
}
