/**
 * The keys of a master's unconfirmed writes. A read of other keys cannot have seen these writes, so with `appendfsync always` it
 * need not wait for their fsyncs. It still needs the lease.
 *
 * The keys come from the propagated commands, which include expiry, eviction and the effects of scripts. Any command that is not
 * understood counts as a write of all keys. Keys share buckets across databases, and a collision only makes a read wait.
 */
import { Request } from '../../base/resp/request.js';
import { hashBytes } from '../../data/keyspace/store/key-hash.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { PropagationObserver } from '../../engine/server/dispatch/propagation.js';
import type { Server } from '../../engine/server/server.js';
import { isRecord, SESSION_RECORD_PREFIX } from '../replconf-records.js';

type ServerParts = Pick<Server, 'aofPosition' | 'commands' | 'heldReplies' | 'keyspace' | 'propagation'>;

const BUCKETS = 256;
const ALL_KEYS = BUCKETS;
/**
 * Beyond this many arguments in one turn, writes count as touching all keys. That bounds the cost at full speed, where most buckets would
 * be marked anyway.
 */
const MAX_ARGUMENTS_PER_TURN = 128;
const MAX_COMMAND_BYTES = 64 * 1024;

export class UncommittedWriteKeys implements PropagationObserver {
  /** The end of each bucket's last write, in the stream and in the log. */
  private readonly offsets = new Float64Array(BUCKETS + 1);
  private readonly logPositions = new Float64Array(BUCKETS + 1);
  private readonly request = new Request();
  private argumentsInTurn = 0;
  private reachedOffset = -1;

  /** @param offset the present end of the stream, up to which the keys are unknown */
  constructor(
    private readonly server: ServerParts,
    offset: number,
  ) {
    this.offsets[ALL_KEYS] = offset;
    this.logPositions[ALL_KEYS] = server.aofPosition;
  }

  /** @param reachedOffset a write quorum has the stream up to here */
  endTurn(reachedOffset: number): void {
    this.reachedOffset = reachedOffset;
    this.argumentsInTurn = 0;
  }

  onPropagated(bytes: Buffer, start: number, end: number): void {
    const { request } = this;
    const isAffordable = this.argumentsInTurn < MAX_ARGUMENTS_PER_TURN && end - start <= MAX_COMMAND_BYTES;
    if (!isAffordable || !request.locate(bytes, start, end)) return this.recordWrite(ALL_KEYS);
    this.argumentsInTurn += request.count;
    const command = this.server.commands.findRequested(request)?.calledBy(request);
    if (command?.usesOnlyNamedKeys === true) {
      const { positions, count } = command.keys.find(request);
      if (count === 0) this.recordWrite(ALL_KEYS);
      for (let i = 0; i < count; i++) this.recordWrite(this.bucketOf(request, positions[i]));
    } else if (command?.name !== 'replconf' || !isRecord(request, SESSION_RECORD_PREFIX)) {
      this.recordWrite(ALL_KEYS);
    }
    request.clear();
  }

  /** Whether the read that has just run has seen only confirmed writes. A client's read also waits for all its own writes. */
  isConfirmedRead(client: Client, command: Command, request: Request): boolean {
    if (!command.usesOnlyNamedKeys || !this.server.propagation.isEmpty) return false;
    if (client.lastWriteOffset > this.reachedOffset || !this.isConfirmed(ALL_KEYS)) return false;
    const { positions, count } = command.keys.find(request);
    for (let i = 0; i < count; i++) if (!this.isConfirmed(this.bucketOf(request, positions[i]))) return false;
    return count > 0;
  }

  private recordWrite(bucket: number): void {
    this.offsets[bucket] = this.server.propagation.streamOffset;
    this.logPositions[bucket] = this.server.aofPosition;
  }

  private isConfirmed(bucket: number): boolean {
    return (
      this.offsets[bucket] <= this.reachedOffset &&
      this.server.heldReplies.hasSynced(this.logPositions[bucket])
    );
  }

  private bucketOf(request: Request, index: number): number {
    const { hashSeed } = this.server.keyspace.limits;
    return hashBytes(request.buffer, request.startOf(index), request.endOf(index), hashSeed) & (BUCKETS - 1);
  }
}
