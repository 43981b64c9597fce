/** The live page of `vedette up --watch`, with its buttons. */
import { EventEmitter } from 'eventemitter3';
import { formatAddress } from '../../client/address.js';
import { Monitor } from '../../monitoring/live/monitor.js';
import type { Fault, LabState } from '../../monitoring/web/messages.js';
import { routesOf, type Lab } from '../../monitoring/web/routes.js';
import type { Platform } from '../../platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import type { Member } from '../../topologies/member.js';
import type { Topology } from '../../topologies/topology.js';
import { DEFAULT_PAGE_PORT, listenAs } from '../site-flags.js';
import type { Access } from '../target-flags.js';
import type { EventPrinter } from './event-printer.js';
import { SmallLoad } from './small-load.js';
import { accessTo } from './topology-access.js';

/** @param port undefined: the usual one, or any free one if that is in use */
export async function openPage(
  platform: Platform,
  topology: Topology,
  printer: EventPrinter,
  port: number | undefined,
): Promise<{ url: string; close(): void }> {
  const access = accessTo(platform, topology);
  const monitor = new Monitor(access.machine, access.target, access.cli);
  const buttons = new Buttons(access, topology, monitor, printer);
  const route = routesOf(platform, monitor, buttons);
  const listen = (at: number) => listenAs(platform, {}, at, route);
  const site = await listen(port ?? DEFAULT_PAGE_PORT).catch((error: unknown) => {
    if (port !== undefined || !(error instanceof LabError)) throw error;
    return listen(0);
  });
  await monitor.start();
  const close = (): void => {
    site.close();
    buttons.stopLoad();
    monitor.stop();
  };
  return { url: site.url, close };
}

class Buttons extends EventEmitter<{ change: [] }> implements Lab {
  private readonly cutOff = new Set<string>();
  private load: SmallLoad | null = null;

  constructor(
    private readonly access: Access,
    private readonly topology: Topology,
    private readonly monitor: Monitor,
    private readonly printer: EventPrinter,
  ) {
    super();
    // The keys of the terminal change the members too.
    monitor.on('status', () => this.emit('change'));
    for (const member of topology.members)
      member.on('exit', () => this.noteFault(member, 'its process has ended'));
  }

  get state(): LabState {
    const faults = this.topology.members.map(
      (member) => [formatAddress(member.announced), this.faultsOf(member)] as const,
    );
    const { samples = [], pauses = [] } = this.load ?? {};
    return { faults: Object.fromEntries(faults), isLoaded: this.load !== null, samples, pauses };
  }

  async act(action: string, address: string): Promise<string | null> {
    const member = this.topology.members.find(({ announced }) => formatAddress(announced) === address);
    const fault = member && this.faultsOf(member).find((each) => each === action);
    try {
      if (action === 'start-load') await this.startLoad();
      else if (action === 'stop-load') this.stopLoad();
      else if (member === undefined || fault === undefined) return 'That is not possible now.';
      else await this.apply(fault, member);
      return null;
    } catch (error) {
      return (error as Error).message;
    } finally {
      this.emit('change');
    }
  }

  stopLoad(): void {
    this.load?.stop();
    this.load = null;
  }

  private async startLoad(): Promise<void> {
    if (this.load !== null) return;
    if (this.monitor.status.health === 'down')
      throw new LabError('NOT_READY', 'The load needs all masters to begin.');
    const load = (this.load = new SmallLoad(this.access));
    try {
      await load.start(() => this.emit('change'));
    } catch (error) {
      this.stopLoad();
      throw error;
    }
    if (this.load !== load) load.stop();
  }

  private faultsOf({ state, name }: Member): Fault[] {
    const link: Fault[] = this.topology.network === undefined ? [] : [this.cutOff.has(name) ? 'heal' : 'cut'];
    if (state === 'down') return ['restart'];
    return ['kill', state === 'paused' ? 'resume' : 'freeze', ...link, 'restart'];
  }

  private async apply(fault: Fault, member: Member): Promise<void> {
    switch (fault) {
      case 'kill':
        return member.kill();
      case 'restart':
        await member.restart();
        return this.repaired(member, 'restarted', `process ${member.pid}`);
      case 'freeze':
        member.pause();
        this.printer.fault(member, 'paused', '');
        return this.noteFault(member, 'it is frozen');
      case 'resume':
        member.resume();
        return this.repaired(member, 'resumed', '');
      case 'cut':
        this.setCut(member, true);
        this.printer.fault(member, 'paused', 'is cut off from the other members');
        return this.noteFault(member, 'it is cut off from the other members');
      case 'heal':
        this.setCut(member, false);
        return this.repaired(member, 'resumed', 'is connected again');
    }
  }

  /** Clients still reach a member that is cut off, as those on its side of a partition do. */
  private setCut({ name }: Member, isCut: boolean): void {
    if (isCut) this.cutOff.add(name);
    else this.cutOff.delete(name);
    const members = new Set(this.topology.members.map((member) => member.name));
    this.topology.network?.apply({
      isCut: (from, to) =>
        members.has(from) && members.has(to) && (this.cutOff.has(from) || this.cutOff.has(to)),
      delayMs: () => 0,
    });
  }

  private repaired(member: Member, event: string, detail: string): void {
    this.printer.fault(member, event, detail);
    this.noteFault(member, 'the fault has ended', 'cleared');
  }

  /** The fault of a master begins the timeline of a failover. */
  private noteFault({ announced }: Member, text: string, event = 'fault'): void {
    const master = formatAddress(announced);
    if (!this.monitor.status.groups.some((group) => group.master === master)) return;
    this.monitor.note({ name: '', master, event, replica: '', text, observer: master });
  }
}
