/** `cutover --source-lost`: makes sure that the recorded source is silent, and leaves the target with one complete copy. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import { ClientError } from '../../client/errors.js';
import type { MigrationRecord } from '../../instance/migration/migration-record.js';
import { BackupError } from '../backup/errors.js';
import type { MigrationContext } from './context.js';
import { asMigrationError, refuse } from './errors.js';
import type { FenceOptions } from './source-fencing.js';
import { recordedAddresses } from './source-identity.js';
import type { MigrationSide } from './migration-side.js';
import { parseTopology } from './source/topology-detection.js';
import { ImportLock } from './target/import-lock.js';
import { fallbackRecords } from './target/previous-import-retention.js';
import { isCompleteCopy, TargetMigrationState } from './target/target-migration-state.js';

/**
 * Resolves to the state of the target, which the caller then opens.
 * @param isClone the source belongs to another target, so it may keep running
 * @throws MigrationError
 */
export async function prepareWithoutSource(
  context: MigrationContext,
  options: FenceOptions,
  isClone: boolean,
): Promise<TargetMigrationState> {
  const { source, target, onEvent } = context;
  const state = await TargetMigrationState.read(target);
  const { phase, aborted } = state.first;
  if (aborted !== undefined || (!isClone && state.records.some((record) => record.phase === undefined)))
    refuse('The target has no complete copy. Empty it with `vedette migrate abort`.');
  const records = phase === 'importing' ? fallbackRecords(state) : state.records;
  const seedsOf = ({ topology }: MigrationRecord): readonly HostAndPort[] =>
    parseTopology(topology)?.seeds ?? [];
  const seeds = [...source.access.seeds, ...seedsOf(state.first), ...seedsOf(records[0])];
  if (!isClone) await expectSilence(context, seeds, options, '');
  if (!isClone && !options.ignoresUnreachable)
    await expectSilence(
      context,
      [state.first, records[0]].flatMap(recordedAddresses),
      options,
      ' If that server no longer belongs to the source, add --ignore-unreachable.',
    );
  if (phase === 'rolled-back' || phase === 'releasing')
    onEvent({
      event: 'warning',
      text: 'The target lacks the writes that the source has accepted since the rollback.',
    });
  if (phase !== 'importing') return state;
  if (!isCompleteCopy(records))
    refuse(
      'The full copy is not complete, so the target lacks keys. Restore the source and run `vedette migrate follow`, or delete the copy with `vedette migrate abort`.',
    );
  const failure = records.find((record) => record.failure !== undefined)?.failure;
  if (failure !== undefined)
    onEvent({ event: 'warning', text: `The copy ends at a write that has failed: ${failure}` });
  if (!state.hasRetainedKeys) return state;
  if (records !== state.records)
    onEvent({
      event: 'notice',
      text: 'The new full copy is not complete, so the target returns to the former one, without the later writes.',
    });
  const claim = new ImportLock(context);
  const claimed = await claim.acquire(state);
  await claim.retentionOf(claimed).settle();
  return claimed;
}

async function expectSilence(
  { source }: MigrationContext,
  addresses: readonly HostAndPort[],
  { ignoresUnreachable }: FenceOptions,
  advice: string,
): Promise<void> {
  const states = await Promise.all(addresses.map((address) => probe(source, address)));
  const [responding, stalled] = (['answers', 'stalled'] as const).map((state) => states.indexOf(state));
  const need = '--source-lost needs all servers and sentinels of the source stopped.';
  if (responding !== -1) refuse(`${formatAddress(addresses[responding])} still answers. ${need}${advice}`);
  if (stalled !== -1 && !ignoresUnreachable)
    refuse(
      `${formatAddress(addresses[stalled])} accepts connections, and may only be stalled. ${need} If it is stopped, add --ignore-unreachable.`,
    );
}

/** Probes a source server. The kernel accepts connections for a stalled process, whereas a forwarder without a server closes them. */
async function probe(
  { servers }: MigrationSide,
  address: HostAndPort,
): Promise<'answers' | 'stalled' | 'silent'> {
  try {
    await servers.pipeline(address, [['PING']]);
    return 'answers';
  } catch (thrown) {
    if (asMigrationError(thrown).code !== 'UNAVAILABLE') return 'answers';
    const cause = thrown instanceof BackupError ? thrown.cause : undefined;
    const hasTimedOut = cause instanceof ClientError && cause.code === 'TIMEOUT';
    return hasTimedOut && (await acceptsConnections(servers, address)) ? 'stalled' : 'silent';
  }
}

/** Whether an address accepts TCP connections. TLS is not used, because a stalled process completes no handshake. */
function acceptsConnections(
  { platform, timeoutMs }: MigrationSide['servers'],
  address: HostAndPort,
): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = new ClientConnection(platform, { address, connectTimeoutMs: 2 * timeoutMs });
    const limit = platform.timers.after(timeoutMs, () => settle(connection.isShakingHands));
    const settle = (isAccepted: boolean): void => {
      resolve(isAccepted);
      limit.cancel();
      connection.close();
    };
    connection.on('ready', () => settle(true));
    connection.on('close', () => settle(false));
  });
}
