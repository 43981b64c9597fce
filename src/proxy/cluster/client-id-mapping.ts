/**
 * The ids of connections as the clients of a proxy see them. A client of this proxy has one small id for all its lanes. The id of any
 * other connection has the number of its shard in its high bits, because two nodes use the same ids.
 */
import type { ShardConnections } from './lanes/shard-connections.js';
import type { ShardMap } from './map/shard-map.js';
import type { Shard } from './map/shard.js';

const SHARD_UNIT = 2 ** 40;

export class ClientIdMapping {
  private readonly clients = new Map<number, ShardConnections>();
  private lastId = 0;

  add(lanes: ShardConnections): number {
    this.clients.set(++this.lastId, lanes);
    return this.lastId;
  }

  delete(id: number): void {
    this.clients.delete(id);
  }

  resolve(id: number, map: ShardMap): { readonly shard: Shard; readonly serverId: number }[] {
    const shard = map.shardOfNumber(Math.floor(id / SHARD_UNIT));
    if (shard !== undefined) return [{ shard, serverId: id % SHARD_UNIT }];
    const lanes = this.clients.get(id)?.all ?? [];
    return lanes.flatMap(({ shard, serverId }) => (serverId === null ? [] : [{ shard, serverId }]));
  }

  /** Translates the ids of one shard. */
  at(shard: Shard): (serverId: number) => number {
    const own = new Map([...this.clients].map(([id, lanes]) => [lanes.find(shard)?.serverId, id]));
    return (serverId) => own.get(serverId) ?? shard.number * SHARD_UNIT + serverId;
  }
}
