/** The servers of one durable group in virtual time. */
import { CommandLink } from '../../src/client/command-link.js';
import type { Reply } from '../../src/client/reply.js';
import { SimulatedSentinels } from '../simulator/world/simulated-sentinels.js';

const DURABLE = ['min-replicas-to-acknowledge 1', 'appendonly no'];

/** Servers of one durable group on virtual machines: `a` is the first master. */
export class Group extends SimulatedSentinels {
  /** @param isDurable false: the servers begin without durable mode */
  constructor(
    readonly names: readonly string[],
    private readonly more: readonly string[] = [],
    isDurable = true,
  ) {
    super();
    const directives = [...(isDurable ? DURABLE : []), ...more];
    this.startServer('a', null, directives);
    for (const name of names.slice(1)) this.startServer(name, 'a', directives);
    if (isDurable) this.untilMembers('a', names.length);
    else for (const name of names.slice(1)) this.untilUp(name);
  }

  /** Starts another server in durable mode. */
  addReplica(name: string, master: string, more: readonly string[] = []): void {
    this.startServer(name, master, [...DURABLE, ...this.more, ...more]);
  }

  /** Waits until the group survives the failure of any one server. */
  untilSafe(master: string, limitMs = 10_000): void {
    const { replication } = this.service(master);
    this.untilHolds(
      () => replication.group.status().leadership?.survivesFailure === true,
      limitMs,
      () => JSON.stringify(this.info(master)),
    );
  }

  /** Waits until a server acknowledges a write. */
  untilWrites(name: string, limitMs = 10_000): void {
    const describe = (): string => JSON.stringify(this.info(name));
    this.untilHolds(() => this.call(name, 'SET', 'written', 'yes') === 'OK', limitMs, describe);
  }

  /** Makes each write of a server's group file fail. Returns a function that ends the fault. */
  breakFile(name: string): () => void {
    const fault = { operation: 'open', code: 'ENOSPC', path: 'durable-group.json' } as const;
    return this.virtualWorld.host(name).disk.faults.add(fault);
  }

  info(name: string): Record<string, string> {
    const text = String(this.call(name, 'INFO', 'replication'));
    return Object.fromEntries(text.split('\r\n').map((line) => line.split(/:(.*)/s) as [string, string]));
  }

  untilMembers(master: string, count: number): void {
    this.untilHolds(
      () => {
        const { record, isLeading } = this.service(master).replication.group;
        return isLeading && record?.members.length === count && record.former === null;
      },
      10_000,
      () =>
        JSON.stringify(
          this.names.map((name) => this.info(name)),
          null,
          1,
        ),
    );
  }

  /** Whether the current master lists the server as a member under its current id. */
  isMember(name: string): boolean {
    const { memberId } = this.service(name).replication.group;
    return this.names.some((each) => {
      const { isLeading, record } = this.service(each).replication.group;
      return isLeading && record?.former === null && record.members.some(({ id }) => id === memberId);
    });
  }

  untilUp(name: string): void {
    this.untilHolds(() => this.service(name).replication.asReplica?.link.isUp === true);
  }

  /** A client that records in this list when its connection closes. */
  client(name: string, replies: unknown[]): CommandLink {
    const address = { host: this.address(name), port: 6379 };
    const { network } = this.processOf('operator');
    return new CommandLink(
      network,
      address,
      {},
      {
        onConnect: () => undefined,
        onClose: () => replies.push('closed'),
      },
    );
  }

  /** Makes a server a replica of another, as sentinels do. */
  point(name: string, master: string): Reply {
    return this.call(name, 'REPLICAOF', this.address(master), 6379);
  }
}
