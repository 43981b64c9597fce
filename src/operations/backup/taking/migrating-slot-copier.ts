/**
 * Copies the slots that no snapshot has completely, because they were moving when the snapshots began. It reads their keys with commands.
 *
 * Keys move only from the owner of a slot to its target. So a key that the owner no longer has is found at the target afterwards.
 */
import type { HostAndPort } from '../../../client/address.js';
import { parseClusterNodes, type NodeView } from '../../../client/cluster-nodes.js';
import { infoFields } from '../../../client/info.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import { RawWriter } from '../../../engine/persistence/rdb/raw-writer.js';
import { delay } from '../../../base/platform/delay.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { magicOf } from '../../../data/rdb/magic.js';
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { BackupError } from '../errors.js';
import { NO_OWNER, ownersOf, settledSlots, targetOf } from '../slot-owners.js';
import type { Masters } from './source-masters.js';
import { isNode } from './server-state.js';
import { sourceError, type Args } from './source-connections.js';

const SLOTS_PER_BATCH = 128;
const KEYS_PER_BATCH = 128;
const FILE_BYTES = 32 * 1024 * 1024;
const MAX_ROUNDS = 100;
const ROUND_DELAY_MS = 50;
const REPLY_LIMIT_MS = 60_000;
const ALL_KEYS = String(2 ** 31 - 1);
const NO_SUCH_KEY = -2;
const TRANSIENT_CODES: ReadonlySet<string> = new Set(['MOVED', 'ASK', 'TRYAGAIN', 'CLUSTERDOWN']);

export class MigratingSlotCopier {
  /** The files being written, by RDB version, because each holds the values of one version. */
  private readonly files = new Map<number, { writer: RawWriter; sizeBytes: number; keys: number }>();
  /** The copied keys of the current slots, each prefixed with its database. */
  private copied = new BytesSet();

  /** @param store gets each complete RDB file */
  constructor(
    private readonly masters: Masters,
    private readonly store: (file: Buffer, keys: number) => Promise<void>,
    private readonly signal: AbortSignal,
  ) {}

  async copy(slots: readonly number[]): Promise<void> {
    for (let at = 0; at < slots.length; at += SLOTS_PER_BATCH) {
      let left = slots.slice(at, at + SLOTS_PER_BATCH);
      this.copied = new BytesSet();
      for (let round = 0; left.length > 0; round++) {
        if (round === MAX_ROUNDS || this.signal.aborted)
          throw new BackupError('SOURCE', `Slot ${left[0]} could not be read while it moved.`);
        if (round > 0) await delay(this.masters.servers.platform.timers, ROUND_DELAY_MS);
        left = await this.round(left);
      }
    }
    await this.storeFiles(0);
  }

  /** Resolves to the slots that need another round. */
  private async round(slots: readonly number[]): Promise<number[]> {
    const nodes = (await this.masters.read()).filter(isNode);
    const owners = ownersOf(nodes);
    const done = new Set<number>();
    const open = new Map<number, number>();
    for (const [index, { address }] of nodes.entries()) {
      const own = slots.filter((slot) => owners[slot] === index);
      for (const [slot, lister] of await this.copyFrom(address, own, 'owner')) {
        const target = lister.migrating.has(slot) ? targetOf(nodes, lister, slot) : NO_OWNER;
        if (target === NO_OWNER) done.add(slot);
        else open.set(slot, target);
      }
    }
    for (const [index, { address }] of nodes.entries()) {
      const arriving = slots.filter((slot) => open.get(slot) === index);
      for (const slot of (await this.copyFrom(address, arriving, 'target')).keys()) done.add(slot);
    }
    return slots.filter((slot) => !done.has(slot));
  }

