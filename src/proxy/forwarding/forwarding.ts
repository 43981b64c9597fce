/**
 * Sends the clients of a group's proxy to the source of a migration while the group's master says so
 * (docs/internals/serve.md#migrations). The source is just another master with its own route, so a switch is a failover to the clients.
 *
 * Nothing here keeps a command from the wrong side: the source's fence and the target's gate do that. The route only spares the clients
 * those refusals, so a proxy that learns it late does no harm.
 *
 * Only a command that was refused or not sent moves to the other side. A session is resumed on its own side, even when that is closed. A
 * subscriber has no position on the other side, so it is disconnected.
 */
import type { Timer } from '../../base/platform/platform.js';
import { parseRoute, type MigrationRoute, type ProxyReport } from '../../base/resp/migration-route.js';
import type { ProxyContext } from '../context.js';
import type { MasterRoute } from '../servers/master-route.js';
import type { MonitoredServer } from '../servers/monitored-server.js';
import type { Route } from '../servers/route.js';
import type { ForwardingSettings } from '../settings.js';
import { SourceRoute } from './source-route.js';

/** How often a proxy checks whether its clients have left the source, which a cutover waits for. */
const DRAIN_POLL_MS = 2;
/** A source is watched this long after its last route and while it owes replies, so that its blocked commands can be interrupted and its sessions resumed. */
const LINGER_MS = 5000;
const SWITCHING = 'A migration is switching between its source and this group.';
const NOT_FORWARDING: MigrationRoute = { destination: 'group', source: null, hasAllWrites: false, stamp: '' };

export interface ForwardingOwner {
  onChange(): void;
  /** Whether any client has a link to the source. */
  usesSource(): boolean;
}

export class Forwarding {
  /** Counts the routes that this proxy has seen. */
  changeCount = 0;
  /** Where commands go now. It is `none` until the route's destination has the clients' scripts. */
  private destination: MigrationRoute['destination'] = 'group';
  private route = NOT_FORWARDING;
  private json = '';
  private source: SourceRoute | null = null;
  private readonly formerSources = new Map<SourceRoute, Timer>();
  private reported = '';
  private drainPoll: Timer | null = null;

  constructor(
    private readonly context: ProxyContext,
    private readonly settings: ForwardingSettings,
    private readonly group: MasterRoute,
    private readonly pollIntervalMs: number,
    private readonly owner: ForwardingOwner,
  ) {}

  get isHolding(): boolean {
    return this.destination === 'none';
  }

  /** The route for the clients of a port, given their route within the group. */
  routeFor(inGroup: Route): Route {
    return new ForwardedRoute(this, inGroup);
  }

  /** The route to the current side; null while commands wait. */
  sideOf(inGroup: Route): Route | null {
    if (this.destination === 'group') return inGroup;
    return this.destination === 'source' ? this.source : null;
  }

  /** The route to the master of a server's side; undefined for a source that is no longer watched. */
  sideWith({ context }: MonitoredServer): MasterRoute | undefined {
    if (!context.isSource) return this.group;
    return [this.source ?? [], ...this.formerSources.keys()].flat().find((each) => each.context === context);
  }

  /** Whether the clients have to leave this server's side. */
  isLeaving(server: MonitoredServer): boolean {
    return this.sideWith(server) !== this.sideOf(this.group);
  }

  /** Called when the group has another master, or its master has sent a route. */
  onGroupChange(): void {
    const json = this.group.choose()?.migrationRoute ?? this.json;
    this.reported = '';
    if (json !== this.json) this.follow(json);
    this.report();
  }

  /** Requests the route. Calls back with false if the group has not responded. */
  refresh(callback: (hasResponded: boolean) => void): void {
    const master = this.group.choose();
    if (master === null) callback(false);
    else master.requestRoute(null, callback);
  }

  /** Called each second. The group gets new scripts early, so that compiling them does not prolong the cutover. */
  tick(): void {
    const master = this.destination === 'source' ? this.group.choose() : null;
    if (master?.hasAllScripts === false) master.loadAllScripts(() => undefined);
    this.report();
  }

