/**
 * Copies the slots that no snapshot has whole, because they moved while the snapshots began. It reads their keys with commands.
 *
 * Keys move only from the owner of a slot to its target. So a key that the owner does not have any more is found at the target
 * afterwards.
 */
import type { HostAndPort } from '../../client/address.js';
import { infoFields } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { FOOTER_BYTES } from '../../rdb/format.js';
import { magicOf } from '../../rdb/magic.js';
import { BytesSet } from '../../resp/bytes-map.js';
import { BackupError } from '../errors.js';
import { delay } from '../waiting.js';
import type { Masters } from './masters.js';
import { isNode, type NodeState } from './server-state.js';
import { sourceError, type Words } from './servers.js';
import { RawWriter } from './slot-filter.js';
import { NO_OWNER, ownersOf, settledSlots, targetOf } from './slot-owners.js';

const SLOTS_AT_ONCE = 128;
const KEYS_AT_ONCE = 128;
const FILE_BYTES = 32 * 1024 * 1024;
const MOST_ROUNDS = 100;
const ROUND_DELAY_MS = 50;
const REPLY_LIMIT_MS = 60_000;
const ALL_KEYS = String(2 ** 31 - 1);
const PASSING_CODES: ReadonlySet<string> = new Set(['MOVED', 'TRYAGAIN', 'CLUSTERDOWN']);

export class MovingSlots {
  /** A file holds the values of one version of the format. */
  private readonly files = new Map<number, { writer: RawWriter; sizeBytes: number }>();
  /** The copied keys of the present slots, each behind its database. */
  private copied = new BytesSet();

  /** @param store gets each complete RDB file */
  constructor(
    private readonly masters: Masters,
    private readonly store: (file: Buffer) => Promise<void>,
    private readonly signal: AbortSignal,
  ) {}

  /** @throws BackupError */
  async copy(slots: readonly number[]): Promise<void> {
    for (let at = 0; at < slots.length; at += SLOTS_AT_ONCE) {
      let left = slots.slice(at, at + SLOTS_AT_ONCE);
      this.copied = new BytesSet();
      for (let round = 0; left.length > 0; round++) {
        if (round === MOST_ROUNDS || this.signal.aborted)
          throw new BackupError('SOURCE', `Slot ${left[0]} could not be read while it moved.`);
        if (round > 0) await delay(this.masters.servers.platform.timers, ROUND_DELAY_MS);
        left = await this.round(left);
      }
    }
    await this.storeFiles(0);
  }

  /** Resolves to the slots that need another round. */
  private async round(slots: readonly number[]): Promise<number[]> {
    const before = await this.readLayout();
    const read = await this.copyFrom(slots, (slot) => before.ownerOf(slot));
    const between = await this.readLayout();
    const stayed = read.filter(
      (slot) => between.ownerOf(slot)?.myself.id === before.ownerOf(slot)?.myself.id,
    );
    const done = new Set(stayed.filter((slot) => between.targetOf(slot) === undefined));
    const moving = await this.copyFrom(stayed, (slot) => between.targetOf(slot));
    const after = await this.readLayout();
    for (const slot of moving) {
      const holder = after.targetOf(slot) ?? after.ownerOf(slot);
      if (holder !== undefined && holder.myself.id === between.targetOf(slot)?.myself.id) done.add(slot);
    }
    return slots.filter((slot) => !done.has(slot));
  }

  private async readLayout() {
    const nodes = (await this.masters.read()).filter(isNode);
    const [owners, settled] = [ownersOf(nodes), nodes.map(settledSlots)];
    return {
      ownerOf: (slot: number): NodeState | undefined => nodes[owners[slot]],
      targetOf: (slot: number): NodeState | undefined => {
        const owner = owners[slot];
        if (owner === NO_OWNER || settled[owner][slot] === 1) return undefined;
        return nodes[targetOf(nodes, nodes[owner].myself, slot)];
      },
    };
  }

  /** Resolves to the slots whose node has answered for all keys. */
  private async copyFrom(
    slots: readonly number[],
    nodeOf: (slot: number) => NodeState | undefined,
  ): Promise<number[]> {
    const complete: number[] = [];
    for (const node of new Set(slots.flatMap((slot) => nodeOf(slot) ?? []))) {
      const [keyspace] = await this.masters.servers.call(node.address, ['INFO', 'keyspace']);
      const databases = new Set([
        0,
        ...[...infoFields(keyspace).keys()].map((name) => Number(name.slice('db'.length))),
      ]);
      for (const slot of slots.filter((each) => nodeOf(each) === node)) {
        let isComplete = true;
        for (const database of databases) isComplete &&= await this.copySlot(node.address, database, slot);
        if (isComplete) complete.push(slot);
      }
    }
    return complete;
  }

  private async copySlot(address: HostAndPort, database: number, slot: number): Promise<boolean> {
    const [listed] = await this.ask(address, database, [
      ['CLUSTER', 'GETKEYSINSLOT', String(slot), ALL_KEYS],
    ]);
    if (!Array.isArray(listed)) return false;
    const keys = listed.map(String).filter((key) => !this.copied.has(`${database} ${key}`));
    for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) {
      const batch = keys.slice(at, at + KEYS_AT_ONCE);
      const commands = batch.flatMap((key) => [
        ['ASKING'],
        ['MULTI'],
        ['DUMP', key],
        ['PEXPIRETIME', key],
        ['EXEC'],
      ]);
      const replies = await this.ask(address, database, commands);
      if (replies.some((reply) => reply instanceof ReplyError && PASSING_CODES.has(reply.code))) return false;
      for (const [index, key] of batch.entries()) {
        const reply = replies[5 * index + 4];
        const [payload, expiresAtMs] = Array.isArray(reply) ? reply : [];
        if (typeof payload === 'string')
          this.add(database, key, Buffer.from(payload, 'latin1'), Number(expiresAtMs));
      }
      await this.storeFiles(FILE_BYTES);
    }
    return true;
  }

  /** @throws BackupError for an error that no move explains */
  private async ask(address: HostAndPort, database: number, commands: readonly Words[]): Promise<Reply[]> {
    const all = database === 0 ? commands : [['SELECT', String(database)], ...commands, ['SELECT', '0']];
    const replies = await this.masters.servers.pipeline(address, all, REPLY_LIMIT_MS);
    for (const reply of replies.flat()) {
      if (
        reply instanceof ReplyError &&
        !PASSING_CODES.has(reply.code) &&
        !['ASK', 'EXECABORT'].includes(reply.code)
      )
        throw sourceError(address, reply.message);
    }
    return database === 0 ? replies : replies.slice(1, -1);
  }

  private add(database: number, key: string, payload: Buffer, expiresAtMs: number): void {
    const version = payload.readUInt16LE(payload.length - FOOTER_BYTES);
    const file = this.files.get(version) ?? { writer: new RawWriter(), sizeBytes: 0 };
    const { output } = file.writer;
    if (file.sizeBytes === 0) output.raw(Buffer.from(magicOf(version), 'latin1'));
    file.writer.beginEntry(database, expiresAtMs);
    output.byte(payload[0]);
    output.string(key);
    output.raw(payload.subarray(1, -FOOTER_BYTES));
    file.sizeBytes += key.length + payload.length;
    this.files.set(version, file);
    this.copied.add(`${database} ${key}`);
  }

  private async storeFiles(leastBytes: number): Promise<void> {
    for (const [version, { writer, sizeBytes }] of this.files) {
      if (sizeBytes < leastBytes) continue;
      this.files.delete(version);
      await this.store(writer.end());
    }
  }
}
