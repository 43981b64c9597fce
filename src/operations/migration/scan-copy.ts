/** The step `copy`, for a source that refuses PSYNC: a copy by SCAN and DUMP while the writers are stopped, and its verification. */
import { dataCommands } from '../../engine/commands/index.js';
import { CommandTable } from '../../engine/server/dispatch/command-table.js';
import { commandUseOf } from './checking/command-use.js';
import { retrying, type MigrationContext } from './context.js';
import { Batch } from './copying/batches.js';
import { CopyGuard } from './copying/copy-guard.js';
import { loadCommands } from './copying/shard-copier.js';
import { refuse, unavailable } from './errors.js';
import { SourceIdentity } from './identity.js';
import type { Side } from './side.js';
import { Census } from './source/census.js';
import { KeyReader, mergedLibraries } from './source/key-reading.js';
import { bytesOf, restoreCommands } from './source/value-reader.js';
import { copyAccess } from './target/access-copy.js';
import { BatchLink } from './target/batch-link.js';
import { ImportClaim } from './target/import-claim.js';
import { isCompleteCopy, TargetState, UNVERIFIED } from './target/state.js';
import { verify, type Verification } from './verify.js';

/** The table lacks these writes, and those of modules. */
const OTHER_WRITES = /^(restore|migrate|function\|(load|delete|flush|restore))|\./;

/** @param replacesCopy the operator consents to replacing a copy whose data the source may lack @throws MigrationError */
export async function copyByScan(context: MigrationContext, replacesCopy = false): Promise<Verification> {
  const { source, target } = context;
  const claim = new ImportClaim(context);
  const guard = new CopyGuard(context, replacesCopy);
  await retrying(context, () => KeyReader.with(source, (reader) => copyKeys(context, claim, guard, reader)));
  const counters = await retrying(context, () => writeCounters(source));
  const verification = await verify(context);
  if (verification.differenceCount === 0 && counters !== null)
    await retrying(context, async () =>
      (await TargetState.read(target)).update(0, { scanned: counters }, claim.conditions),
    );
  return verification;
}

/** A digest that changes with every write to the source. Null if the source hides its statistics. */
export async function writeCounters(source: Side): Promise<string | null> {
  const table = new CommandTable();
  table.register(dataCommands);
  const { masters } = await source.shards();
  const uses = commandUseOf(
    await Promise.all(masters.map(({ address }) => source.info(address, 'commandstats'))),
  );
  const writes = uses.filter(({ name }) => table.findFull(name)?.isWrite ?? OTHER_WRITES.test(name));
  const runs = masters.map(({ info }) => info.get('run_id'));
  return uses.length === 0 ? null : source.platform.hash.sha256Hex(JSON.stringify([runs, writes]));
}

async function copyKeys(
  context: MigrationContext,
  claim: ImportClaim,
  guard: CopyGuard,
  reader: KeyReader,
): Promise<void> {
  const { platform, source, target, onEvent } = context;
  const startMs = platform.clock.monotonicMs();
  const unclaimed = await TargetState.read(target);
  if (claim.isLost(unclaimed)) refuse('Another `vedette migrate` has taken over the target.');
  const { shards } = reader;
  const match = await guard.admit(unclaimed, shards);
  const census = await Census.take(context);
  await guard.expectReplaceable(unclaimed, shards);
  const keepsFormer = await guard.keepsFormer(unclaimed);
  const origin = new SourceIdentity(source, unclaimed).fieldsFor(shards, match !== 'other');
  const state = await claim.take(unclaimed, origin);
  // A follower may have completed its copy between the checks and the claim.
  if (isCompleteCopy(state.records) !== isCompleteCopy(unclaimed.records))
    unavailable('the target has changed');
  await copyAccess(context, state);
  await claim.beginCopy(state, shards, keepsFormer, { scanned: UNVERIFIED, ...origin });
  const totalKeys = await source.keyCount(shards);
  const progress = { keys: 0, bytes: 0 };
  const counts = shards.masters.map(() => 0);
  const links: BatchLink[] = [];
  try {
    for (const { address } of state.shards.masters)
      links.push(await BatchLink.open(target.servers, address, claim.conditions));
    const batches = links.map(() => new Batch());
    for await (const { shard: stream, database, keys } of reader.pages()) {
      if (database !== 0) for (const batch of batches) batch.send(['SELECT', String(database)]);
      for (const [index, dump] of (await reader.dump(database, keys)).entries()) {
        if (dump === null) continue;
        const key = keys[index];
        for (const words of restoreCommands(key, dump)) batches[state.shards.indexOf(key)].send(words);
        progress.bytes += key.length + bytesOf(dump);
        progress.keys++;
        counts[stream]++;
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
  for (const [stream, count] of counts.entries()) guard.expectKeys(shards, stream, count);
  if (!(await Census.take(context)).isSameAs(census)) unavailable('the source has changed during the copy');
  await state.inOrder((shard) => state.update(shard, { scanEnded: '1' }, claim.conditions));
  await claim.retentionOf(state).discard();
  onEvent({ event: 'copied', durationMs: Math.round(platform.clock.monotonicMs() - startMs), ...progress });
}
