/**
 * A backup location belongs to one deployment at a time: a group with its dataset id, or servers that continue the last backup's history.
 * The manifests of one deployment have the same `system`.
 *
 * Another source may be its successor after a data loss, and is accepted, because retention keeps the backups of what it lacks. It is
 * refused if the owner still runs, and permanently if it is a clone or has run alongside the owner. Only the operator's consent overrides
 * the latter.
 */
import { formatAddress, parseAddress, type HostAndPort } from '../../client/address.js';
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import { compareDatasets, isSameGroup } from '../../replication/dataset/dataset-comparison.js';
import { shortId, type DatasetIdentity } from '../../replication/dataset/identity.js';
import { BackupError, hasCode } from './errors.js';
import { readCatalog, type Catalog } from './format/catalog.js';
import { ReplicationHistoryTree } from './format/replication-history-tree.js';
import { stagesOf, withoutSlots, type Stage } from './format/dataset-lineage.js';
import { noteTimes, writeNote } from './format/marker-objects.js';
import { identityOfBackup, identityOfSpan } from './format/backup-dataset-identity.js';
import { recipientsOf, systemOf } from './format/snapshots.js';
import type { Origin } from './format/types.js';
import { formatRestorePoint } from './listing/restore-point-overview.js';
import type { BackupLocation } from './backup-location.js';
import { successesOf, type Masters } from './taking/source-masters.js';
import { isNode, readServer, type ServerState } from './taking/server-state.js';
import { SourceConnections } from './taking/source-connections.js';
import { identityOf } from './taking/source-identity.js';

/** A running follower stores a segment at least this often. */
const FOLLOWER_PAUSE_MS = 6000;
const PROBE_LIMIT_MS = 3000;
const LOOPBACK = /^(localhost|127\..*|::1|0\.0\.0\.0)$/;

export interface Claimant {
  readonly machine: Pick<Platform, 'clock' | 'timers' | 'random'>;
  readonly masters: Masters;
  readonly location: BackupLocation;
  /** The operator's consent to replace an owner that does not run. */
  readonly takesOver?: boolean;
}

export interface Claim {
  /** The id of the source's deployment in this location. */
  readonly system: string;
  readonly identity: DatasetIdentity;
  readonly warning: string | null;
}

type SourceRecord = Pick<Stage, 'lastMs' | 'last' | 'manifest' | 'masters'>;

export function originOf(
  masters: Masters,
  states: readonly ServerState[],
  system: string,
  keepMs: number | null,
): Origin {
  // Each machine has its own loopback address.
  const nameOf = (address: HostAndPort): string =>
    formatAddress(address) + (LOOPBACK.test(address.host) ? `@${masters.machineName}` : '');
  const addresses = [...masters.seeds, ...states.flatMap(({ address, replicas }) => [address, ...replicas])];
  return {
    ...masters.description,
    system,
    keepMs,
    masters: states.map(({ address }) => formatAddress(address)),
    addresses: [...new Set(addresses.map(nameOf))],
    ids: states.flatMap(idsOf),
  };
}

/**
 * Claims a backup location for a source.
 * @param follows the source is backed up continuously. Only then may it be a replica that was promoted while its master keeps running.
 * @throws BackupError `FOREIGN` if another deployment owns the location, `KEY` if unencrypted data would go into an encrypted one
 */
