/** The servers of a random migration, the faults that they suffer, and a view of their data that involves no product code. */
import { requestOf } from '../../../src/base/resp/command-writer.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { MigrationRecord } from '../../../src/instance/migration/migration-record.js';
import { basicServerLines, MASTER_NAME, SENTINEL_PORT } from '../../simulator/world/simulated-sentinels.js';
import { ClusterWorld, PORT } from '../../support/cluster-world.js';

export const LAYOUTS = ['servers', 'nat', 'sentinel', 'from-cluster', 'to-cluster'] as const;
export type Layout = (typeof LAYOUTS)[number];
export type SideName = 'source' | 'target' | 'other';

const KEYLESS_WRITE = requestOf(['FLUSHALL']);
const RETAINED_PREFIX = /^vedette:retained:[^}]*\}/;
const LINES = { source: ['save 3600 1', 'repl-backlog-size 16kb'], target: ['appendonly yes'], other: [] };
const CLUSTER_LINES = [
  'cluster-node-timeout 2000',
  'cluster-election-delay fast',
  'cluster-allow-replica-migration no',
];

/** Each side is a master with a replica, or a cluster with a master that has no slots. `other` is an unrelated server. */
export class Deployments {
  readonly world: ClusterWorld;
  readonly names: Record<SideName, readonly string[]> = {
    source: ['s1', 's2'],
    target: ['t1', 't2'],
    other: ['other'],
  };
  readonly clusterSide: SideName | null;
  private hasClone = false;

  constructor(
    readonly layout: Layout,
    seed: string,
  ) {
    const world = (this.world = new ClusterWorld({ seed }));
    this.clusterSide = layout === 'from-cluster' ? 'source' : layout === 'to-cluster' ? 'target' : null;
    if (this.clusterSide !== null) {
      this.names[this.clusterSide] = ['m1', 'm2', 'm3', 'r1', 'spare'];
      for (const name of this.names[this.clusterSide])
        world.startNode(name, { directives: [...CLUSTER_LINES, ...LINES[this.clusterSide]] });
      world.form(['m1', 'm2', 'm3'], new Map([['r1', 'm1']]));
    }
    for (const side of ['source', 'target', 'other'] as const) {
      if (side === this.clusterSide) continue;
      const [master] = this.names[side];
      for (const name of this.names[side]) {
        const lines = [...basicServerLines(name === master ? null : world.address(master)), ...LINES[side]];
        if (layout === 'nat' && name === 's2') lines.push(`replica-announce-ip ${world.address(master)}`);
        world.add({ name, kind: 'server', port: PORT, lines });
      }
    }
    world.advance(500);
    if (layout !== 'sentinel') return;
    const lines = [
      `port ${SENTINEL_PORT}`,
      'bind *',
      `sentinel monitor ${MASTER_NAME} ${world.address('s1')} ${PORT} 1`,
    ];
    world.add({ name: 'sentinel', kind: 'sentinel', port: SENTINEL_PORT, lines });
    world.advance(2500);
  }

  addressOf(name: string): string {
    return `${this.world.address(name)}:${PORT}`;
  }

  running(side: SideName): string[] {
    return this.names[side].filter((name) => this.world.member(name).dataService !== null);
  }

  masters(side: SideName): string[] {
    return this.running(side).filter((name) => this.world.service(name).server.role === 'master');
  }

  hasOpenSlot(side: SideName): boolean {
    return this.running(side).some((name) => this.world.service(name).cluster?.view.migratingTo.size);
  }

  /** The masters that own slots. */
  owners(side: SideName): string[] {
    return this.masters(side).filter(
      (name) => this.world.service(name).cluster?.view.myself.slots.size !== 0,
    );
  }

  ownerOf(side: SideName, key: string): string | undefined {
    const claimants = (name: string): boolean =>
      this.world.service(name).cluster?.view.myself.slots.has(keySlot(key) as never) !== false;
    return this.masters(side).find(claimants);
  }

  writable(side: SideName): string[] {
    return this.owners(side).filter((name) => {
      const { gates, clients, commands } = this.world.service(name).server;
      return (
        gates.refusal(clients.createInternal('normal'), commands.find('flushall')!, KEYLESS_WRITE, true) ===
        null
      );
    });
  }

  /** The replicas that would accept writes after a promotion. */
  unfenced(): string[] {
    return this.running('source').filter(
      (name) => this.world.service(name).server.config.values['min-replicas-to-write'] === 0,
    );
  }

  /** The record of the target's first shard. */
  record(): MigrationRecord {
    const [name] =
      this.clusterSide === 'target'
        ? this.masters('target').filter((each) => /1$/.test(each))
        : this.masters('target');
    const reply = name === undefined ? null : this.world.call(name, 'MIGRATION', 'STATE');
    return typeof reply === 'string' && reply.startsWith('{') ? (JSON.parse(reply) as MigrationRecord) : {};
  }

