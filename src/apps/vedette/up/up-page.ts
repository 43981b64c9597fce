/** The live page of `vedette up --watch`, with its buttons. */
import { EventEmitter } from 'eventemitter3';
import { formatAddress } from '../../../client/address.js';
import { Monitor } from '../../../operations/monitoring/live/monitor.js';
import type { Fault, LabState } from '../../../operations/monitoring/web/messages.js';
import { routesOf, type Lab } from '../../../operations/monitoring/web/routes.js';
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import type { Member } from '../../topologies/member.js';
import { DEFAULT_PAGE_PORT, listenAs } from '../site-flags.js';
import type { Access } from '../target-flags.js';
import type { Demonstration } from './demonstration.js';
import { SmallLoad } from './small-load.js';

/** @param port undefined: the usual one, or any free one if that is in use */
export async function openPage(
  platform: Platform,
  demonstration: Demonstration,
  port: number | undefined,
): Promise<{ url: string; close(): void }> {
  const access = await demonstration.access();
  const monitor = new Monitor(access.machine, access.target, access.cli, demonstration.observer);
  const buttons = new Buttons(access, demonstration, monitor);
  // This page has no password, so it shows keys only if the servers are as open.
  const isOpen =
    access.target.serverCredentials.password === undefined && demonstration.topology.tls === null;
  const route = routesOf(platform, monitor, buttons, () => isOpen);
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
    private readonly shown: Demonstration,
    private readonly monitor: Monitor,
  ) {
    super();
    // The keys of the terminal change the members too.
    monitor.on('status', () => this.emit('change'));
  }

  get state(): LabState {
    const faults = this.shown.topology.members.map(
      (member) => [formatAddress(member.announced), this.faultsOf(member)] as const,
    );
    const { samples = [], pauses = [] } = this.load ?? {};
    const { proxy } = this.shown;
    return {
      faults: Object.fromEntries(faults),
      proxy: proxy && {
        address: formatAddress(proxy.address),
        clients: proxy.clients,
        failovers: proxy.failovers,
      },
      isLoaded: this.load !== null,
      samples,
      pauses,
    };
  }

  async act(action: string, address: string): Promise<string | null> {
    const member = this.shown.topology.members.find(({ announced }) => formatAddress(announced) === address);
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
      throw new LabError('NOT_READY', 'The load cannot start until all masters are up.');
    const load = (this.load = new SmallLoad(this.access, this.shown.proxy));
    try {
      await load.start(() => this.emit('change'));
    } catch (error) {
      this.stopLoad();
      throw error;
    }
    if (this.load !== load) load.stop();
  }

  private faultsOf({ state, name }: Member): Fault[] {
    const link: Fault[] =
      this.shown.topology.network === undefined ? [] : [this.cutOff.has(name) ? 'heal' : 'cut'];
    if (state === 'down') return ['restart'];
    return ['kill', state === 'paused' ? 'resume' : 'freeze', ...link, 'restart'];
  }

  private async apply(fault: Fault, member: Member): Promise<void> {
    switch (fault) {
      case 'kill':
        return member.kill();
      case 'restart':
        return member.restart();
      case 'freeze':
        return member.pause();
      case 'resume':
        return member.resume();
      case 'cut':
      case 'heal':
        return this.setCut(member, fault === 'cut');
    }
  }

  /** Clients still reach a member that is cut off, as those on its side of a partition do. */
  private setCut(member: Member, isCut: boolean): void {
    if (isCut) this.cutOff.add(member.name);
    else this.cutOff.delete(member.name);
    const members = new Set(this.shown.topology.members.map(({ name }) => name));
    this.shown.topology.network?.apply({
      isCut: (from, to) =>
        members.has(from) && members.has(to) && (this.cutOff.has(from) || this.cutOff.has(to)),
      delayMs: () => 0,
    });
    if (isCut) this.shown.observer.reportFault(member, 'cut', 'is cut off from the other members');
    else this.shown.observer.reportFault(member, 'healed', 'is connected again');
  }
}
