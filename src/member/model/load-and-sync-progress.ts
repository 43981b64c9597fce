/** Describes the progress of a server's load or full resynchronization. Pure. */
import { formatBytes, formatDuration } from '../../base/text/format.js';
import { numberIn, type Fields } from '../../client/printable-text.js';

/**
 * A text such as `loaded 40% of 1.2 GB, about 12 s left`. Null if the server is neither loading nor resynchronizing, or does not report
 * progress.
 */
export function progressIn(info: Fields | undefined): string | null {
  const totalBytes = numberIn(info, 'loading_total_bytes') ?? 0;
  if (totalBytes > 0) {
    const percent = Math.floor((100 * (numberIn(info, 'loading_loaded_bytes') ?? 0)) / totalBytes);
    return `loaded ${percent}% of ${formatBytes(totalBytes)}${timeLeft(info, 'loading_eta_seconds')}`;
  }
  const copiedBytes = numberIn(info, 'master_sync_read_bytes');
  if (copiedBytes === null) return null;
  const percent = Math.floor(numberIn(info, 'master_sync_keys_perc') ?? 0);
  const keys = percent > 0 ? ` with ${percent}% of the keys` : '';
  return `copied ${formatBytes(copiedBytes)}${keys}${timeLeft(info, 'master_sync_eta_seconds')}`;
}

function timeLeft(info: Fields | undefined, field: string): string {
  const seconds = numberIn(info, field) ?? -1;
  return seconds > 0 ? `, about ${formatDuration(1000 * seconds)} left` : '';
}
