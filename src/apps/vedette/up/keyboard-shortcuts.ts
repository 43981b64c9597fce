/** The keyboard shortcuts of `vedette up`, which apply faults. */
import type { Terminal } from '../../../base/platform/terminal.js';
import { titleOf, leadCauseOf } from '../../../operations/monitoring/status-headline.js';
import type { Status } from '../../../operations/monitoring/model/status.js';
import type { TopologyPresenter } from './topology-presenter.js';
import { effectOf, type MasterFault } from './durability-explanations.js';
import { running } from '../../topologies/control/roles.js';
import type { TopologyControl } from '../../topologies/control/topology-control.js';
import type { Member } from '../../topologies/member.js';
import { ADDRESS, LAG, printMembers, ROLE, STATE, VERSION, type Column } from '../status/member-table.js';
import { groupColumn, printHeadline } from '../status/status-screen.js';
import { readStatus, utcOffsetOf } from '../status/status.js';
import type { OutputPrinter } from '../output-printer.js';
import type { EventPrinter } from './event-printer.js';

const CTRL_C = '\x03';
const CTRL_D = '\x04';

export class KeyboardShortcuts {
  private readonly stopListening: () => void;
  private quit: () => void = () => undefined;
  /** The action of the previous keystroke. The actions run one after another. */
  private busy: Promise<void> = Promise.resolve();

  constructor(
    terminal: Terminal,
    private readonly screen: OutputPrinter,
    private readonly demonstration: TopologyPresenter,
    private readonly control: TopologyControl,
    private readonly printer: EventPrinter,
  ) {
    this.stopListening = terminal.onKey((key) => {
      this.busy = this.busy
        .then(() => control.runningReset)
        .then(() => this.pressed(key))
        .catch((error: Error) => screen.line(screen.colors.red(error.message)));
    });
  }

  untilQuit(): Promise<void> {
    return new Promise((resolve) => (this.quit = resolve));
  }

  stop(): void {
    this.stopListening();
  }

  private async pressed(key: string): Promise<void> {
    switch (key) {
      case 'k':
        return this.killMaster();
      case 'p':
        return this.pauseOrResume();
      case 'r':
        return this.restartDown();
      case 's':
        return this.printStatus();
      case 'q':
      case CTRL_C:
      case CTRL_D:
        return this.quit();
    }
  }

  private async killMaster(): Promise<void> {
    const group = await this.groupToFault();
    if (group === null) return this.screen.line('There is no master to kill now.');
    await this.control.kill(group[0]);
    this.explain('killed', group);
  }

  private async pauseOrResume(): Promise<void> {
    const paused = this.members.filter((member) => member.state === 'paused');
    if (paused.length > 0) {
      for (const member of paused) {
        this.control.resume(member);
        this.explain('resumed', [member]);
      }
      return;
    }
    const group = await this.groupToFault();
    if (group === null) return this.screen.line('There is no master to pause now.');
    this.control.pause(group[0]);
    this.explain('paused', group);
  }

  /** The first running master and its replicas; null if no master is running. */
  private async groupToFault(): Promise<readonly Member[] | null> {
    const { roles } = this.control;
    await roles.recordMasters();
    const [master] = running(await roles.masters());
    return master === undefined ? null : [master, ...(await roles.replicasOf(master))];
  }

  /** Explains which errors the clients of a durable group get after a fault. Clients of a proxy only wait. */
  private explain(fault: MasterFault, group: readonly Member[]): void {
    if (this.demonstration.proxy !== null) return;
    const effect = effectOf(fault, group);
    if (effect !== null) this.printer.explain(effect);
  }

  private async restartDown(): Promise<void> {
    const stopped = this.members.filter((member) => member.state !== 'running');
    if (stopped.length === 0) this.screen.line('Nothing is down.');
    for (const member of stopped) {
      await this.control.revive(member);
      const explanation = await this.demonstration.explainRestart(member);
      if (explanation !== null) this.printer.explain(explanation);
    }
  }

  private async printStatus(): Promise<void> {
    const { screen } = this;
    const access = await this.demonstration.access();
    const status = await readStatus(access);
    const memberAt = (address: string) =>
      this.members.find(({ name }) => name === this.demonstration.observer.nameOf(address));
    const name: Column = { title: 'PROCESS', cell: ({ address }) => memberAt(address)?.name ?? '' };
    const pid: Column = { title: 'PID', cell: ({ address }) => String(memberAt(address)?.pid ?? '') };
    const detail = status.mode === 'cluster' ? groupColumn(status) : VERSION;
    const { publicAddresses } = this.demonstration;
    const shownAddress: Column = {
      ...ADDRESS,
      cell: ({ address }) => publicAddresses?.get(address) ?? address,
    };
    const rows = status.members.filter(({ role }) => status.served === undefined || role !== 'sentinel');
    screen.line();
    printMembers(screen, rows, [name, shownAddress, pid, ROLE, STATE, LAG, detail]);
    printHeadline(screen, status, utcOffsetOf(access));
    for (const reason of reasonsOf(status, utcOffsetOf(access))) screen.indented(reason);
    screen.line();
  }

  private get members(): readonly Member[] {
    return this.demonstration.topology.members;
  }
}

/** The reasons why the topology is not healthy. The suggested repair commands are omitted, because the keyboard shortcuts repair it. */
function reasonsOf(status: Status, utcOffsetMs: number): string[] {
  const lead = leadCauseOf(status);
  return [
    ...status.causes
      .filter((cause) => cause.severity !== 'advice' && cause !== lead)
      .map((cause) => `${titleOf(cause, status.timeMs, utcOffsetMs)}.`),
    ...status.groups.filter(({ verdict }) => verdict.health !== 'healthy').map(({ forecast }) => forecast),
  ];
}