export async function claimLocation(
  claimant: Claimant,
  catalog: Catalog,
  follows: boolean,
  signal: AbortSignal,
): Promise<Claim> {
  const { machine, masters, location, takesOver = false } = claimant;
  const recipients = catalog.manifests.map(recipientsOf).findLast(({ length }) => length > 0);
  if (recipients !== undefined && location.encryptor === undefined)
    throw new BackupError(
      'KEY',
      `${location.description} is encrypted for ${recipients.join(', ')}. Pass public keys with ` +
        '--encrypt-to (--backup-encrypt-to for members), or use a new location for unencrypted backups.',
    );
  const states = await masters.readResponding();
  const identity = identityOf(states);
  const traces = sourceRecordsOf(catalog);
  const lastTraces = new Map(traces.map((trace) => [systemOf(trace.manifest), trace]));
  const ownTrace = traces.findLast(
    (trace) => lastTraces.get(systemOf(trace.manifest)) === trace && isSameDeployment(identity, trace.last),
  );
  const system = ownTrace === undefined ? machine.random.hex(16) : systemOf(ownTrace.manifest);
  const newest = traces.at(-1);
  const takeOver = catalog.manifests.findLast(({ origin }) => origin?.isTakeOver === true);
  const isRefused = noteTimes(catalog, 'refused', identity.label?.id).some(
    (atMs) => takeOver === undefined || systemOf(takeOver) !== system || atMs >= takeOver.atMs,
  );
  const refuseBesideOwner = async (evidence: string): Promise<never> => {
    if (!isRefused) await recordRefusal(location, identity, newest?.lastMs ?? 0);
    throw foreignLocationError(location, evidence);
  };
  if (await hasForeignFollower(claimant, catalog, identity, signal))
    await refuseBesideOwner('its continuous backup is running');
  if (newest === undefined) return { system, identity, warning: null };

  const current = traces.filter(({ lastMs }) => lastMs >= (takeOver?.atMs ?? 0));
  const systems = [...new Set(current.map(({ manifest }) => systemOf(manifest)))];
  // The deployment that came first keeps the location.
  const rivals = systems.includes(system) ? systems.slice(0, systems.indexOf(system)) : systems;
  const { addresses } = originOf(masters, states, system, null);
  const isAtFormerAddress = traces.some(({ manifest }) =>
    manifest.origin?.addresses.some((address) => addresses.includes(address)),
  );
  // Without a dataset label a clone looks like a promoted replica, until its original appears.
  const mayBeFailover = isAtFormerAddress && (follows || masters.description.kind !== 'server');
  const mayBeCopy = ownTrace !== undefined && isSameGroup(identity, ownTrace.last) === null && !mayBeFailover;
  for (const trace of [
    ...rivals.flatMap((rival) => lastTraces.get(rival) ?? []),
    ...(mayBeCopy ? [ownTrace] : []),
  ]) {
    // A former address may be another server's by now, so only a source that is new here sends its password there.
    const living = await livingMaster(masters, trace, states, !isAtFormerAddress);
    if (living !== null) await refuseBesideOwner(`its master ${living} still runs`);
  }
  const warning =
    `The source does not continue the backups in ${location.description}, because ${compareDatasets(identity, newest.last).reason}. ` +
    `Their last restore point, ${formatRestorePoint(newest.lastMs)}, is kept until you delete it`;
  // For a one-off backup this warning is the only sign that the server has restarted from an older file.
  const isOlder =
    !follows && identity.label === null && compareDatasets(identity, newest.last).relation === 'lacks-writes';
  if (ownTrace === newest && rivals.length === 0 && systems.length === 1)
    return { system, identity, warning: isOlder ? warning : null };

  const isSuperseded =
    ownTrace !== undefined &&
    current.some(({ manifest, lastMs }) => rivals.includes(systemOf(manifest)) && lastMs > ownTrace.lastMs);
  const blocker =
    ownTrace === undefined && identity.label?.branch.cause === 'separate'
      ? `dataset ${shortId(identity.label.id)} is a clone of a group, or was moved to new names`
      : isSuperseded || (isRefused && ownTrace !== newest)
        ? 'it was backed up here while this source ran too'
        : null;
  if (blocker !== null && !takesOver)
    throw foreignLocationError(
      location,
      blocker,
      ' If this source has replaced that deployment, run `vedette backup` once with --take-over.',
    );
  return { system, identity, warning: ownTrace === undefined || isOlder ? warning : null };
}

export function foreignLocationError(location: BackupLocation, evidence: string, advice = ''): BackupError {
  return new BackupError(
    'FOREIGN',
    `${location.description} holds the backups of another deployment: ${evidence}. Use a separate location for each deployment.${advice}`,
  );
}

