/** Replaces the data of a fenced source with those of the closed target. */
import { encodeCommands } from '../../../base/resp/command-writer.js';
import type { InfoFields } from '../../../client/info.js';
import { fieldsOf } from '../../../client/reply.js';
import { DEFAULT_RDB_VERSION } from '../../../data/rdb/format.js';
import { ValueConversion } from '../../../engine/persistence/rdb/value-conversion.js';
import { TargetMasters, untilFreed } from '../../backup/restoring/target-masters.js';
import { waitForReplicas } from '../../backup/restoring/replica-wait.js';
import { versionsByName } from '../../backup/restoring/target-checks.js';
import type { TargetLink } from '../../backup/restoring/target-link.js';
import { beginDownload } from '../../backup/taking/download.js';
import type { ServerState } from '../../backup/taking/server-state.js';
import type { Args } from '../../backup/taking/source-connections.js';
import { expectNoInterruption, type MigrationContext } from '../context.js';
import { refuse } from '../errors.js';
import type { MigrationSide } from '../migration-side.js';
import { FencedWriter } from '../source/fenced-writer.js';
import { keysAt } from '../source/key-counts.js';
import { releaseOf } from '../source/legacy-redis-versions.js';
import type { TargetMigrationState } from '../target/target-migration-state.js';
import { copySnapshot } from './snapshot-key-batches.js';
import { ownerTest } from './shard-copier.js';

/** FLUSHALL also saves an empty snapshot, so it is only used if the source refuses FLUSHDB. */
export type FlushCommand = 'FLUSHDB' | 'FLUSHALL';

/** @param fence the commands that fence the source; null if its writers are stopped instead */
export function copyBack(
  context: MigrationContext,
  state: TargetMigrationState,
  fence: readonly Args[] | null,
  flush: FlushCommand,
): Promise<void> {
  const { platform, source, target, onEvent } = context;
  return withMasters(source, async (masters) => {
    const startMs = platform.clock.monotonicMs();
    const progress = { keys: 0, bytes: 0 };
    const writers = masters.all.map(({ link, info }) => new FencedWriter(link, fence, !isCurrent(info)));
    const sinks = writers.map((writer) => ({
      async send(batch: Buffer): Promise<void> {
        expectNoInterruption(context);
        // Fails if another process has finished or canceled this rollback.
        await state.update(0, {});
        await writer.send(batch);
        onEvent({ event: 'copying', totalKeys: state.keyCount, ...progress });
      },
    }));
    const maxPayloadBytes = await maxPayloadBytesOf(source);
    for (const [index, { link }] of masters.all.entries())
      await sinks[index].send(await emptying(link, flush));
    await masters.each((master) => untilFreed(platform, master));
    const conversion = new ValueConversion(versionsOf(masters.all), refuse, 'the source', maxPayloadBytes);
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

/** The largest payload that the source accepts in a batch. A larger collection is sent as commands. */
export async function maxPayloadBytesOf(source: MigrationSide): Promise<number> {
  let limitBytes = Infinity;
  for (const { address, info } of (await source.shards()).masters) {
    if (!isCurrent(info)) return 0;
    const [reply] = await source.servers.pipeline(address, [
      ['CONFIG', 'GET', 'proto-max-bulk-len', 'client-query-buffer-limit'],
    ]);
    for (const value of fieldsOf(reply)?.values() ?? []) limitBytes = Math.min(limitBytes, Number(value));
  }
  return limitBytes / 2;
}

async function emptying(link: TargetLink, flush: FlushCommand): Promise<Buffer> {
  if (flush === 'FLUSHALL') return encodeCommands([[flush, 'ASYNC']]);
  const others = [...(await keysAt(link)).byDatabase.keys()].filter((database) => database > 0);
  return encodeCommands([
    [flush, 'ASYNC'],
    ...others.flatMap((database) => [
      ['SELECT', String(database)],
      [flush, 'ASYNC'],
    ]),
  ]);
}

export async function withMasters(
  side: MigrationSide,
  use: (masters: TargetMasters) => Promise<void>,
): Promise<void> {
  const seeds = (await side.shards()).masters.map(({ address }) => address);
  const masters = await TargetMasters.open(side.finder, { ...side.access, seeds });
  for (const { link } of masters.all) link.keepAlive(side.platform.timers);
  await use(masters).finally(() => masters.close());
}

export async function* snapshotOf({ servers }: MigrationSide, master: ServerState): AsyncIterable<Buffer> {
  const download = await beginDownload(servers, master, new AbortController().signal);
  try {
    yield* download.bytes;
  } finally {
    download.close();
  }
}

export function versionsOf(masters: readonly Pick<ServerState, 'info'>[]): number[] {
  return masters
    .map(({ info }) => (isCurrent(info) ? versionsByName(info) : [DEFAULT_RDB_VERSION]))
    .reduce((a, b) => a.filter((version) => b.includes(version)));
}

/**
 * Whether a source is recent enough for RESTORE payloads. Any other gets its collections as commands, in the forms that all releases know.
 */
function isCurrent(info: InfoFields): boolean {
  return releaseOf(info) >= 7;
}
