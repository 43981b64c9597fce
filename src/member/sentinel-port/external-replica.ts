/**
 * A replica that belongs to no member: reads its state from INFO, and points it at a master. It is never sent the group's credentials,
 * because any user with the permission to replicate can announce an address, and would learn them.
 */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ReusableConnection } from '../../client/reusable-connection.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Timer } from '../../base/platform/platform.js';
import { parseInfo, type InfoReport } from '../../sentinel/instances/info-report.js';
import { nameAt, type MemberName } from '../model/member-list.js';
import type { KnownReplica, ServerView } from '../model/status-report.js';
import { readInfo } from '../components/server-state-query.js';
import { COMMAND_TIMEOUT_MS, HEARTBEAT_MS, REPOINTED_PROBE_MS } from '../timeouts.js';
import type { SentinelPortContext } from './context.js';

export class ExternalReplica {
  readonly address: HostAndPort;
  readonly name: string;
  /** The addresses under which the replica has followed each member's server. They may differ from the members' names. */
  readonly aliases: Map<MemberName, string>;
  /** Whether the first INFO request has completed or failed. */
  hasBeenProbed = false;
  /** The next three fields are null unless the last INFO request succeeded. `view` is also null while the replica is loading. */
  infoText: string | null = null;
  info: InfoReport | null = null;
  view: ServerView | null = null;
  heardAtMs: number;
  /** The master that lists this replica as connected. */
  listedBy: MemberName | null = null;
  repointedAtMs = -Infinity;
  private hasCheckedAlias = false;
  private readonly connection: ReusableConnection;
  /** The timer of the next INFO request; null while a request is pending. */
  private timer: Timer | null = null;
  private lastWarning = '';
  private isClosed = false;

  constructor(
    private readonly context: SentinelPortContext,
    { host, port, aliases }: KnownReplica,
  ) {
    const { platform, network } = context.machine;
    this.address = { host, port };
    this.name = formatAddress(this.address);
    this.aliases = new Map(aliases);
    this.heardAtMs = this.nowMs;
    this.connection = new ReusableConnection(
      { timers: platform.timers, network },
      this.address,
      context.settings.externalReplicaLogin ?? {},
      COMMAND_TIMEOUT_MS,
    );
    this.probe();
  }

  /** The address of the replica's master; null if it has none, or does not respond. */
  get source(): HostAndPort | null {
    const { masterHost: host = null, masterPort: port = null } = this.info ?? {};
    return host === null || port === null ? null : { host, port };
  }

  setListedBy(master: MemberName | null): void {
    if (master === this.listedBy) return;
    this.listedBy = master;
    this.hasCheckedAlias = false;
    this.probeNow();
  }

  /** The replica's clients stay connected, because it remains a replica. */
  follow({ host, port }: HostAndPort): void {
    const connection = this.connection.open();
    this.repointedAtMs = this.nowMs;
    // A connection error is ignored, because the next INFO shows whether SLAVEOF has to be repeated.
    connection.ask(['SLAVEOF', host, String(port)], (_error, reply) => this.warnIfRefused(reply));
    // If CONFIG REWRITE fails, the replica restarts with its former master, and is repointed again.
    connection.ask(['CONFIG', 'REWRITE'], () => this.probeNow(), COMMAND_TIMEOUT_MS);
  }

  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
    this.connection.close();
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }

  /** A fingerprint of the replica's state, which changes whenever the member has to react. */
  private get state(): string {
    const { info, source, hasBeenProbed, hasCheckedAlias } = this;
    return [
      hasBeenProbed,
      hasCheckedAlias,
      info?.runId,
      source?.host,
      source?.port,
      info?.masterLinkUp,
    ].join();
  }

  private probeNow(): void {
    if (this.timer !== null && !this.isClosed) this.probe();
  }

  private probe(): void {
    this.timer?.cancel();
    this.timer = null;
    this.connection
      .open()
      .ask(
        ['INFO'],
        (error, reply) => this.handleInfo(error instanceof ReplyError ? error : reply),
        COMMAND_TIMEOUT_MS,
      );
  }

  private handleInfo(reply: Reply): void {
    if (this.isClosed) return;
    const { state, nowMs, context } = this;
    this.warnIfRefused(reply);
    this.hasBeenProbed = true;
    this.infoText = typeof reply === 'string' ? reply : null;
    this.info = typeof reply === 'string' ? parseInfo(reply) : null;
    this.view = readInfo(reply);
    if (this.info !== null) this.heardAtMs = nowMs;
    this.checkAlias();
    // The polling period grows with the time since SLAVEOF, because a partial resynchronization takes milliseconds, and a full one minutes.
    const periodMs = Math.min(Math.max(nowMs - this.repointedAtMs, REPOINTED_PROBE_MS), HEARTBEAT_MS);
    this.timer = context.machine.platform.timers.after(periodMs, () => this.probe());
    if (this.state !== state) context.onChange();
  }

  /**
   * Learns the address under which the replica follows its master. This happens only once for each connection, because an operator may
   * point the replica elsewhere before that master reports it.
   */
  private checkAlias(): void {
    const { source, listedBy, info } = this;
    const isConnected = info?.masterLinkUp === true || info?.isSynchronizing === true;
    if (listedBy === null || source === null || this.hasCheckedAlias || !isConnected) return;
    this.hasCheckedAlias = true;
    // An alias is not replaced by the member's own address, because the replica uses the alias again after a restart with an unchanged
    // file.
    if (!this.aliases.has(listedBy) || nameAt(source, 'server') !== listedBy)
      this.aliases.set(listedBy, formatAddress(source));
  }

  private warnIfRefused(reply: Reply): void {
    if (!(reply instanceof ReplyError) || ['BUSY', 'LOADING', this.lastWarning].includes(reply.code)) return;
    this.lastWarning = reply.code;
    this.context.log.warning(
      `The external replica ${this.name} will not follow a failover. It must accept INFO and SLAVEOF from the members ` +
        `(see --external-replica-password), but replies: ${reply.message.slice(0, 100)}`,
    );
  }
}
