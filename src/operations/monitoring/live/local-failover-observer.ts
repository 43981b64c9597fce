/**
 * The observer of a topology that this program has started. It can see more: the logs of the nodes, their views at short
 * intervals, and the master that a client finds.
 */
import { formatAddress } from '../../../client/address.js';
import { parseClusterNodes } from '../../../client/cluster-nodes.js';
import { credentialsFromText } from '../../../client/credentials.js';
import { MasterDiscovery } from '../../../client/master-discovery.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import { readClusterLogLine } from './cluster-log.js';
import { LogTailer } from './log-tailer.js';
import { FailoverObserver } from './failover-observer.js';
import type { LiveStep, Nodes } from './failover-event-translation.js';
import type { LocalMember, LocalTopology, Logins, ObservedStep } from './local-topology.js';

export function discoveryLogins({ server, sentinel }: Logins) {
  return {
    masterUsername: server.username,
    masterPassword: server.password,
    sentinelUsername: sentinel.username,
    sentinelPassword: sentinel.password,
  };
}

const POLL_INTERVAL_MS = 20;
/** Vedette's nodes publish their suspicions, so they are polled less often by this factor. */
const PUBLISHING_FACTOR = 5;
const SHOWN_ID_LENGTH = 8;

export class LocalFailoverObserver extends FailoverObserver {
  /** Finds the master as a client would; null in a cluster. */
  readonly discovery: MasterDiscovery | null = null;
  private readonly logs = new Map<LocalMember, LogTailer | null>();
  private readonly polled = new Set<LocalMember>();
  private timer: Timer | null = null;
  private pollCount = 0;

  constructor(
    platform: Platform,
    private readonly topology: LocalTopology,
  ) {
    const { members, masterName: name, logins } = topology;
    const { username, password } = logins[name === undefined ? 'server' : 'sentinel'];
    const voters = members.filter(({ role }) => name === undefined || role === 'sentinel');
    const machine = { ...topology.forClients(), clock: platform.clock };
    super(machine, {
      mode: name === undefined ? 'cluster' : 'sentinel',
      credentialsAt: () => credentialsFromText(username, password),
      voters: () => new Map(voters.map(({ announced, address }) => [formatAddress(announced), address])),
    });
    if (name === undefined) {
      for (const node of members)
        this.logs.set(node, node.logFile === undefined ? null : new LogTailer(platform.disk, node.logFile));
      return;
    }
    this.discovery = new MasterDiscovery(machine, {
      sentinels: voters.map(({ announced }) => announced),
      name,
      ...discoveryLogins(logins),
      livenessPing: { intervalMs: 100, deadlineMs: 500 },
    });
    this.discovery.on('master', ({ address, configEpoch }, previous) => {
      if (previous !== null)
        this.reportClient('master', `${formatAddress(address)} (config epoch ${configEpoch})`);
    });
    this.discovery.on('lost', ({ address }, reason) =>
      this.reportClient('lost', `${formatAddress(address)}: ${reason.message}`),
    );
  }

  /** Resolves when the master or the views are known, so that changes are noticed. */
  async start(): Promise<void> {
    this.update();
    this.discovery?.start();
    if (this.discovery === null) this.timer = this.platform.timers.every(POLL_INTERVAL_MS, () => this.poll());
    await this.catchUp();
  }

  override stop(): void {
    this.readLogs();
    super.stop();
    this.discovery?.stop();
    this.timer?.cancel();
    this.timer = null;
  }

  /** Absorbs the current state, so that no later step reports an earlier change. */
  async catchUp(): Promise<void> {
    await Promise.all([
      this.discovery?.resolve(),
      ...[...this.logs.keys()].map((node) => this.pollNode(node)),
    ]);
    this.readLogs();
  }

  /** Ignores a monitor's views, because this observer's own are newer. */
  override updateView(): void {}

  reportClient(eventName: 'master' | 'lost' | 'counter', detail: string): void {
    this.report('client', { eventName, detail });
  }

  /** Reports a fault of a member, or the end of one. */
  reportFault({ announced }: LocalMember, eventName: string, detail: string, timeMs?: number): void {
    const member = formatAddress(announced);
    this.report(
      member,
      { eventName, detail: `${member} ${detail}`.trimEnd(), master: member, member },
      timeMs,
    );
  }

  /** Reports the steps that the nodes have logged since the last poll. */
  readLogs(): void {
    const { clock } = this.platform;
    for (const [node, log] of this.logs) {
      const member = formatAddress(node.announced);
      for (const line of log?.newLines() ?? []) {
        const entry = readClusterLogLine(line, clock.utcOffsetMs(clock.nowMs()));
        if (entry === null) continue;
        const { event: eventName, detail, timeMs } = entry;
        this.report(
          member,
          detail === '' ? { eventName, detail, member } : this.eventOfNode(member, eventName, detail),
          timeMs,
        );
      }
    }
  }

  /** The name of the member at an address; any other text stays as it is. */
  nameOf(address: string): string {
    return (
      this.topology.members.find(({ announced }) => formatAddress(announced) === address)?.name ?? address
    );
  }

  /** Converts a step for output, with names instead of node ids. Null for a step that was only inferred. */
  observedStepOf({ timeMs, observer, eventName, detail }: LiveStep): ObservedStep | null {
    if (detail === null) return null;
    const nameOfNode = (id: string): string => {
      const [address] = [...this.views].find(([, view]) => view.get(id)?.flags.has('myself')) ?? [];
      return address === undefined ? id.slice(0, SHOWN_ID_LENGTH) : this.nameOf(address);
    };
    const named = this.discovery === null ? detail.replace(/[0-9a-z]{40}/, nameOfNode) : detail;
    return { timeMs, observer: this.nameOf(observer), event: eventName, detail: named };
  }

  private poll(): void {
    this.readLogs();
    const isTurnOfAll = this.pollCount++ % PUBLISHING_FACTOR === 0;
    for (const node of this.logs.keys())
      if (isTurnOfAll || node.engine !== 'vedette') void this.pollNode(node);
  }

  private async pollNode(node: LocalMember): Promise<void> {
    if (node.state !== 'running' || this.polled.has(node)) return;
    this.polled.add(node);
    // A node that does not respond is stopping or starting. Its faults are reported elsewhere.
    const reply = await node.call('CLUSTER', 'NODES').catch(() => null);
    this.polled.delete(node);
    if (reply === null || this.timer === null) return;
    this.compare(
      formatAddress(node.announced),
      new Map(parseClusterNodes(String(reply)).map((seen) => [seen.id, seen])),
    );
  }

  private compare(node: string, view: Nodes): void {
    const itself = [...view.values()].find(({ flags }) => flags.has('myself'));
    const wasReplica =
      this.views
        .get(node)
        ?.get(itself?.id ?? '')
        ?.flags.has('slave') === true;
    super.updateView(node, view);
    if (wasReplica && itself?.masterId === null && itself.slots.length > 0)
      this.reportClient(
        'master',
        `${node} (slots ${itself.slots.join(' ')}, config epoch ${itself.configEpoch})`,
      );
  }
}
