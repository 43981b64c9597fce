/** A member's side of the peer protocol (protocol.ts): builds its requests and responses, and handles the responses of other members. */
import { ClientConnection } from '../client/connection.js';
import { ReplyError } from '../client/reply.js';
import { isError } from '../base/platform/is-error.js';
import type { Proxy } from '../proxy/proxy.js';
import type { AccessCoordinator } from './access/access-coordinator.js';
import { ConfigFileUsers } from './access/config-file-users.js';
import type { ConfigLedger } from './access/config-ledger.js';
import type { Passwords } from './access/passwords.js';
import { isGroupUser, withoutSecrets } from './access/proxy-users.js';
import { membersIn } from './access/secret-rotation-controller.js';
import type { VolumeRollbackDetector } from './admission/volume-rollback-detector.js';
import type { GroupView } from './decisions/group-view.js';
import type { MemberDirectory } from './directory/member-directory.js';
import { firstKeyring, stampOf } from './model/keyring.js';
import type { ShardId } from './model/shard-layout.js';
import { addressOf, serverName, type MemberName } from './model/member-list.js';
import type { Report } from './model/status-report.js';
import { routingOf } from './model/proxy-routing.js';
import type { ReconcileScheduler } from './model/reconcile-scheduler.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { GroupSlowLog } from './model/slow-log.js';
import type { UserLogin, InternalUsers } from './model/internal-users.js';
import { authorizeRequest, type Authorization, type Grant } from './peers/authorization.js';
import type { RequestHandler, Subscription } from './peers/peer-port.js';
import { ProxyLatencies } from './peers/proxy-latencies.js';
import type { Peers } from './peers/peers.js';
import {
  queryMember,
  type AdminRequest,
  type AdminCallback,
  type PeerResponse,
  type PeerRequest,
  type Topic,
} from './peers/protocol.js';
import { UnlistedMembers } from './peers/unlisted-members.js';
import { StatusReportPublisher } from './status-report-publisher.js';
import { PEER_TIMEOUT_MS } from './timeouts.js';

interface PeerExchangeContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly runId: string;
  readonly memberDirectory: MemberDirectory;
  readonly users: InternalUsers;
  readonly passwords: Passwords;
  readonly ledger: ConfigLedger;
  readonly accessCoordinator: AccessCoordinator;
  readonly peers: Peers;
  readonly rollbackDetector: VolumeRollbackDetector;
  readonly schedule: ReconcileScheduler;
}

interface PeerExchangeOwner {
  report(): Report;
  hasComponents(): boolean;
  offset(): number | null;
  push(topic: Topic): void;
  proxy(): Proxy | null;
  recordExpectedDataset(datasetId: string): void;
  recordServedDataset(datasetId: string): void;
  executeAdminCommand(request: AdminRequest, done: AdminCallback): void;
}

export class PeerExchange {
  readonly unlistedMembers: UnlistedMembers;
  readonly slowLog: GroupSlowLog;
  readonly fileUsers: ConfigFileUsers;
  private readonly proxyLatencies: ProxyLatencies;
  private readonly publisher: StatusReportPublisher;
  /** Counts the merges of peers' ledgers. Each is pushed to subscribers, because a moved cursor can reveal diverged ledgers. */
  private ledgerMerges = 0;

  constructor(
    private readonly context: PeerExchangeContext,
    private readonly owner: PeerExchangeOwner,
  ) {
    this.publisher = new StatusReportPublisher(context.schedule, (topic) => owner.push(topic));
    this.unlistedMembers = new UnlistedMembers(context.machine.platform.clock);
    this.slowLog = new GroupSlowLog(context.settings.self, context.runId);
    this.fileUsers = new ConfigFileUsers(context.machine.platform, context.settings, context.ledger);
    this.proxyLatencies = new ProxyLatencies(context.machine.platform.clock, context.runId);
  }

  /**
   * Pushes changes to the subscribers, and returns whether the report has changed.
   * @param groupView null before the member has a group
   */
  publish(groupView: GroupView | null): boolean {
    const { passwords, accessCoordinator, peers } = this.context;
    const report = this.owner.report();
    const isRevised = this.publisher.update(
      report,
      routingOf(
        report,
        [report, ...(groupView?.others ?? [])],
        groupView?.hasMajority === true,
        this.context.settings.downAfterMs,
      ),
      [report.access?.keyring, passwords.acceptedHashes, this.owner.hasComponents()],
      [report.reachedRuns, accessCoordinator.queue.first, this.ledgerMerges],
    );
    peers.refresh();
    return isRevised;
  }

