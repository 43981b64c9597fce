/**
 * The rules of runs in which an operator handles volumes (serve/operator/volume-operator.ts). An application appends to one list.
 *
 * - `known-dataset`: every reply shows each acknowledged write, unless a fault has destroyed all its copies unnoticeably, or the
 *   operator has consented to its loss.
 * - `true-comparison`: a dataset that is said to contain an earlier state has all writes of that state.
 * - `kept-file`: a data file that a member has not written stays, and no server runs without having loaded it.
 * - `documented-recovery`: after the operator's step the group serves again.
 */
import { ClientConnection } from '../../../src/client/connection.js';
import { infoFields } from '../../../src/client/info.js';
import type { Reply } from '../../../src/client/reply.js';
import { compareDatasets } from '../../../src/replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../../src/replication/dataset/identity.js';
import { identityInInfo } from '../../../src/replication/dataset/info-fields.js';
import { PASSWORD, type ServedWorld } from '../serve/served-world.js';

const KEY = 'writes';
const REPLY_LIMIT_MS = 2000;
const RECOVERY_LIMIT_MS = 30_000;

export class KnownDataset {
  violation: { readonly rule: string; readonly text: string } | null = null;
  /** The acknowledged writes that must not be missing. */
  private requiredWrites: string[] = [];
  private readonly states: { readonly identity: DatasetIdentity; readonly writes: readonly string[] }[] = [];
  private callCount = 0;

  constructor(private readonly world: ServedWorld) {}

  /** Reads, and then writes. Returns false if the application has to wait, or gets an error. */
  probe(host: string): boolean {
    const found = this.call(host, 'LRANGE', KEY, '0', '-1');
    if (!Array.isArray(found)) return false;
    const missing = this.requiredWrites.filter((write) => !found.includes(write));
    if (missing.length > 0)
      this.violate('known-dataset', `${host} serves data without the writes ${missing.join()}`);
    const write = String(this.callCount);
    if (typeof this.call(host, 'RPUSH', KEY, write) !== 'number') return false;
    this.requiredWrites.push(write);
    return true;
  }

  expectService(host: string): void {
    for (const endMs = this.world.nowMs + RECOVERY_LIMIT_MS; !this.probe(host); this.world.advance(100))
      if (this.world.nowMs > endMs) return this.violate('documented-recovery', `${host} does not serve`);
    this.compare('a');
  }

  /** Compares the dataset of a member's group with all earlier states, and adds it to them. */
  compare(member: string): void {
    const { list } = this.world.machine(member).member!.report;
    const shard = list.shardCount === undefined ? undefined : 1;
    const master = this.world
      .mastersOf(shard)
      .find((host) => list.names.some((name) => name.startsWith(`${host}:`)));
    const writes = this.call(member, 'LRANGE', KEY, '0', '-1');
    if (master === undefined || !Array.isArray(writes)) return;
    const identity = identityInInfo(infoFields(this.call(`${master}:16379`, 'INFO')));
    for (const state of this.states) {
      const isContained = compareDatasets(identity, state.identity).relation === 'contains';
      const missing = state.writes.filter((write) => !writes.includes(write));
      if (isContained && missing.length > 0)
        this.violate(
          'true-comparison',
          `${master} is said to contain a state whose writes ${missing.join()} it lacks`,
        );
    }
    this.states.push({ identity, writes: writes.map(String) });
  }

  checkUnloadedFile(host: string, path: string, text: string): void {
    const isServing = this.world.components.members.some((part) => part.host.name === host && part.isRunning);
    if (isServing || this.world.virtualWorld.host(host).disk.text(path) !== text)
      this.violate('kept-file', `${host} has ignored or changed ${path}`);
  }

  excuseAll(): void {
    this.requiredWrites = [];
  }

  /** Null if no reply comes in time. @param address a host, with a port unless it is that for clients */
  call(address: string, ...args: string[]): Reply {
    const { virtualWorld } = this.world;
    const [host, port = 6379] = address.split(':');
    const process = virtualWorld.createProcess(`application-${++this.callCount}`);
    const connection = new ClientConnection(process, {
      address: { host: virtualWorld.host(host).address, port: Number(port) },
      password: PASSWORD,
    });
    let outcome: Reply | undefined;
    connection.ask(args, (error, reply) => (outcome = error === null ? reply : null));
    const hasReply = this.world.holdsWithin(() => outcome !== undefined, REPLY_LIMIT_MS);
    process.exit(0);
    return hasReply ? (outcome ?? null) : null;
  }

  private violate(rule: string, text: string): void {
    this.violation ??= { rule, text };
  }
}
