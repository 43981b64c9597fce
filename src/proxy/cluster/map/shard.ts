/** One shard of a cluster as a route: it stays the same object over its failovers, because the sessions of its clients stay with it. */
import { sameAddress, type HostAndPort } from '../../../client/address.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { ProxyContext } from '../../context.js';
import type { Route } from '../../servers/route.js';
import { MonitoredServer, type ServerWatcher } from '../../servers/monitored-server.js';
import { MasterCheck } from './master-check.js';
import { ShardInfo } from './shard-info.js';

/** The interval is long, because every proxy polls every master. A master's exit or role change closes the connection anyway. */
const POLL_INTERVAL_MS = 250;
/** A former master is watched this long, so that blocked commands can be interrupted there. */
const FORMER_MASTER_WATCH_MS = 2000;
/** A master without slots gets no successor. After the cluster has dropped it, it has this long to report which commands it has run. */
const RETIREMENT_GRACE_MS = 1000;
const FIRST_RESPONSE_MS = 500;

export class Shard implements Route, ServerWatcher {
  readonly isReadOnly = false;
  readonly isHolding = false;
  /** The ids of the nodes that may become the shard's master. */
  readonly members = new Set<string>();
  /** By digest: `loaded` for scripts that need no SCRIPT LOAD here, or the store's script count at the time when the source was unknown. */
  readonly scripts = new Map<string, 'loaded' | number>();
  readonly info: ShardInfo = new ShardInfo(this);
  server: MonitoredServer;
  name = 'a shard without slots';
  slotCount = 0;
  /** Counts the map changes in which this shard has lost slots. */
  lossCount = 0;
  /** The shard's epoch and slots as text, which changes even when a slot leaves and comes back. */
  claim = '';
  /** The slots that the shard's master is importing key by key, and the targets of those that it is migrating. */
  importing: readonly number[] = [];
  migrating: ReadonlyMap<number, string> = new Map();
  laneCount = 0;
  /** Until this time other shards are preferred for commands without keys, because the master was full or ran a slow script. */
  avoidedUntilMs = 0;
  /** The shard's master has no slots, and has failed or left. */
  isRetired = false;
  /** The shard's master has kept its id over a reset, and has slots in another cluster. */
  hasLeft = false;
  /** Whether the master guards scripts and scans by slot (`MasterCheck`). Without a master, the last one's value stays. */
  supportsProxyFeatures = false;
  isResponsive = false;
  /** Whether the shard gets commands that any shard could serve: its master responds, and it has its quorum unless no shard has. */
  isAvailable = false;
  /** Whether the shard keeps a message backlog, according to its last master; null before the first one. */
  hasMessageBacklog: boolean | null = null;
  isDurable = false;
  /** When the shard became unavailable. */
  lostAtMs: number;
  /** The shard that receives the remaining commands when this one is gone. */
  private fallback: Shard | null = null;
  /** The last other node that was found at the master's address. */
  private unexpectedNodeId = '';
  private check: MasterCheck;
  private usable: MonitoredServer | null = null;
  private lastUsed: MonitoredServer | null = null;
  private pausedAtMs: number | null = null;
  private readonly formerMasters = new Map<MonitoredServer, Timer>();

  /**
   * @param number identifies the shard in connection ids
   * @param onChange called when the shard's master has responded or is lost
   */
  constructor(
    private readonly context: ProxyContext,
    readonly number: number,
    public masterId: string,
    address: HostAndPort,
    private readonly onChange: () => void,
  ) {
    this.lostAtMs = context.platform.clock.monotonicMs();
    this.server = new MonitoredServer(context, address, POLL_INTERVAL_MS, this);
    this.check = new MasterCheck(this.server, onChange);
  }

  get problem(): string {
    const { server } = this;
    if (server.report === null) return `${server.name}: ${server.problem}.`;
    if (server.report.role === 'replica') return `${server.name}: it is a replica.`;
    if (this.check.nodeId === null) return `${server.name}: it has not told its id.`;
    return `${server.name}: ${this.hasMaster ? 'it does not answer' : 'another node has this address now'}.`;
  }

  get hasQuorum(): boolean {
    return this.hasMaster && !this.server.isSilent && this.check.hasQuorum;
  }

  /** Whether polling can slow down. Each member of a cluster has a proxy, and many of those have no clients. */
  get isIdle(): boolean {
    return this.isAvailable && this.context.counters.clients === 0;
  }

  get isDormant(): boolean {
    return this.isIdle && this.context.settings.mayBeDormant === true;
  }

  /** The node that a new link must reach. */
  get expectedId(): string {
    return (this.fallback ?? this).masterId;
  }

  /** Whether the proxy has just learned of the shard, and its master has had no time to respond. */
  get isNew(): boolean {
    return (
      this.lastUsed === null && this.context.platform.clock.monotonicMs() - this.lostAtMs < FIRST_RESPONSE_MS
    );
  }

