/** One shard of a cluster as a route: it stays the same object over its failovers, because the sessions of its clients stay with it. */
import { sameAddress, type HostAndPort } from '../../../client/address.js';
import type { Timer } from '../../../platform/platform.js';
import type { ProxyContext } from '../../context.js';
import type { Route } from '../../servers/route.js';
import { WatchedServer, type ServerWatcher } from '../../servers/watched-server.js';

/** Each proxy asks each master. The end of a master, and a change of its role, close the connection and need no poll. */
const POLL_INTERVAL_MS = 250;
/** A former master is watched this long, so that blocked commands can be interrupted there. */
const ASIDE_MS = 2000;
/** A master without slots gets no successor. It may only have lost a connection, so it has this long to tell what it has run. */
const LAST_CHANCE_MS = 1000;
const FIRST_ANSWER_MS = 500;

export class Shard implements Route, ServerWatcher {
  readonly isReadOnly = false;
  readonly isHolding = false;
  /** The ids of the nodes that may become its master. */
  readonly members = new Set<string>();
  /** The digests of scripts that need no SCRIPT LOAD here, or the count of scripts at which the proxy did not know one. */
  readonly scripts = new Map<string, 'loaded' | number>();
  server: WatchedServer;
  slotCount = 0;
  /** Counts the changes of the map in which it has lost slots. */
  lossCount = 0;
  /** Its epoch and slots. The text changes when a slot leaves and comes back. */
  claim = '';
  /** The slots that its master gets key by key, and the targets of those that it gives. */
  importing: readonly number[] = [];
  migrating: ReadonlyMap<number, string> = new Map();
  laneCount = 0;
  /** Its master has no slots, and has failed or left. */
  isRetired = false;
  /** It has a master that answers. */
  isAvailable = false;
  /** When it ceased to be available. */
  lostAtMs: number;
  /** Takes the commands that are left when the shard is gone. */
  private heir: Shard | null = null;
  private usable: WatchedServer | null = null;
  private lastUsed: WatchedServer | null = null;
  private pausedAtMs: number | null = null;
  private readonly aside = new Map<WatchedServer, Timer>();

  /** @param number names the shard in the ids of connections @param onNews its master has answered or is lost */
  constructor(
    private readonly context: ProxyContext,
    readonly number: number,
    public masterId: string,
    address: HostAndPort,
    private readonly onNews: () => void,
  ) {
    this.lostAtMs = context.platform.clock.monotonicMs();
    this.server = new WatchedServer(context, address, POLL_INTERVAL_MS, this);
  }

  get problem(): string {
    const { server } = this;
    return `${server.name}: ${server.report === null ? server.problem : 'it is a replica'}.`;
  }

  /** The proxy has just learned of the shard, and its master has had no time to answer. */
  get isNew(): boolean {
    return (
      this.lastUsed === null && this.context.platform.clock.monotonicMs() - this.lostAtMs < FIRST_ANSWER_MS
    );
  }

  choose(): WatchedServer | null {
    return this.heir === null ? this.usable : this.heir.usable;
  }

  verdictOn(server: WatchedServer): 'use' | 'leave' {
    return server === (this.heir ?? this).server && server.report?.role !== 'replica' ? 'use' : 'leave';
  }

  serverOfCursor(): null {
    return null;
  }

  onReport(server: WatchedServer): void {
    if (server === this.server && (server.report?.role === 'master') !== this.isAvailable) this.onNews();
  }

  onDisconnected(server: WatchedServer): void {
    if (server === this.server && this.usable !== null) this.onNews();
  }

  /** Returns true if the server has changed. */
  setMaster(id: string, address: HostAndPort): boolean {
    const { context, server, aside } = this;
    if (id !== this.masterId) this.members.add(this.masterId);
    this.masterId = id;
    this.members.delete(id);
    if (sameAddress(server.address, address)) return false;
    const close = (): void => {
      aside.delete(server);
      server.close();
    };
    aside.set(server, context.platform.timers.after(ASIDE_MS, close));
    this.server = new WatchedServer(context, address, POLL_INTERVAL_MS, this);
    return true;
  }

  /** Takes over the state of its server. Returns true if clients must look at their lanes. @param heir another shard that has a master */
  review(heir: Shard | null): boolean {
    const { server } = this;
    const nowMs = this.context.platform.clock.monotonicMs();
    const usable = server.report?.role === 'master' ? server : null;
    const isAvailable = usable !== null && !usable.isSilent;
    if (this.isAvailable && !isAvailable) this.lostAtMs = nowMs;
    const isGone =
      this.slotCount === 0 &&
      !isAvailable &&
      (server.report?.role === 'replica' || nowMs - this.lostAtMs > LAST_CHANCE_MS);
    const nextHeir = isGone ? (this.heir?.isAvailable === true ? this.heir : heir) : null;
    const hasChanged = usable !== this.usable || isAvailable !== this.isAvailable || nextHeir !== this.heir;
    if (usable !== this.usable && this.slotCount > 0) this.noteChange(usable, nowMs);
    this.usable = usable;
    this.lastUsed = usable ?? this.lastUsed;
    this.isAvailable = isAvailable;
    this.heir = nextHeir;
    return hasChanged;
  }

  close(): void {
    this.server.close();
    for (const [server, timer] of this.aside) {
      timer.cancel();
      server.close();
    }
  }

  private noteChange(usable: WatchedServer | null, nowMs: number): void {
    const { counters, log } = this.context;
    const { lastUsed } = this;
    if (usable === null) {
      this.pausedAtMs = nowMs;
      counters.pauses++;
      return log.notice(`The commands for shard ${this.number} wait for a master. ${this.problem}`);
    }
    const pausedMs = Math.round(nowMs - (this.pausedAtMs ?? nowMs));
    this.pausedAtMs = null;
    counters.pausedMs += pausedMs;
    if (lastUsed !== null && !sameAddress(lastUsed.address, usable.address)) counters.failovers++;
    const after = lastUsed === null ? '' : `, after a pause of ${pausedMs} ms`;
    log.notice(`The master of shard ${this.number} is ${usable.name}${after}`);
  }
}