/**
 * Whether a source is the deployment of an archived dataset; that alone permits no deletion. Without labels it is enough that one shard
 * continues the history, even after a failover that has lost writes.
 */
export function isSameDeployment(source: DatasetIdentity, archived: DatasetIdentity): boolean {
  const isSame = isSameGroup(source, archived);
  if (isSame !== null || source.label?.branch.cause === 'separate') return isSame === true;
  return withoutSlots(archived).shards.some((shard) => {
    const { relation } = compareDatasets({ ...source, label: null }, { label: null, shards: [shard] });
    return relation === 'contains' || relation === 'lacks-writes';
  });
}

/** Records a refusal, so that the group cannot claim the location while its owner restarts. The refusal holds even if the storage fails. */
export async function recordRefusal(
  location: BackupLocation,
  { label }: DatasetIdentity,
  atMs: number,
): Promise<void> {
  if (label === null) return;
  await writeNote(location, 'refused', atMs, label.id).catch((error: Error) =>
    hasCode(error, 'PLACE') ? undefined : Promise.reject(error),
  );
}

/** What the location knows of its sources, oldest first. Snapshots count even if they are no restore points. */
function sourceRecordsOf(catalog: Catalog): SourceRecord[] {
  const histories = new ReplicationHistoryTree(catalog);
  const snapshots = catalog.manifests.map((manifest) => ({
    lastMs: manifest.atMs,
    last: identityOfBackup(manifest, histories),
    manifest,
    masters: manifest.origin?.masters ?? [],
  }));
  return [...snapshots, ...stagesOf(catalog)].sort((a, b) => a.lastMs - b.lastMs);
}

/** The ids by which releases without dataset identities distinguish sources. */
function idsOf(state: ServerState): string[] {
  return [
    state.replid,
    state.info.get('run_id') ?? state.replid,
    ...(isNode(state) ? [state.myself.id] : []),
  ];
}

/** Looks for a master at a recorded address that still has the recorded dataset, and does not belong to the source. */
async function livingMaster(
  { servers }: Masters,
  trace: SourceRecord,
  ownTrace: readonly ServerState[],
  logsIn: boolean,
): Promise<string | null> {
  const addresses = trace.masters
    .filter((name) => !ownTrace.some(({ address }) => formatAddress(address) === name))
    .flatMap((name) => parseAddress(name, 0) ?? []);
  const probes = new SourceConnections(servers.platform, logsIn ? servers.credentials : {}, PROBE_LIMIT_MS);
  const states = await successesOf(addresses.map((address) => readServer(probes, address))).finally(() =>
    probes.close(),
  );
  const living = states.find(
    (state) =>
      state.isMaster &&
      isSameDeployment(identityOf([state]), trace.last) &&
      !ownTrace.some(({ replid }) => replid === state.replid),
  );
  return living === undefined ? null : formatAddress(living.address);
}

async function hasForeignFollower(
  { machine, masters, location }: Claimant,
  catalog: Catalog,
  identity: DatasetIdentity,
  signal: AbortSignal,
): Promise<boolean> {
  const newestMs = newestForeignMs(catalog, identity);
  if (newestMs === null || machine.clock.nowMs() - newestMs > FOLLOWER_PAUSE_MS) return false;
  await delay(machine.timers, FOLLOWER_PAUSE_MS, signal);
  return (
    (newestForeignMs(await readCatalog(location), identityOf(await masters.readResponding())) ?? 0) > newestMs
  );
}

/** The newest time of the stream, if it is that of another deployment. */
function newestForeignMs(catalog: Catalog, source: DatasetIdentity): number | null {
  const span = catalog.summaries.flatMap(({ spans }) => spans).at(-1);
  if (span === undefined) return null;
  return isSameDeployment(source, identityOfSpan(span, new ReplicationHistoryTree(catalog)))
    ? null
    : span.toMs;
}