  /**
   * The version stamp of this member's report or routing, for one receiver. It includes the receiver's run id as this member sees it,
   * because a starting member waits until a peer has reached it, and only that member needs the update immediately.
   */
  private stampFor(name: MemberName | undefined, topic: 'report' | 'routing' = 'report'): string {
    const { runId, peers } = this.context;
    return `${runId} ${this.publisher.revisions[topic]} ${name === undefined ? '' : peers.runOf(name)}`;
  }

  /**
   * @param receiver undefined unless this is a regular request on a peer stream
   * @param wantsLedger the response will be passed to {@link handleResponse}
   */
  request(receiver?: MemberName, wantsLedger = false): PeerRequest {
    const { machine, settings, memberDirectory, users, passwords, accessCoordinator } = this.context;
    const { group, names } = memberDirectory.state;
    const { keyring } = memberDirectory;
    // A witness does not fetch the slow log, because the log contains keys and values, and a witness stores no data.
    const wantsSlowLog =
      wantsLedger && receiver !== undefined && !settings.list.witnesses.includes(settings.self);
    return {
      groupToken: group === null ? null : users.peerToken,
      groupId: group?.id,
      ...passwords.localLogin,
      wantsSecret: !this.owner.hasComponents(),
      sender: { name: settings.self, stamp: this.stampFor(receiver) },
      senderId: memberDirectory.state.id,
      order: null,
      keyring: {
        origin: keyring.origin,
        serial: keyring.serial,
        stamp: stampOf(machine.platform.hash, keyring),
      },
      ...accessCoordinator.ledgerExchange.request(wantsLedger ? receiver : undefined),
      isNew: names === undefined && !memberDirectory.state.wasListed,
      wantsTurn: accessCoordinator.wantsTurn,
      fileLogins: wantsLedger && receiver !== undefined ? this.fileUsers.digestAt(receiver) : undefined,
      slowLogCursor: wantsSlowLog ? this.slowLog.cursorAt(receiver) : undefined,
    };
  }

  handleResponse(response: PeerResponse): PeerResponse {
    const { machine, memberDirectory } = this.context;
    const { secret } = response;
    const { group } = memberDirectory.state;
    if (group === null || response.report.group?.id !== group.id) return response;
    if (response.slowLog !== undefined) this.slowLog.mergeShared(response.report.name, response.slowLog);
    if (response.fileLogins !== undefined) this.fileUsers.receive(response.report.name, response.fileLogins);
    if (response.ledger !== undefined) this.ledgerMerges++;
    const report = this.context.accessCoordinator.ledgerExchange.handleResponse(response);
    const keyring =
      response.keyring ?? (secret === null ? null : firstKeyring(machine.platform.hash, secret));
    // A different secret with the same origin comes from a rotation, so it must not be mistaken for the secret of a separated group.
    return {
      ...response,
      report,
      secret: keyring?.origin === memberDirectory.keyring.origin ? null : secret,
    };
  }

  checkLeadership(name: MemberName, shard: ShardId | undefined, callback: (leads: boolean) => void): void {
    const { platform, network } = this.context.machine;
    const connection = new ClientConnection(
      { timers: platform.timers, network },
      { address: addressOf(name, 'peers') },
    );
    queryMember(
      connection,
      { ...this.request(), sender: null, order: 'prove-lead', subject: serverName(name, shard?.number) },
      PEER_TIMEOUT_MS,
      (response) => {
        connection.close();
        callback(!isError(response) && response.report.name === name);
      },
    );
  }

  readonly respond: RequestHandler = (request, reply) => {
    const { self, isEphemeral } = this.context.settings;
    const { served } = request;
    if (served?.member === self && isEphemeral !== true) this.owner.recordServedDataset(served.dataset);
    const authorization = this.authorize(request);
    if ('refusal' in authorization) return reply(new ReplyError(authorization.refusal));
    const { sender, order } = request;
    if (sender !== null) this.context.peers.onIncomingRequest(sender);
    // This member must resolve the address of a new member before the other members list it.
    if (sender !== null && this.context.peers.runOf(sender.name) === '') this.context.schedule.onEvent();
    this.recordSender(request, authorization);
    if (order === null)
      return reply(
        this.responseTo(request, authorization),
        request.subscribes && this.subscription(request, authorization),
      );
    this.owner.executeAdminCommand(
      { order, subject: request.subject ?? '', lostSlots: request.lostSlots ?? '' },
      (refusal, results) =>
        reply(
          refusal === null
            ? { ...this.responseTo(request, authorization), outcome: 'OK', ...results }
            : new ReplyError(`REFUSED ${refusal}`),
        ),
    );
  };

