/** The live dashboard of `vedette up --watch`, with its buttons. */
import { EventEmitter } from 'eventemitter3';
import { formatAddress } from '../../../client/address.js';
import { Monitor } from '../../../operations/monitoring/live/monitor.js';
import type { Fault, LabState } from '../../../operations/monitoring/web/dashboard-messages.js';
import { routesOf, type Lab } from '../../../operations/monitoring/web/routes.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { TopologyControl } from '../../topologies/control/topology-control.js';
import { LabError } from '../../topologies/errors.js';
import type { Member } from '../../topologies/member.js';
import { DEFAULT_DASHBOARD_PORT, listenForHttp } from '../http-flags.js';
import type { Access } from '../target-flags.js';
import type { TopologyPresenter } from './topology-presenter.js';
import { DemoLoad } from './demo-load.js';

/** @param port undefined: the usual one, or any free one if that is in use */
export async function openDashboard(
  platform: Platform,
  demonstration: TopologyPresenter,
  control: TopologyControl,
  port: number | undefined,
): Promise<{ url: string; close(): void }> {
  const access = await demonstration.access();
  const monitor = new Monitor(access.machine, access.target, access.cli, demonstration.observer);
  const buttons = new Buttons(access, demonstration, control, monitor);
  // This dashboard has no password, so it shows keys only if the servers need none either.
  const isOpen =
    access.target.serverCredentials.password === undefined && demonstration.topology.tls === null;
  const route = routesOf(platform, monitor, buttons, () => isOpen);
  const listen = (at: number) => listenForHttp(platform, {}, at, route);
  const site = await listen(port ?? DEFAULT_DASHBOARD_PORT).catch((error: unknown) => {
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
  private load: DemoLoad | null = null;
  /** The load whose measurements are shown. They outlast it, because people stop it to read them. */
  private measured: DemoLoad | null = null;

  constructor(
    private readonly access: Access,
    private readonly shown: TopologyPresenter,
    private readonly control: TopologyControl,
    private readonly monitor: Monitor,
  ) {
    super();
    // The keyboard shortcuts and `vedette control` change the members too.
    const onChange = (): void => void this.emit('change');
    monitor.on('status', onChange);
    control.on('fault', onChange).on('reset', onChange);
  }

  get state(): LabState {
    const processes = this.shown.topology.members.map((member) => ({
      name: this.nameOf(member),
      state: member.state,
      faults: this.faultsOf(member),
    }));
    const { samples = [], pauses = [] } = this.measured ?? {};
    const { proxy } = this.shown;
    return {
      processes,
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

  async act(action: string, name: string): Promise<string | null> {
    const member = this.shown.topology.members.find((each) => this.nameOf(each) === name);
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
    const load = (this.load = new DemoLoad(this.access, this.shown.topology, this.shown.proxy));
    try {
      await load.start(() => this.emit('change'));
    } catch (error) {
      this.stopLoad();
      throw error;
    }
    if (this.load === load) this.measured = load;
    else load.stop();
  }

  private nameOf({ announced }: Member): string {
    const address = formatAddress(announced);
    return this.shown.publicAddresses?.get(address) ?? address;
  }

  private faultsOf({ state, name }: Member): Fault[] {
    const { control } = this;
    if (control.runningReset !== null) return [];
    const link: Fault[] = control.hasLinks ? [control.links.hasFault(name) ? 'heal' : 'cut'] : [];
    if (state === 'down') return ['restart'];
    return ['kill', state === 'paused' ? 'resume' : 'freeze', ...link, 'restart'];
  }

  private async apply(fault: Fault, member: Member): Promise<void> {
    const { control } = this;
    switch (fault) {
      case 'kill':
        return control.kill(member);
      case 'restart':
        return control.restart(member);
      case 'freeze':
        return control.pause(member);
      case 'resume':
        return control.resume(member);
      // Clients still reach a member that is cut off, as those on its side of a partition do.
      case 'cut':
        return control.partition([member.name]);
      case 'heal':
        return control.reconnect(member.name);
    }
  }
}
