/** Replaces the data of a fenced source with those of the closed target. */
import { encodeCommands } from '../../../base/resp/command-writer.js';
import { Conversion } from '../../../engine/persistence/rdb/conversion.js';
import { walk } from '../../backup/restoring/dataset.js';
import { Masters, untilFreed } from '../../backup/restoring/masters.js';
import { waitForReplicas } from '../../backup/restoring/replica-wait.js';
import { checkMaster, checkMemory, Needs, versionsByName } from '../../backup/restoring/target-checks.js';
import { beginDownload } from '../../backup/taking/download.js';
import type { ServerState } from '../../backup/taking/server-state.js';
import type { MigrationContext } from '../context.js';
import { asMigrationError, refuse } from '../errors.js';
import type { Side } from '../side.js';
import { FencedWriter } from '../source/fenced-writer.js';
import type { TargetState } from '../target/state.js';
import { copySnapshot } from './batches.js';
import { ownerTest } from './shard-copier.js';

/** Refuses data that the source could not hold, before any of its own are deleted. */
export async function checkCopyBack(
  { platform, source, target }: MigrationContext,
  { shards }: TargetState,
): Promise<void> {
  const nowMs = platform.clock.nowMs();
  const { masters, isCluster } = await source.shards();
  const needs = new Needs(versionsOf(masters), isCluster, nowMs, 'the source');
  const parts = shards.masters.map((master) => ({
    name: target.name,
    slots: null,
    isChecked: false,
    read: () => snapshotOf(target, master),
  }));
  try {
    await walk({ parts }, { pattern: null, nowMs }, { onEntry: (entry) => needs.add(entry) }, needs.contents);
    await withMasters(source, async (opened) => {
      await opened.each((master) => checkMaster(master, needs));
      await checkMemory(opened, needs, null);
    });
  } catch (thrown) {
    const error = asMigrationError(thrown);
    if (error.code === 'UNAVAILABLE') throw error;
    refuse(`The data cannot be copied back to ${source.name}: ${error.message}`);
  }
}

export function copyBack(
  { platform, source, target, onEvent }: MigrationContext,
  state: TargetState,
  isFenced: boolean,
): Promise<void> {
  return withMasters(source, async (masters) => {
    const startMs = platform.clock.monotonicMs();
    const progress = { keys: 0, bytes: 0 };
    const writers = masters.all.map(({ link }) => new FencedWriter(link, isFenced));
    const sinks = writers.map((writer) => ({
      async send(batch: Buffer): Promise<void> {
        // Fails if another process has finished or cancelled this rollback.
        await state.update(0, {});
        await writer.send(batch);
        onEvent({ event: 'copying', totalKeys: state.keyCount, ...progress });
      },
    }));
    for (const writer of writers) await writer.unblockClients();
    for (const sink of sinks) await sink.send(encodeCommands([['FLUSHALL', 'ASYNC']]));
    await masters.each((master) => untilFreed(platform, master));
    const conversion = new Conversion(versionsOf(masters.all), refuse, 'the source');
    for (const [shard, master] of state.shards.masters.entries())
      await copySnapshot(
        snapshotOf(target, master),
        masters,
        sinks,
        conversion,
        progress,
        ownerTest(state.shards, shard),
      );
    await masters.each((master) => waitForReplicas(platform, master));
    await masters.expectNoFailover();
    onEvent({ event: 'copied', durationMs: Math.round(platform.clock.monotonicMs() - startMs), ...progress });
  });
}

async function withMasters(side: Side, use: (masters: Masters) => Promise<void>): Promise<void> {
  const seeds = (await side.shards()).masters.map(({ address }) => address);
  const masters = await Masters.open(side.finder, { ...side.access, seeds });
  await use(masters).finally(() => masters.close());
}

async function* snapshotOf({ servers }: Side, master: ServerState): AsyncIterable<Buffer> {
  const download = await beginDownload(servers, master, new AbortController().signal);
  try {
    yield* download.bytes;
  } finally {
    download.close();
  }
}

function versionsOf(masters: readonly Pick<ServerState, 'info'>[]): number[] {
  return masters
    .map(({ info }) => versionsByName(info))
    .reduce((a, b) => a.filter((version) => b.includes(version)));
}
