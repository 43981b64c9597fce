/** Rules about what the machines provide: disk space, clocks and TLS files. */
import { formatBytes, formatDuration } from '../../../../base/text/format.js';
import { numberIn, type Fields } from '../../../../client/printable-text.js';
import { advice } from '../advice/step.js';
import { certificateExpiries } from '../certificate-expiry.js';
import { allServers, instancesOf, serversOf, type Group } from '../topology.js';
import type { AssessmentContext, Explanations } from './rule.js';

/** The tolerated clock skew, because expiry times are usually given in seconds. */
const MAX_CLOCK_DIFFERENCE_MS = 1000;
/** How long before its expiry a certificate is reported: enough for a manual renewal. conf/alerts.yml has the same time. */
const CERTIFICATE_NOTICE_MS = 14 * 24 * 60 * 60 * 1000;

export function* smallDisks(group: Group): Explanations {
  for (const { address, response } of serversOf(group)) {
    const info = response?.info;
    const freeBytes = numberIn(info, 'aof_disk_free_bytes');
    const neededBytes = neededBytesOf(info, group.master.response?.info);
    if (freeBytes === null || freeBytes >= neededBytes) continue;
    yield {
      title: 'A disk has too little space for an AOF rewrite or a full resynchronization',
      members: [address],
      reason: `It has ${formatBytes(freeBytes)} free, and may need ${formatBytes(neededBytes)}. A server with a full disk accepts no writes.`,
      commands: [advice('Enlarge that disk, or remove other files from it.')],
    };
  }
}

/** The log grows until its rewrite, and the old files stay until the new snapshot is complete. */
function neededBytesOf(info: Fields | undefined, master: Fields | undefined): number {
  const own = (field: string): number => numberIn(info, field) ?? 0;
  const growthBytes = Math.max(0, own('aof_next_rewrite_size') - own('aof_current_size'));
  const snapshotBytes = Math.max(snapshotBytesOf(info), snapshotBytesOf(master));
  const writtenBytes =
    own('aof_rewrite_in_progress') === 1
      ? (snapshotBytes * own('current_fork_perc')) / 100
      : own('master_sync_read_bytes');
  return growthBytes + Math.max(0, snapshotBytes - writtenBytes);
}

/** A snapshot is seldom larger than the data in memory, or than the log that has made them. */
function snapshotBytesOf(info: Fields | undefined): number {
  return Math.min(numberIn(info, 'used_memory') ?? 0, numberIn(info, 'aof_current_size') ?? Infinity);
}

export function* differentClocks({ readings, topology }: AssessmentContext): Explanations {
  // A server has read its clock between the request and now, so a slow response is not mistaken for a wrong clock.
  const clocks = allServers(topology).flatMap(({ address, response }) => {
    const microseconds = numberIn(response?.info, 'server_time_usec');
    if (response === null || microseconds === null) return [];
    const minAheadMs = microseconds / 1000 - readings.timeMs;
    const maxAheadMs = microseconds / 1000 - (response.atMs + readings.clockShiftMs);
    return { address, minAheadMs, maxAheadMs };
  });
  if (clocks.length < 2) return;
  const fastest = clocks.reduce((a, b) => (b.minAheadMs > a.minAheadMs ? b : a));
  const slowest = clocks.reduce((a, b) => (b.maxAheadMs < a.maxAheadMs ? b : a));
  if (fastest.minAheadMs - slowest.maxAheadMs <= MAX_CLOCK_DIFFERENCE_MS) return;
  yield {
    title: 'Clocks differ by more than a second',
    members: [fastest.address, slowest.address],
    reason:
      'After a failover keys may expire too early or too late. Synchronize the clocks, for example with NTP.',
  };
}

export function* certificates({ readings, topology, adviceWriter }: AssessmentContext): Explanations {
  for (const instance of [...instancesOf(topology), ...(topology.ports ?? [])]) {
    const { address, response } = instance;
    if (response === null) continue;
    for (const { use, leftMs } of certificateExpiries(response.info, readings.timeMs)) {
      if (leftMs > CERTIFICATE_NOTICE_MS) continue;
      const directive = use === 'server' ? 'tls-cert-file' : `tls-${use}-cert-file`;
      yield {
        title:
          leftMs > 0 ? `A certificate expires in ${formatDuration(leftMs)}` : 'A certificate has expired',
        members: [address],
        reason: `New connections fail without a valid ${directive}, including those of a failover. Renew the file.`,
        commands: [adviceWriter.renew(instance, directive)],
      };
    }
    if (response.info.has('tls_files_refused'))
      yield {
        title: 'Changed TLS files cannot be used',
        members: [address],
        reason: `The previous files stay in use, but only until a restart. ${response.info.get('tls_files_refused')}`,
        commands: [advice('Correct the files before anything restarts.')],
      };
  }
}
