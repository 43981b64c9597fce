/** The timestamps of an archive never go back, because a restore assumes that the latest time has the newest data. */
import type { Clock } from '../../../base/platform/platform.js';
import type { ArchiveContents } from './types.js';

/** The machine's clock, except while that is behind the archive: then this one continues from the archive's time at half speed. */
export function archiveClock(clock: Clock, { manifests, summaries }: ArchiveContents): Clock {
  const times = [
    ...manifests.map(({ atMs }) => atMs),
    ...summaries.flatMap(({ spans }) => spans.map(({ toMs }) => toMs)),
  ];
  let lastMs = times.reduce((latest, atMs) => Math.max(latest, atMs + 1), 0);
  let readAtMs = clock.monotonicMs();
  return {
    monotonicMs: () => clock.monotonicMs(),
    utcOffsetMs: (atMs) => clock.utcOffsetMs(atMs),
    nowMs() {
      const [nowMs, monotonicMs] = [clock.nowMs(), clock.monotonicMs()];
      lastMs = nowMs >= Math.floor(lastMs) ? nowMs : lastMs + (monotonicMs - readAtMs) / 2;
      readAtMs = monotonicMs;
      return Math.floor(lastMs);
    },
  };
}