  /**
   * The node lists its keys and its slots in one transaction, because a slot may leave and return between two commands.
   * Resolves to the slots of which the node has given all its keys, each with the node's line at the listing.
   */
  private async copyFrom(
    address: HostAndPort,
    slots: readonly number[],
    role: 'owner' | 'target',
  ): Promise<Map<number, NodeView>> {
    const complete = new Map<number, NodeView>();
    if (slots.length === 0) return complete;
    const [keyspace] = await this.request(address, 0, [['INFO', 'keyspace']]);
    const databases = [...infoFields(keyspace).keys()].map((name) => Number(name.slice('db'.length)));
    const listings = slots.map((slot) => ['CLUSTER', 'GETKEYSINSLOT', String(slot), ALL_KEYS]);
    const failed = new Set<number>();
    for (const database of new Set([0, ...databases])) {
      const replies = (
        await this.request(address, database, [['MULTI'], ['CLUSTER', 'NODES'], ...listings, ['EXEC']])
      ).at(-1);
      const [lines, ...lists] = Array.isArray(replies) ? replies : [];
      const myself = parseClusterNodes(String(lines)).find(({ flags }) => flags.has('myself'));
      if (myself === undefined) return new Map();
      const settled = settledSlots({ myself });
      const open = role === 'owner' ? myself.migrating : myself.importing;
      const keys = slots.flatMap((slot, at) => {
        const list = lists[at];
        if (!Array.isArray(list) || (!settled.has(slot) && !open.has(slot))) failed.add(slot);
        if (!Array.isArray(list) || failed.has(slot)) return [];
        complete.set(slot, myself);
        return list.map(String).filter((key) => !this.copied.has(`${database} ${key}`));
      });
      for (let at = 0; at < keys.length; at += KEYS_PER_BATCH) {
        for (const { slot, code } of await this.copyKeys(
          address,
          database,
          keys.slice(at, at + KEYS_PER_BATCH),
        )) {
          // The target of an open slot is read next.
          if (code !== 'ASK' || role === 'target' || !open.has(slot)) failed.add(slot);
        }
      }
    }
    for (const slot of failed) complete.delete(slot);
    return complete;
  }

  /** Copies keys, and resolves to the redirections that it got. */
  private async copyKeys(
    address: HostAndPort,
    database: number,
    keys: readonly string[],
  ): Promise<{ slot: number; code: string }[]> {
    const commandsOf = (key: string): Args[] => [['ASKING'], ['DUMP', key], ['ASKING'], ['PEXPIRETIME', key]];
    const replies = await this.request(address, database, keys.flatMap(commandsOf));
    const redirections = keys.flatMap((key, at) => {
      const [payload, expiresAtMs] = [replies[4 * at + 1], replies[4 * at + 3]];
      const refusal = [payload, expiresAtMs].find((reply) => reply instanceof ReplyError);
      if (refusal !== undefined) return [{ slot: keySlot(key), code: refusal.code }];
      if (typeof payload === 'string' && expiresAtMs !== NO_SUCH_KEY)
        this.add(database, key, Buffer.from(payload, 'latin1'), Number(expiresAtMs));
      return [];
    });
    await this.storeFiles(FILE_BYTES);
    return redirections;
  }

  /** @throws BackupError for an error that no move explains */
  private async request(address: HostAndPort, database: number, commands: readonly Args[]): Promise<Reply[]> {
    const all = database === 0 ? commands : [['SELECT', String(database)], ...commands, ['SELECT', '0']];
    const replies = await this.masters.servers.pipeline(address, all, REPLY_LIMIT_MS);
    for (const reply of replies.flat()) {
      if (reply instanceof ReplyError && !TRANSIENT_CODES.has(reply.code))
        throw sourceError(address, reply.message);
    }
    return database === 0 ? replies : replies.slice(1, -1);
  }

  private add(database: number, key: string, payload: Buffer, expiresAtMs: number): void {
    const version = payload.readUInt16LE(payload.length - FOOTER_BYTES);
    const file = this.files.get(version) ?? { writer: new RawWriter(), sizeBytes: 0, keys: 0 };
    if (file.sizeBytes === 0) file.writer.output.rawText(magicOf(version));
    file.writer.beginValue(database, expiresAtMs, payload[0], key).raw(payload.subarray(1, -FOOTER_BYTES));
    file.sizeBytes += key.length + payload.length;
    file.keys++;
    this.files.set(version, file);
    this.copied.add(`${database} ${key}`);
  }

  private async storeFiles(minBytes: number): Promise<void> {
    for (const [version, { writer, sizeBytes, keys }] of this.files) {
      if (sizeBytes < minBytes) continue;
      this.files.delete(version);
      await this.store(writer.end(), keys);
    }
  }
}
