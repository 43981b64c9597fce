/** The step `copy`, for a source that refuses PSYNC: a copy by SCAN and DUMP while the writers are stopped, and its verification. */
import { retrying, type MigrationContext } from './context.js';
import { Batch } from './copying/snapshot-key-batches.js';
import { FullResyncGuard } from './copying/full-resync-guard.js';
import { loadCommands } from './copying/shard-copier.js';
import { formatDataset, readDataset } from './dataset-identities.js';
import { refuse, unavailable } from './errors.js';
import { SourceIdentity } from './source-identity.js';
import { IndependentKeyCount } from './source/independent-key-count.js';
import { KeyReader, mergedLibraries } from './source/key-reading.js';
import { bytesOf, restoreCommands } from './source/value-reader.js';
import { writeCounters } from './source/write-counters.js';
import { copyAccess } from './target/acl-and-config-copy.js';
import { WriteBatchPipeline } from './target/write-batch-pipeline.js';
import { ImportLock } from './target/import-lock.js';
import { isCompleteCopy, TargetMigrationState, UNVERIFIED } from './target/target-migration-state.js';
import { verify, type Verification } from './verify.js';

/**
 * @param replacesCopy the operator consents to replacing a copy whose data the source may lack
 * @throws MigrationError
 */
export async function copyByScan(context: MigrationContext, replacesCopy = false): Promise<Verification> {
  const { source, target } = context;
  const claim = new ImportLock(context);
  const guard = new FullResyncGuard(context, replacesCopy);
  await retrying(context, () => KeyReader.with(source, (reader) => copyKeys(context, claim, guard, reader)));
  const counters = await retrying(context, () => writeCounters(source));
  const verification = await verify(context);
  if (verification.differenceCount === 0 && counters !== null)
    await retrying(context, async () =>
      (await TargetMigrationState.read(target)).update(0, { scanned: counters }, claim.conditions),
    );
  return verification;
}

async function copyKeys(
  context: MigrationContext,
  claim: ImportLock,
  guard: FullResyncGuard,
  reader: KeyReader,
): Promise<void> {
  const { platform, source, target, onEvent } = context;
  const startMs = platform.clock.monotonicMs();
  const unclaimed = await TargetMigrationState.read(target);
  if (claim.isLost(unclaimed)) refuse('Another `vedette migrate` has taken over the target.');
  const { shards } = reader;
  const isSame = await guard.admit(unclaimed, shards);
  const census = await IndependentKeyCount.take(context);
  await guard.expectReplaceable(unclaimed, shards);
  const keepsFormer = await guard.keepsFormer(unclaimed);
  const origin = new SourceIdentity(source, unclaimed).fieldsFor(shards, isSame);
  const state = await claim.acquire(unclaimed, origin);
  // A follower may have completed its copy between the checks and the claim.
  if (isCompleteCopy(state.records) !== isCompleteCopy(unclaimed.records))
    unavailable('the target has changed');
  await copyAccess(context, state);
  const readPosition = async () => ({ dataset: formatDataset(await readDataset(source, shards)) });
  await claim.beginCopy(state, shards, keepsFormer, {
    scanned: UNVERIFIED,
    ...origin,
    ...(await readPosition()),
  });
  const totalKeys = await source.keyCount(shards);
  const progress = { keys: 0, bytes: 0 };
  const links: WriteBatchPipeline[] = [];
  try {
    for (const { address } of state.shards.masters)
      links.push(await WriteBatchPipeline.open(target.servers, address, claim.conditions));
    const batches = links.map(() => new Batch());
    for await (const { database, keys } of reader.pages()) {
      if (database !== 0) for (const batch of batches) batch.send(['SELECT', String(database)]);
      for (const [index, dump] of (await reader.dump(database, keys)).entries()) {
        if (dump === null) continue;
        const key = keys[index];
        for (const args of restoreCommands(key, dump)) batches[state.shards.indexOf(key)].send(args);
        progress.bytes += key.length + bytesOf(dump);
        progress.keys++;
      }
      await Promise.all(batches.map((batch, shard) => batch.flushTo(links[shard])));
      onEvent({ event: 'copying', totalKeys, ...progress });
    }
    const functions = loadCommands(mergedLibraries(await reader.libraries()).values());
    await Promise.all(links.map((link) => link.send(functions).then(() => link.settle())));
  } finally {
    for (const link of links) link.close();
  }
  for (const text of await reader.evictionWarnings()) onEvent({ event: 'warning', text });
  const ended = { scanEnded: '1', ...(await readPosition()) };
  if (!(await IndependentKeyCount.take(context)).isSameAs(census))
    unavailable('the source has changed during the copy');
  await state.forEachShardInOrder((shard) => state.update(shard, ended, claim.conditions));
  await claim.retentionOf(state).discard();
  onEvent({ event: 'copied', durationMs: Math.round(platform.clock.monotonicMs() - startMs), ...progress });
}
