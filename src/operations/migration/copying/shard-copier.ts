/** Brings one source shard to the target: its snapshot if necessary, and then its stream, until a link fails. */
import { delay } from '../../../base/platform/delay.js';
import { slotOfRange } from '../../../base/resp/key-slot.js';
import { ValueConversion } from '../../../engine/persistence/rdb/value-conversion.js';
import { streamDatabaseInFields } from '../../../engine/persistence/snapshot/snapshot-frame.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import {
  InvalidStream,
  ReplicationStreamScanner,
} from '../../backup/following/replication-stream-scanner.js';
import type { Position } from '../../backup/format/types.js';
import { versionsByName } from '../../backup/restoring/target-checks.js';
import { isNode, readNode } from '../../backup/taking/server-state.js';
import { MigrationError, refuse, unavailable } from '../errors.js';
import { openSlotAt, type Shards, type MigrationSide } from '../migration-side.js';
import { expectNoKeysWithoutSlots } from '../source/independent-key-count.js';
import type { WriteBatchPipeline } from '../target/write-batch-pipeline.js';
import { formatPosition, type StreamPosition } from '../target/replication-offsets.js';
import { copySnapshot, type CopyProgress } from './snapshot-key-batches.js';
import type { SourceReplicationLink } from './source-replication-link.js';
import { ReplicationStreamRouter } from './replication-stream-router.js';

/** The slots of a source shard are read at most this often. */
const SLOT_CHECK_INTERVAL_MS = 10;

export interface Route {
  readonly sourceSide: MigrationSide;
  readonly source: Shards;
  readonly target: Shards;
  readonly links: readonly WriteBatchPipeline[];
}

/** A cluster node may still hold keys of slots that it has given away. */
export function ownerTest({ isCluster, indexBySlot }: Shards, shard: number) {
  return (bytes: Buffer, start: number, end: number): boolean =>
    !isCluster || indexBySlot[slotOfRange(bytes, start, end)] === shard;
}

export function loadCommands(functions: Iterable<string>): Buffer {
  return encodeCommands(Array.from(functions, (code) => ['FUNCTION', 'LOAD', 'REPLACE', code]));
}

export class ShardCopier {
  /** The position that all target shards have acknowledged; null until the stream runs. */
  position: StreamPosition | null = null;
  /** Up to this offset the shard had moved no key away. */
  private settledOffset = -1;
  private checkedAtMs = -Infinity;

  constructor(
    private readonly route: Route,
    private readonly stream: number,
    readonly feed: SourceReplicationLink,
  ) {}

  /**
   * Resolves to the position of each target shard.
   * @param accept gets the position of the snapshot before its first key is stored, and may reject
   */
  async copy(progress: CopyProgress, accept: (start: Position) => Promise<void>): Promise<StreamPosition[]> {
    const { feed, stream } = this;
    const { source, target, links } = this.route;
    const conversion = new ValueConversion(versionsByName(target.masters[0].info), refuse);
    const start = await feed.beginSnapshot();
    await accept(start);
    const begun = { [`snapshot:${stream}`]: formatPosition({ database: 0, ...start }) };
    for (const link of links) await link.send(Buffer.alloc(0), begun);
    const { functions, fields } = await copySnapshot(
      feed.snapshot(),
      target,
      links,
      conversion,
      progress,
      ownerTest(source, stream),
    );
    await this.expectSettledSlots(start.offset);
    const position = { database: streamDatabaseInFields(fields), ...start };
    await this.commit(
      links.map(() => loadCommands(functions)),
      links.map(() => position),
    );
    return links.map(() => position);
  }

  /** @param stored must be in the history of the feed's server, which has a new id after a failover */
  async resume(stored: readonly StreamPosition[]): Promise<StreamPosition[]> {
    const positions = stored.map((position) => ({ ...position, replid: this.feed.server.replid }));
    await this.feed.continueFrom(earliest(positions));
    await this.commit(
      positions.map(() => Buffer.alloc(0)),
      positions,
    );
    return positions;
  }

  async follow(applied: readonly StreamPosition[]): Promise<never> {
    const { replid, offset, database } = earliest(applied);
    const scanner = new ReplicationStreamScanner(replid, offset);
    const router = new ReplicationStreamRouter(
      this.route.source,
      this.stream,
      this.route.target,
      applied.map((each) => each.offset),
      database,
    );
    for (;;) {
      try {
        for (const chunk of await this.feed.next()) scanner.push(chunk, 0);
      } catch (error) {
        throw error instanceof InvalidStream
          ? new MigrationError('UNAPPLIED', `The source cannot be followed: ${error.message}`)
          : error;
      }
      const collected = scanner.take();
      if (collected === null) continue;
      router.route(collected.bytes, collected.piece.from);
      if (router.hasDeletions) await this.expectSettledSlots(collected.piece.to);
      const position = { replid, offset: collected.piece.to, database: router.database };
      await this.commit(
        router.outputs.map(({ buffer, length }) => buffer.subarray(0, length)),
        applied.map((earlier) => {
          const lastWriteOffset = Math.max(router.lastWriteOffset, earlier.lastWriteOffset ?? earlier.offset);
          return earlier.offset > position.offset ? earlier : { lastWriteOffset, ...position };
        }),
      );
    }
  }

  /**
   * Checks that no slot has started moving. A moved key looks like a deleted one in the stream, but the copy must keep it, because its new
   * master may not be followed.
   */
  async expectSettledSlots(offset: number): Promise<void> {
    const { platform, servers } = this.route.sourceSide;
    const master = this.route.source.masters[this.stream];
    if (!isNode(master) || offset <= this.settledOffset) return;
    const pauseMs = this.checkedAtMs + SLOT_CHECK_INTERVAL_MS - platform.clock.monotonicMs();
    if (pauseMs > 0) await delay(platform.timers, pauseMs);
    const node = await readNode(servers, master.address);
    const openSlot = openSlotAt(node.address, node.myself);
    if (openSlot !== null) unavailable(openSlot);
    if (node.myself.slots.join() !== master.myself.slots.join()) unavailable('slots have moved');
    await expectNoKeysWithoutSlots(this.route.sourceSide, node);
    [this.settledOffset, this.checkedAtMs] = [node.offset, platform.clock.monotonicMs()];
  }

  private async commit(batches: readonly Buffer[], positions: readonly StreamPosition[]): Promise<void> {
    await Promise.all(
      this.route.links.map(async (link, shard) => {
        await link.send(batches[shard], { [`position:${this.stream}`]: formatPosition(positions[shard]) });
        await link.settle();
      }),
    );
    this.position = earliest(positions);
  }
}

function earliest(positions: readonly StreamPosition[]): StreamPosition {
  return positions.reduce((a, b) => (b.offset < a.offset ? b : a));
}