  choose(): MonitoredServer | null {
    const { usable, isResponsive } = this.fallback ?? this;
    // Another node may have taken a silent master's address, and only Vedette verifies the id on each link.
    return isResponsive || usable?.isVedette === true ? usable : null;
  }

  verdictOn(server: MonitoredServer): 'use' | 'leave' {
    const shard = this.fallback ?? this;
    return server === shard.server && !shard.hasLeft && server.report?.role !== 'replica' ? 'use' : 'leave';
  }

  serverOfCursor(): null {
    return null;
  }

  onReport(server: MonitoredServer): void {
    if (server !== this.server) return;
    if (server.report?.role === 'master') this.check.renew();
    this.warnOfUnexpectedNode();
    if (this.hasMaster !== this.isResponsive) this.onChange();
  }

  doubts(server: MonitoredServer): boolean {
    return server === this.server && !this.hasMaster && !this.isRetired;
  }

  onDisconnected(server: MonitoredServer): void {
    if (server !== this.server) return;
    this.check = new MasterCheck(server, this.onChange);
    if (this.usable !== null) this.onChange();
  }

  /** Returns true if the server has changed. */
  setMaster(id: string, address: HostAndPort): boolean {
    const { context, server, formerMasters } = this;
    if (id !== this.masterId) {
      this.members.add(this.masterId);
      this.hasLeft = false;
      this.check.nodeId = null;
    }
    this.masterId = id;
    this.members.delete(id);
    if (sameAddress(server.address, address)) return false;
    const close = (): void => {
      formerMasters.delete(server);
      server.close();
    };
    server.onReplaced();
    formerMasters.set(server, context.platform.timers.after(FORMER_MASTER_WATCH_MS, close));
    this.server = new MonitoredServer(context, address, POLL_INTERVAL_MS, this);
    this.check = new MasterCheck(this.server, this.onChange);
    return true;
  }

  /**
   * Updates the shard from the state of its server. Returns true if clients must check their lanes.
   * @param fallback another shard that has a master
   * @param isQuorumAnywhere whether any shard with slots has its quorum
   */
  reconcile(fallback: Shard | null, isQuorumAnywhere: boolean): boolean {
    const { server } = this;
    const nowMs = this.context.platform.clock.monotonicMs();
    const usable = this.hasMaster ? server : null;
    const isResponsive = usable !== null && !usable.isSilent;
    const isAvailable = isResponsive && (this.check.hasQuorum || (!isQuorumAnywhere && this.slotCount > 0));
    if (this.isAvailable && !isAvailable) this.lostAtMs = nowMs;
    const isGone =
      this.slotCount === 0 &&
      !isAvailable &&
      (server.report?.role === 'replica' || (this.isRetired && nowMs - this.lostAtMs > RETIREMENT_GRACE_MS));
    const nextFallback = isGone ? (this.fallback?.isAvailable === true ? this.fallback : fallback) : null;
    const hasChanged =
      usable !== this.usable || isAvailable !== this.isAvailable || nextFallback !== this.fallback;
    if (usable !== this.usable && this.slotCount > 0) this.recordChange(usable, nowMs);
    this.hasMessageBacklog = usable?.isDurable ?? this.hasMessageBacklog;
    this.isDurable = usable?.isDurable ?? this.isDurable;
    if (usable !== null) this.supportsProxyFeatures = this.check.supportsProxyFeatures;
    this.usable = usable;
    this.lastUsed = usable ?? this.lastUsed;
    this.isResponsive = isResponsive;
    this.isAvailable = isAvailable;
    this.fallback = nextFallback;
    return hasChanged;
  }

  close(): void {
    this.server.close();
    for (const [server, timer] of this.formerMasters) {
      timer.cancel();
      server.close();
    }
  }

  private get hasMaster(): boolean {
    return this.server.report?.role === 'master' && this.check.nodeId === this.masterId && !this.hasLeft;
  }

  private warnOfUnexpectedNode(): void {
    const { nodeId } = this.check;
    if (nodeId === null || nodeId === this.masterId || nodeId === this.unexpectedNodeId) return;
    this.unexpectedNodeId = nodeId;
    this.context.log.warning(`The master of ${this.name} is not found. ${this.problem}`);
  }

  private recordChange(usable: MonitoredServer | null, nowMs: number): void {
    const { counters, log } = this.context;
    const { lastUsed } = this;
    if (usable === null) {
      this.pausedAtMs = nowMs;
      counters.pauses++;
      return log.notice(`The commands for ${this.name} wait for a master. ${this.problem}`);
    }
    const pausedMs = Math.round(nowMs - (this.pausedAtMs ?? nowMs));
    this.pausedAtMs = null;
    counters.pausedMs += pausedMs;
    if (lastUsed !== null && !sameAddress(lastUsed.address, usable.address)) counters.failovers++;
    const after = lastUsed === null ? '' : `, after a pause of ${pausedMs} ms`;
    log.notice(`The master of ${this.name} is ${usable.name}${after}`);
  }
}
