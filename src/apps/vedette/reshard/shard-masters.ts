/** Reads the slots and the memory of each shard from its current master. */
import { sum } from '../../../base/platform/arrays.js';
import { isError } from '../../../base/platform/is-error.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes, rangesOf } from '../../../client/cluster-nodes.js';
import { ClientConnection, replyOrError, type ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { reasonOf } from '../../../client/errors.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import { ServeError } from '../../../member/model/errors.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { parseSlotExports, type SlotExportEntry } from '../../vedette-cli/cluster/slot-migrations-reply.js';
import { RetryableError } from './retry.js';
import type { ShardLoad } from './slot-plan.js';

const TIMEOUT_MS = 5000;
const DENIALS: ReadonlySet<string> = new Set(['NOAUTH', 'NOPERM', 'WRONGPASS']);

/** A shard as the members report it. */
export interface ShardGoal extends Pick<ShardLoad, 'name' | 'isDraining'> {
  readonly master: HostAndPort;
}

export interface ShardState extends ShardGoal, ShardLoad {
  readonly masterId: string;
  /** Whether a slot is being migrated key by key. */
  readonly hasOpenSlots: boolean;
}

export class ShardMasters {
  private readonly connections = new Map<string, ClientConnection>();

  constructor(
    private readonly platform: ClientPlatform,
    private readonly credentials: Credentials,
  ) {}

  /** @throws RetryableError, ServeError */
  async call({ name, master }: ShardGoal, args: readonly string[]): Promise<Reply> {
    const reply = await replyOrError(this.connectionTo(master), args);
    if (!isError(reply)) return reply;
    const isRefusal = reply instanceof ReplyError;
    const outcome = isRefusal ? `refuses ${args.slice(0, 2).join(' ')}` : 'does not answer';
    const text = `the master of ${name} ${outcome}: ${reasonOf(reply)}`;
    throw isRefusal && DENIALS.has(reply.code) ? new ServeError('REFUSED', text) : new RetryableError(text);
  }

  /** The shard's outgoing slot migrations, the latest first. @throws RetryableError, ServeError */
  async exportsOf(shard: ShardGoal): Promise<SlotExportEntry[]> {
    return parseSlotExports(await this.call(shard, ['CLUSTER', 'GETSLOTMIGRATIONS']));
  }

  /** @throws RetryableError unless each slot has exactly one owner; ServeError */
  async read(goals: readonly ShardGoal[]): Promise<ShardState[]> {
    const shards = await Promise.all(goals.map((goal) => this.readShard(goal)));
    const claims = shards.flatMap(({ slotBytes }) => [...slotBytes.keys()]);
    if (claims.length !== SLOT_COUNT || SlotSet.of(claims).size !== SLOT_COUNT)
      throw new RetryableError('the shards do not agree on the owners of all slots');
    return shards;
  }

  close(): void {
    for (const connection of this.connections.values()) connection.close();
  }

  private async readShard(goal: ShardGoal): Promise<ShardState> {
    const [nodes, info, statistics] = await Promise.all([
      this.call(goal, ['CLUSTER', 'NODES']),
      this.call(goal, ['INFO', 'memory', 'replication']),
      this.call(goal, ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', String(SLOT_COUNT - 1)]),
    ]);
    const myself = parseClusterNodes(String(nodes)).find(({ flags }) => flags.has('myself'));
    if (myself?.masterId !== null) throw new RetryableError(`${goal.name} is changing its master`);
    const { dataBytes, ...memory } = memoryIn(infoFields(info));
    const keyCounts = keyCountsIn(statistics);
    // Servers count keys by slot, but not bytes. The target's own check covers an estimate that is too low.
    const keyCount = sum(keyCounts.values());
    const bytesPerKey = dataBytes / Math.max(1, keyCount);
    const slots = [...SlotSet.ofRanges(rangesOf(myself))];
    return {
      masterId: myself.id,
      hasOpenSlots: myself.migrating.size + myself.importing.size > 0,
      slotBytes: new Map(slots.map((slot) => [slot, bytesPerKey * (keyCounts.get(slot) ?? 0)])),
      ...memory,
      ...goal,
    };
  }

  private connectionTo(address: HostAndPort): ClientConnection {
    const key = formatAddress(address);
    let connection = this.connections.get(key);
    if (connection?.isClosed !== false) {
      const options = { address, callTimeoutMs: TIMEOUT_MS, ...this.credentials };
      this.connections.set(key, (connection = new ClientConnection(this.platform, options)));
    }
    return connection;
  }
}

function memoryIn(
  info: InfoFields,
): Record<'dataBytes' | 'baseBytes' | 'backlogBytes' | 'limitBytes', number> {
  const bytes = (field: string): number => Number(info.get(field) ?? 0);
  const baseBytes = bytes('used_memory_startup') + bytes('used_memory_scripts') + bytes('mem_clients_normal');
  const streamBytes = bytes('mem_replication_backlog') + bytes('mem_not_counted_for_evict');
  const dataBytes = Math.max(0, bytes('used_memory') - baseBytes - streamBytes);
  return {
    dataBytes,
    baseBytes,
    backlogBytes: bytes('repl_backlog_size'),
    limitBytes: bytes('maxmemory') || Infinity,
  };
}

/** The reply has `[slot, ['key-count', count]]` for each slot. */
function keyCountsIn(reply: Reply): Map<number, number> {
  const counts = new Map<number, number>();
  for (const row of Array.isArray(reply) ? reply : [])
    if (Array.isArray(row) && Array.isArray(row[1])) counts.set(Number(row[0]), Number(row[1][1]));
  return counts;
}
