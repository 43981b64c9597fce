/**
 * The environment of a started topology: the platform of its members (this process or separate processes), link
 * faults, the timeline, and the resources to free at the end.
 */
import { LocalFailoverObserver } from '../../operations/monitoring/live/local-failover-observer.js';
import type { LocalTopology } from '../../operations/monitoring/live/local-topology.js';
import { LinkFaults } from '../topologies/control/link-faults.js';
import type { Roles } from '../topologies/control/roles.js';
import { Timeline } from '../topologies/control/timeline.js';
import { TopologyControl } from '../topologies/control/topology-control.js';
import { canRelay, FaultNetwork } from '../topologies/fault-network.js';
import { ReservedPorts } from '../topologies/ports/reserved-ports.js';
import { writeCertificates, type TlsCertificates, type TopologyTls } from '../topologies/topology-tls.js';
import { temporaryDirectory, type Topology, type TopologySettings } from '../topologies/topology.js';
import type { Platform } from '../../base/platform/platform.js';
import { EmbeddedPlatform } from './embedded-platform.js';
import type { CommonOptions } from './options.js';

/** The directory of topologies whose files are in memory. */
const MEMORY_DIRECTORY = '/vedette';
/** Event loop turns to wait: one for a socket to close, one for a socket that closes as a result, and a spare one. */
const TURNS_TO_CLOSE = 3;

export class TopologyEnvironment {
  readonly timeline: Timeline;
  readonly topologyOptions: TopologySettings;
  /** The platform of the members. */
  readonly platform: Platform;
  private readonly links: LinkFaults | null;
  private readonly isInMemory: boolean;
  private exported: { readonly directory: string; readonly files: Readonly<TlsCertificates> } | null = null;
  private readonly ports: ReservedPorts;
  private readonly closeLinks: () => void;
  private observer: LocalFailoverObserver | null = null;

  constructor(
    private readonly base: Platform,
    options: CommonOptions,
  ) {
    this.isInMemory = options.processes !== true && options.dir === undefined;
    this.timeline = new Timeline(() => base.clock.nowMs());
    this.ports = new ReservedPorts(base);
    const common: TopologySettings = {
      ...(options.password === undefined ? {} : { password: options.password }),
      hasTls: options.tls ?? false,
      hasGuards: options.guards ?? false,
      ...(options.startTimeoutMs === undefined ? {} : { startTimeoutMs: options.startTimeoutMs }),
      ...(options.directives === undefined ? {} : { serverDirectives: options.directives }),
      findPorts: (count, companionDistance) => this.ports.reserve(count, companionDistance),
    };
    const location = options.dir === undefined ? {} : { directory: options.dir };
    if (options.processes === true) {
      const network = canRelay(base) ? new FaultNetwork(base) : null;
      this.platform = base;
      this.links = network === null ? null : new LinkFaults(network);
      // The topology closes its network itself.
      this.closeLinks = () => undefined;
      this.topologyOptions = { ...common, ...location, ...(network === null ? {} : { network }) };
    } else {
      const machine = new EmbeddedPlatform(base, {
        hasFiles: options.dir !== undefined,
        onLogLine: (member, line) => writeLog(base, options.log, member, line),
        onFailoverEvent: (member, event) => this.timeline.failover(member, event),
      });
      this.platform = machine;
      this.links = new LinkFaults(machine.links);
      this.closeLinks = () => machine.links.close();
      this.topologyOptions = { directory: MEMORY_DIRECTORY, ...common, ...location };
    }
  }

  controlOf(topology: Topology, roles: Roles): TopologyControl {
    return new TopologyControl(this.platform, {
      topology,
      roles,
      timeline: this.timeline,
      links: this.links ?? 'Links between processes can be cut on Linux only',
      catchUp: async () => this.observer?.catchUp(),
    });
  }

  /** The paths of files with the certificates. They are written at the first call if the members' files are in memory. */
  filesOnDisk({ files, certificates }: TopologyTls): Readonly<TlsCertificates> {
    if (!this.isInMemory) return files;
    this.exported ??= this.exportFiles(certificates);
    return this.exported.files;
  }

  /** Records the steps of failovers in the timeline. For members that are separate processes. */
  observe(topology: LocalTopology): void {
    const observer = (this.observer = new LocalFailoverObserver(this.platform, topology));
    observer.on('step', (step) => {
      const sighting = observer.observedStepOf(step);
      if (sighting !== null) this.timeline.sighting(sighting);
    });
    // A test may kill the master before the observer has found it. The observer then finds the next master.
    observer.start().catch(() => undefined);
  }

  /** Frees all resources. Resolves when the sockets are closed. */
  async close(): Promise<void> {
    this.observer?.stop();
    this.closeLinks();
    this.ports.release();
    if (this.exported !== null) this.base.disk.removeTreeSync(this.exported.directory);
    this.exported = null;
    // A socket is closed only at the end of the event loop turn in which the close was requested.
    for (let turn = 0; turn < TURNS_TO_CLOSE; turn++) {
      await new Promise<void>((resolve) => this.platform.timers.endOfTurn(() => resolve()));
    }
  }

  private exportFiles(certificates: Readonly<TlsCertificates>): NonNullable<typeof this.exported> {
    const directory = temporaryDirectory(this.base);
    const files = writeCertificates(this.base.disk, directory, certificates);
    return { directory, files };
  }
}

function writeLog(base: Platform, log: CommonOptions['log'], member: string, line: string): void {
  if (log === undefined || log === false) return;
  if (log === true) base.logs.standardError().write(`${member} ${line}`);
  else log(Buffer.from(line, 'latin1').toString('utf8').trimEnd(), member);
}