  dataAt(names: readonly string[]): Map<string, string> {
    const data = new Map<string, string>();
    for (const name of names)
      this.world
        .service(name)
        .server.keyspace.databases[0].forEach(
          (entry) => void data.set(entry.key, entry.bytes.latin1Slice(entry.start, entry.end)),
        );
    return data;
  }

  /** All keys that a side could recover, also from a retained copy. */
  keysOf(side: SideName): Set<string> {
    return new Set(
      [...this.dataAt(this.running(side)).keys()].map((key) => key.replace(RETAINED_PREFIX, '')),
    );
  }

  /** All values of each key, also those in a retained copy. */
  valuesAt(names: readonly string[]): Map<string, string[]> {
    const values = new Map<string, string[]>();
    for (const name of names)
      for (const [stored, value] of this.dataAt([name])) {
        const key = stored.replace(RETAINED_PREFIX, '');
        values.set(key, [...(values.get(key) ?? []), value]);
      }
    return values;
  }

  /** The master of the shard that has a replica, and that replica; null unless it has all writes. */
  pairOf(side: SideName): [master: string, replica: string] | null {
    const pair = this.running(side).filter((name) => side !== this.clusterSide || /1$/.test(name));
    const [master] = pair.filter((name) => this.masters(side).includes(name));
    const [replica] = pair.filter((name) => !this.masters(side).includes(name));
    if (master === undefined || replica === undefined) return null;
    const offsetOf = (name: string): number => this.world.service(name).replication.history.offset;
    const isUp = this.world.service(replica).replication.asReplica?.link.isUp === true;
    return isUp && offsetOf(master) === offsetOf(replica) ? [master, replica] : null;
  }

  /** A failover that loses no write. In a cluster the master may crash, and otherwise it hands over. */
  failOver(side: SideName, crashes: boolean): boolean {
    const { world } = this;
    const [master, replica] = this.pairOf(side) ?? [];
    if (master === undefined || replica === undefined || (side === 'source' && this.layout === 'nat'))
      return false;
    if (side !== this.clusterSide) {
      if (side === 'source' && this.layout === 'sentinel')
        world.call('sentinel', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'COORDINATED');
      else world.call(master, 'FAILOVER');
    } else if (crashes) world.kill(master);
    else world.call(replica, 'CLUSTER', 'FAILOVER');
    const hasSwitched = (): boolean =>
      this.masters(side).includes(replica) && !this.masters(side).includes(master);
    for (const endMs = world.nowMs + 10_000; !hasSwitched() && world.nowMs < endMs;) world.advance(20);
    if (!world.member(master).isRunning) this.start([master], 500);
    if (side !== this.clusterSide)
      for (const name of [master, replica]) world.call(name, 'CONFIG', 'REWRITE');
    return true;
  }

  start(names: readonly string[], settleMs = 100): void {
    for (const name of names) this.world.restart(name);
    this.world.advance(settleMs);
  }

  /** Without the trace of their group, so that they serve at once, as the Redis that they stand for. */
  startSources(names: readonly string[]): void {
    for (const name of names)
      this.world.member(name).host.disk.removeTree(`${this.snapshotPath(name)}.replicated`);
    this.start(names, 1500);
  }

  snapshotOf(name: string): string | null {
    return this.world.member(name).fileText(this.snapshotPath(name));
  }

  /** @param text null for none */
  replaceSnapshot(name: string, text: string | null): void {
    const { disk } = this.world.member(name).host;
    if (text === null) disk.removeTree(this.snapshotPath(name));
    else disk.put(this.snapshotPath(name), text);
  }

  /** The files of a server by their relative paths, without its configuration. */
  volumeOf(name: string, directory = ''): Map<string, string> {
    const { disk } = this.world.member(name).host;
    const entries = disk.list(`/${name}${directory}`).flatMap((entry): [string, string][] => {
      const path = `${directory}/${entry}`;
      const text = disk.text(`/${name}${path}`);
      return text === null ? [...this.volumeOf(name, path)] : entry.endsWith('.conf') ? [] : [[path, text]];
    });
    return new Map(entries);
  }

  /** Kills the server. */
  replaceVolume(name: string, volume: ReadonlyMap<string, string>): void {
    const { disk } = this.world.member(name).host;
    this.world.kill(name);
    for (const path of this.volumeOf(name).keys()) disk.unlink(`/${name}${path}`);
    for (const [path, text] of volume) disk.put(`/${name}${path}`, text);
  }

  /** Starts the server `clone` anew, from a copy of a server's files. Returns its address. */
  clone(original: string): string {
    const { world } = this;
    if (!this.hasClone)
      world.add({ name: 'clone', kind: 'server', port: PORT, lines: basicServerLines(null) });
    this.hasClone = true;
    world.call(original, 'SAVE');
    this.replaceVolume('clone', new Map([['/dump.rdb', this.snapshotOf(original)!]]));
    this.start(['clone']);
    return this.addressOf('clone');
  }

  private snapshotPath(name: string): string {
    return `/${name}/dump.rdb`;
  }
}
