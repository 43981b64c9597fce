/** CPU-heavy workloads of limited duration. They may slow a group down, but must have no other effect. */
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError } from '../../../src/client/reply.js';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { chargeCosts, costlyKey } from '../faults/command-costs.js';
import type { ServedWorld } from './served-world.js';

type Args = readonly string[];
/** Gives the pipeline of each client. All of them together keep the master busy for this time. */
type Shape = (totalMs: number) => Args[][];

/** The hash tag of all keys of a load. */
export const LOAD_TAG = 'load';
const SHORT_MS = 100;
/** The inner loop makes the interpreter check the time between two calls. */
const SCRIPT =
  "for i = 1, ARGV[1] do redis.call('INCR', KEYS[2]) redis.call('LRANGE', KEYS[1], 0, 0) for j = 1, 20000 do end end";

const read = (costMs: number): Args => ['LRANGE', costlyKey(LOAD_TAG, Math.round(costMs)), '0', '0'];
/** A write uses a different key than any read, because reads need another value type. */
const write = (costMs: number): Args => ['MSET', costlyKey(LOAD_TAG, Math.round(costMs) + 0.5), 'value'];
const repeated = <Item>(totalMs: number, item: Item): Item[] =>
  Array.from({ length: totalMs / SHORT_MS }, () => item);

export const FINITE_LOADS = {
  'burst of reads': (totalMs) => repeated(totalMs, [read(SHORT_MS)]),
  'burst of writes': (totalMs) => repeated(totalMs, [write(SHORT_MS)]),
  'long pipeline': (totalMs) => [repeated(totalMs, write(SHORT_MS))],
  'slow read': (totalMs) => [[read(totalMs)]],
  'slow write': (totalMs) => [[write(totalMs)]],
  'series of slow commands': (totalMs) => [[write(totalMs / 4), write(totalMs / 4)], [read(totalMs / 2)]],
  'slow transaction': (totalMs) => [[['MULTI'], ...repeated(totalMs, write(SHORT_MS)), ['EXEC']]],
  'slow script': (totalMs) => [
    [['EVAL', SCRIPT, '2', costlyKey(LOAD_TAG, SHORT_MS), `{${LOAD_TAG}}steps`, String(totalMs / SHORT_MS)]],
  ],
} satisfies Record<string, Shape>;

export type FiniteLoadName = keyof typeof FINITE_LOADS;

export function isFiniteLoad(name: string): name is FiniteLoadName {
  return Object.hasOwn(FINITE_LOADS, name);
}

export class FiniteLoad {
  private pendingReplies = 0;
  private readonly errors: string[] = [];
  private readonly connections: ClientConnection[];
  private readonly refunds: (() => void)[];
  private readonly stateBefore: string;

  /** Starts the load through the proxy of a member. */
  constructor(
    private readonly world: ServedWorld,
    host: string,
    name: FiniteLoadName,
    totalMs: number,
  ) {
    const { options, passwords } = world.machine(host);
    const servers = [...world.machines.keys()].flatMap((each) => world.serverOf(each)?.server ?? []);
    this.refunds = servers.map(chargeCosts);
    this.stateBefore = this.state;
    const process = world.virtualWorld.createProcess(`${name} at ${world.nowMs}`);
    const address = addressOf(parseMemberName(host), options.isCluster === true ? 'proxy' : 'clients');
    const shape: Shape = FINITE_LOADS[name];
    this.connections = shape(totalMs).map((pipeline) => {
      const connection = new ClientConnection(process, {
        address,
        password: passwords[0],
        connectTimeoutMs: 10 * totalMs,
      });
      for (const args of pipeline) this.send(connection, args);
      return connection;
    });
  }

  get isOver(): boolean {
    return this.pendingReplies === 0;
  }

  /** Null unless the load has caused an election, a restart, a full resynchronization or an error. */
  get harm(): string | null {
    const { state, stateBefore, errors } = this;
    return state === stateBefore ? (errors.at(0) ?? null) : `"${stateBefore}" has become "${state}"`;
  }

  close(): void {
    for (const connection of this.connections) connection.close();
    for (const refund of this.refunds) refund();
  }

  private get state(): string {
    const describe = (host: string): string => {
      const { server, replication } = this.world.serverOf(host)!;
      const term = replication.group.record?.term.number;
      return `${host} (run ${server.runId.slice(0, 6)}) leads in term ${term} after ${server.statistics.syncFull} full resynchronizations`;
    };
    return this.world.masters.map(describe).join(', ');
  }

  private send(connection: ClientConnection, args: Args): void {
    this.pendingReplies++;
    connection.ask(args, (error, reply) => {
      this.pendingReplies--;
      const failure = error ?? (reply instanceof ReplyError ? reply : null);
      if (failure !== null) this.errors.push(`${args[0]} has failed: ${failure.message}`);
    });
  }
}
