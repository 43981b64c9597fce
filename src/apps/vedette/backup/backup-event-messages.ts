/** Formats the events of a continuous backup as sentences. Pure. */
import { counted, formatBytes } from '../../../base/text/format.js';
import type { FollowerEvent } from '../../../operations/backup/following/continuous-backup-reporter.js';

export function eventText(event: FollowerEvent): string {
  switch (event.event) {
    case 'following':
      return `Following the ${event.isMaster ? 'master' : 'replica'} ${event.server}`;
    case 'snapshot':
      return `Stored a snapshot of ${event.server} (${formatBytes(event.sizeBytes)})`;
    case 'restorable':
      return `Point-in-time restore is available from ${new Date(event.fromMs).toISOString()}`;
    case 'gap':
      return `The stream of ${event.server} cannot be continued, so the archive has a gap until the next snapshot`;
    case 'deleted':
      return `Deleted ${counted(event.snapshots, 'snapshot')} and ${counted(event.segments, 'segment')} that have expired`;
    case 'standby':
      return 'Another process is backing up these servers. This one takes over when it stops';
    case 'problem':
      return event.text;
  }
}

export function isWarning({ event }: FollowerEvent): boolean {
  return event === 'problem' || event === 'gap';
}