  stop(): void {
    this.drainPoll?.cancel();
    this.source?.stop();
    for (const [source, timer] of this.formerSources) {
      timer.cancel();
      source.stop();
    }
  }

  private follow(json: string): void {
    const route = parseRoute(json) ?? NOT_FORWARDING;
    const change = ++this.changeCount;
    const { destination } = route;
    this.json = json;
    this.route = route;
    if (destination !== 'none') this.recordCopy(destination, route.hasAllWrites);
    this.watchSource(route);
    const next = destination === 'source' ? this.source : this.group;
    const master = destination === 'none' || destination === this.destination ? null : next?.choose();
    if (master === null || master === undefined) return this.switchTo(destination);
    this.switchTo('none');
    master.loadAllScripts(() => {
      if (change === this.changeCount) this.switchTo(destination);
    });
  }

  /** Records which master of the other side the destination has been copied from (in-flight/acknowledged-writes.ts). */
  private recordCopy(destination: 'group' | 'source', hasAllWrites: boolean): void {
    const { context, source } = this;
    context.copiedMaster = destination === 'source' && hasAllWrites ? this.group.lastMaster : null;
    if (destination === 'group' && hasAllWrites && source !== null)
      source.context.copiedMaster = source.lastMaster;
  }

  private watchSource({ source }: MigrationRoute): void {
    if (JSON.stringify(source) === JSON.stringify(this.source?.description ?? null)) return;
    if (this.source !== null) this.retire(this.source);
    this.source =
      source &&
      new SourceRoute(this.context, this.settings, source, this.pollIntervalMs, () => {
        this.owner.onChange();
        this.report();
      });
    this.source?.start();
  }

  private retire(source: SourceRoute): void {
    const timer = this.context.platform.timers.after(LINGER_MS, () => {
      if (this.source === null && this.owner.usesSource()) return this.retire(source);
      this.formerSources.delete(source);
      source.stop();
      this.owner.onChange();
    });
    this.formerSources.set(source, timer);
  }

  private switchTo(destination: MigrationRoute['destination']): void {
    if (destination !== this.destination)
      this.context.log.notice(
        destination === 'none'
          ? `Commands wait. ${SWITCHING}`
          : `Migration: commands go to the ${destination}`,
      );
    this.destination = destination;
    this.owner.onChange();
    this.report();
  }

  private report(): void {
    const { source, route } = this;
    this.drainPoll?.cancel();
    this.drainPoll = null;
    if (this.json === '') return;
    const usesSource = route.destination === 'source' || this.owner.usesSource();
    if (usesSource && route.destination !== 'source')
      this.drainPoll = this.context.platform.timers.after(DRAIN_POLL_MS, () => this.report());
    const master = source?.choose() ?? null;
    const report: ProxyReport = {
      route: this.json,
      usesSource,
      sourceRunId: master === null ? null : (master.runId ?? ''),
      problem: master === null ? (source?.problem ?? '') : '',
    };
    const json = JSON.stringify(report);
    if (json === this.reported) return;
    this.reported = json;
    this.group.choose()?.requestRoute(json, () => undefined);
  }
}

class ForwardedRoute implements Route {
  readonly isReadOnly: boolean;

  constructor(
    private readonly forwarding: Forwarding,
    readonly inGroup: Route,
  ) {
    this.isReadOnly = inGroup.isReadOnly;
  }

  get problem(): string {
    return this.side?.problem ?? SWITCHING;
  }

  get isHolding(): boolean {
    return this.side?.isHolding ?? true;
  }

  choose(): MonitoredServer | null {
    return this.side?.choose() ?? null;
  }

  verdictOn(server: MonitoredServer): 'use' | 'hold' | 'leave' {
    return this.side?.verdictOn(server) ?? 'leave';
  }

  serverOfCursor(tag: number): MonitoredServer | null {
    return this.side?.serverOfCursor(tag) ?? null;
  }

  private get side(): Route | null {
    return this.forwarding.sideOf(this.inGroup);
  }
}
