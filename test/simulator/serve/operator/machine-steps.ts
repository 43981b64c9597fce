/** What an operator does at the machines: starts, stops and restarts members, and gives them lists (docs/operating.md). */
import type { OperatorShell } from '../../commands/operator-shell.js';
import { PERMANENT, type FaultDetail, type Undo } from '../../faults/fault.js';
import { PROXY } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import type { MemberRoster } from '../member-roster.js';
import { STOP_LIMIT_MS, type ServedInjection } from '../served-injection.js';
import { MEMBERS_PATH, type ServedOptions, type ServedWorld } from '../served-world.js';

/** A careless operator waits this long for a member to become ready, and then goes on anyway. */
const READY_TIMEOUT_MS = 3000;

export class MachineSteps {
  private sidecarList = '';

  constructor(
    private readonly scene: Scene,
    private readonly world: ServedWorld,
    private readonly roster: MemberRoster,
    private readonly injection: ServedInjection,
    private readonly shell: OperatorShell,
  ) {}

  /** The listed members whose flags or file differ from the operator's. A machine that is down keeps its old ones. */
  get outdated(): string[] {
    const { world, roster } = this;
    return roster.hosts.filter((host) => {
      if (!world.machines.has(host) || this.isDown(host)) return false;
      const [present, desired] = [world.machine(host).options, roster.optionsOf(host)];
      const listOf = ({ members, witnesses = [] }: ServedOptions): string =>
        `${members.join()} ${witnesses.join()}`;
      return listOf(present) !== listOf(desired) || this.hasOldMemory(host);
    });
  }

  isDown(host: string): boolean {
    return this.injection.keepsDown(host);
  }

  /** Starts the listed machines that have never run, and returns them. */
  startNewMembers(): string[] {
    const added = this.roster.hosts.filter((host) => !this.world.machines.has(host));
    for (const host of added) this.roster.start(host);
    return added;
  }

  untilReady(hosts: readonly string[], limitMs = READY_TIMEOUT_MS): Promise<boolean> {
    return this.shell.until(() => hosts.every((host) => this.world.isReady(host)), limitMs);
  }

  /**
   * Gives a member the operator's flags, by a restart unless its members file is enough.
   * @param whileDown keeps the member down until it resolves
   */
  async update(host: string, whileDown?: () => Promise<unknown>): Promise<void> {
    if (this.isDown(host)) return;
    const needsRestart = this.hasOldMemory(host);
    const options = this.roster.optionsOf(host);
    this.world.machine(host).options = options;
    if (options.hasMembersFile === true && !needsRestart)
      return this.world.virtualWorld.host(host).disk.put(MEMBERS_PATH, options.members.join());
    const start = await this.stop(host);
    await whileDown?.();
    start();
  }

  async updateOneByOne(hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      await this.update(host);
      await this.untilReady([host]);
    }
  }

  /** Resolves to a function that starts the member again. Otherwise it stays down until all faults end. */
  async stop(host: string): Promise<Undo> {
    const start = this.hold({ kind: 'shutdown', target: host, how: 'SIGTERM' });
    await this.shell.until(() => !this.world.isRunning(host), STOP_LIMIT_MS);
    return start;
  }

  async replaceDisk(host: string): Promise<void> {
    const start = await this.stop(host);
    this.loseDisk(host)();
    start();
    await this.untilReady([host]);
  }

  async removeFile(host: string, path: string): Promise<void> {
    const start = await this.stop(host);
    this.world.virtualWorld.host(host).disk.unlink(path);
    start();
  }

  /** Returns a function that starts the empty machine. */
  loseDisk(host: string): Undo {
    return this.hold({ kind: 'replacement', target: host });
  }

  /** Starts the sidecar proxy, or restarts it if it has another list. */
  updateSidecar(): void {
    const { world, roster } = this;
    if (this.sidecarList === roster.members.join()) return;
    this.sidecarList = roster.members.join();
    world.virtualWorld.process(PROXY)?.kill();
    this.scene.emit('noted', `the sidecar starts with the list ${this.sidecarList}`);
    world.startSidecarProxy(PROXY, roster.optionsOf(PROXY), { proxy: { splitCommands: true } });
  }

  private hasOldMemory(host: string): boolean {
    return this.world.machine(host).options.maxMemoryBytes !== this.roster.optionsOf(host).maxMemoryBytes;
  }

  private hold(detail: FaultDetail): Undo {
    return this.injection.hold({ ...detail, atMs: 0, forMs: PERMANENT }) ?? (() => undefined);
  }
}