  acceptsUser(login: UserLogin): boolean {
    const { machine, settings, ledger } = this.context;
    return isGroupUser(machine.platform.hash, ledger, this.fileUsers.current(settings.self), login);
  }

  private subscription(request: PeerRequest, grant: Grant): Subscription {
    return {
      current: () => {
        const authorization = this.authorize(request);
        return 'refusal' in authorization
          ? new ReplyError(authorization.refusal)
          : this.responseTo(request, (grant = authorization));
      },
      onPing: () => {
        this.recordSender(request, grant);
        const { machine, rollbackDetector } = this.context;
        return {
          nowMs: machine.platform.clock.nowMs(),
          offset: this.owner.offset(),
          generation: rollbackDetector.localGeneration,
        };
      },
    };
  }

  private authorize(request: PeerRequest): Authorization {
    const { machine, settings, memberDirectory, users, passwords, peers } = this.context;
    const { group } = memberDirectory.state;
    const { keyring } = memberDirectory;
    const { groupToken } = request;
    return authorizeRequest(request, {
      groupId: group?.id ?? null,
      keyring,
      names: group === null ? [] : [...membersIn({ list: settings.list, group }), ...keyring.names],
      reports: [{ name: settings.self, list: settings.list }, ...peers.reports],
      hasComponents: this.owner.hasComponents(),
      hasSecret: groupToken !== null && users.accepts('peer', groupToken),
      isGroupUser: request.user && this.acceptsUser(request.user),
      hasKeyring: request.keyring?.stamp === stampOf(machine.platform.hash, keyring),
      // Evaluated lazily, because the check computes several digests, and a listed member with the current keyring needs no password.
      get hasPassword() {
        return passwords.accepts(request, keyring.needsPasswordProof === true);
      },
    });
  }

  /** Records the state that a request carries about its sender. That state expires unless a request or a heartbeat renews it. */
  private recordSender(
    { sender, waits, wantsTurn, wantsSecret, groupToken, expectedDataset }: PeerRequest,
    { isPeer }: Grant,
  ): void {
    const { memberDirectory, accessCoordinator } = this.context;
    if (waits !== undefined) this.proxyLatencies.record(waits);
    if (expectedDataset !== undefined) this.owner.recordExpectedDataset(expectedDataset);
    if (sender === null) return;
    if (isPeer) accessCoordinator.queue.update(sender.name, wantsTurn === true);
    if (isPeer && !wantsSecret) this.unlistedMembers.onRequest(sender.name);
    if (memberDirectory.state.group === null && groupToken !== null)
      this.unlistedMembers.onClaim(sender.name);
  }

  private responseTo(request: PeerRequest, grant: Grant): PeerResponse {
    const response = this.fullResponseTo(request, grant);
    return grant.getsOnlyTopology ? withoutSecrets(response, this.context.memberDirectory.keyring) : response;
  }

  private fullResponseTo(request: PeerRequest, { isPeer, getsKeyring, getsSecret }: Grant): PeerResponse {
    const { machine, memberDirectory, accessCoordinator } = this.context;
    const { keyring } = memberDirectory;
    const { sender, subscribes } = request;
    const isProxy = subscribes === 'routing';
    const report = (isProxy ? this.publisher.proxyReport : undefined) ?? this.owner.report();
    const lacksKeyring =
      getsKeyring &&
      (request.keyring === undefined || request.keyring.stamp !== stampOf(machine.platform.hash, keyring));
    return {
      stamp: this.stampFor(sender?.name, isProxy ? 'routing' : 'report'),
      routing: isProxy ? this.publisher.routing : undefined,
      secret: getsSecret ? keyring.secret : null,
      keyring: lacksKeyring ? keyring : undefined,
      grantsTurn: isPeer && sender !== null && accessCoordinator.queue.hasTurn(sender.name),
      rememberedGeneration: isPeer ? this.context.rollbackDetector.generationOf(request.senderId) : undefined,
      fileLogins: isPeer ? this.fileUsers.respond(request.fileLogins) : undefined,
      slowLog: isPeer || sender === null ? this.slowLog.after(request.slowLogCursor) : undefined,
      waits: request.wantsWaits === true ? this.proxyLatencies.all(this.owner.proxy()) : undefined,
      outcome: null,
      ...accessCoordinator.ledgerExchange.respond(request, isPeer ? sender?.name : undefined, report),
    };
  }
}
