/** Members that are started one by one and form no fixed topology, for tests and benchmarks. */
import type { Platform } from '../../base/platform/platform.js';
import { BUS_PORT_DISTANCE } from './cluster/cluster-topology.js';
import { serverConfiguration } from './configuration.js';
import { Member, type MemberOptions } from './member.js';
import { ReservedPorts } from './ports/reserved-ports.js';
import { OrphanProcessReaper } from './orphan-process-reaper.js';
import type { Engine } from './programs.js';
import { HOST, temporaryDirectory } from './topology.js';
import { defaultLimitMs } from './wait.js';

export class MemberPool {
  /** Contains the directories of the members. It is removed at the end. */
  readonly directory: string;
  readonly members: Member[] = [];
  private readonly ports: ReservedPorts;
  private readonly guard: OrphanProcessReaper;
  private closeCount = 0;

  constructor(
    protected readonly platform: Platform,
    private readonly startLimitMs = defaultLimitMs(platform),
  ) {
    this.directory = temporaryDirectory(platform);
    this.ports = new ReservedPorts(platform);
    this.guard = new OrphanProcessReaper(platform.processes, this.directory);
    platform.disk.makeDirectorySync(this.directory);
  }

  /** A port that stays reserved until the end. Its cluster bus port is free, too. */
  async freePort(): Promise<number> {
    return (await this.ports.reserve(1, BUS_PORT_DISTANCE))[0]!;
  }

  /** Starts a server without persistence. `options` replace the defaults, for example to start a sentinel. */
  async start(
    engine: Engine,
    directives: readonly string[] = [],
    options: Partial<MemberOptions> = {},
  ): Promise<Member> {
    const { closeCount } = this;
    const { address = { host: HOST, port: await this.freePort() }, password } = options;
    // The pool may have been closed during the search for a port, and would then never stop this member.
    if (this.closeCount !== closeCount) throw new Error('The pool of members was closed during a start');
    const name = `member-${this.members.length + 1}`;
    const { directory = `${this.directory}/${name}` } = options;
    const configuration = serverConfiguration({ address, directory, master: null, password, directives });
    const defaults = { name, role: 'server', engine, address, directory, configuration } as const;
    const member = new Member(this.platform, { ...defaults, guard: this.guard, ...options });
    this.members.push(member);
    await member.start(this.startLimitMs);
    return member;
  }

  /** Stops all members. */
  async close(): Promise<void> {
    this.closeCount++;
    await Promise.all(this.members.map((member) => member.kill()));
    this.guard.close();
    this.ports.release();
    this.platform.disk.removeTreeSync(this.directory);
  }
}
