/** A member's side of the peer protocol (protocol.ts): builds its requests and responses, and handles the responses of other members. */
import { ClientConnection } from '../client/connection.js';
import { ReplyError } from '../client/reply.js';
import { isError } from '../base/platform/is-error.js';
import type { Proxy } from '../proxy/proxy.js';
import type { Administrator } from './access/administrator.js';
import { FileUsers } from './access/file-users.js';
import type { Ledger } from './access/ledger.js';
import type { Passwords } from './access/passwords.js';
import { isGroupUser, withoutSecrets } from './access/proxy-users.js';
import { membersIn } from './access/secret-controller.js';
import type { VolumeGenerations } from './admission/volume-generations.js';
import type { GroupView } from './decisions/group-view.js';
import type { Folder } from './directory/folder.js';
import { firstKeyring, stampOf } from './model/keyring.js';
import type { ShardId } from './model/layout.js';
import { addressOf, serverName, type MemberName } from './model/member-list.js';
import type { Report } from './model/report.js';
import { routingOf } from './model/routing.js';
import type { Schedule } from './model/schedule.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { GroupSlowLog } from './model/slow-log.js';
import type { UserLogin, Users } from './model/users.js';
import { decideEntry, type Entry, type Grant } from './peers/entry.js';
import type { RequestHandler, Subscription } from './peers/peer-port.js';
import { ProxyLatencies } from './peers/proxy-latencies.js';
import type { Peers } from './peers/peers.js';
import {
  askMember,
  type AdminRequest,
  type AdminCallback,
  type PeerAnswer,
  type PeerRequest,
  type Topic,
} from './peers/protocol.js';
import { Visitors } from './peers/visitors.js';
import { Publisher } from './publisher.js';
import { PEER_TIMEOUT_MS } from './times.js';

interface ExchangeContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly runId: string;
  readonly folder: Folder;
  readonly users: Users;
  readonly passwords: Passwords;
  readonly ledger: Ledger;
  readonly administrator: Administrator;
  readonly peers: Peers;
  readonly generations: VolumeGenerations;
  readonly schedule: Schedule;
}

interface ExchangeOwner {
  report(): Report;
  hasParts(): boolean;
  offset(): number | null;
  push(topic: Topic): void;
  proxy(): Proxy | null;
  noteExpectation(datasetId: string): void;
  executeAdminCommand(request: AdminRequest, done: AdminCallback): void;
}

export class Exchange {
  readonly visitors: Visitors;
  readonly slowLog: GroupSlowLog;
  readonly fileUsers: FileUsers;
  private readonly waits: ProxyLatencies;
  private readonly publisher: Publisher;
  /**
   * Counts the merges of other members' ledgers. Each one is pushed to subscribers, because it moves a cursor, which can reveal that two
   * ledgers have diverged.
   */
  private ledgerMerges = 0;

  constructor(
    private readonly context: ExchangeContext,
    private readonly owner: ExchangeOwner,
  ) {
    this.publisher = new Publisher(context.schedule, (topic) => owner.push(topic));
    this.visitors = new Visitors(context.machine.platform.clock);
    this.slowLog = new GroupSlowLog(context.settings.self, context.runId);
    this.fileUsers = new FileUsers(context.machine.platform, context.settings, context.ledger);
    this.waits = new ProxyLatencies(context.machine.platform.clock, context.runId);
  }

  /**
   * Pushes changes to the subscribers, and returns whether the report has changed.
   * @param groupView null before the member has a group
   */
  publish(groupView: GroupView | null): boolean {
    const { passwords, administrator, peers } = this.context;
    const report = this.owner.report();
    const isRevised = this.publisher.update(
      report,
      routingOf(
        report,
        [report, ...(groupView?.others ?? [])],
        groupView?.hasMajority === true,
        this.context.settings.downAfterMs,
      ),
      [report.access?.keyring, passwords.acceptedHashes, this.owner.hasParts()],
      [report.reachedRuns, administrator.queue.first, this.ledgerMerges],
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
    const { machine, settings, folder, users, passwords, administrator } = this.context;
    const { group, names } = folder.state;
    const { keyring } = folder;
    // A witness does not fetch the slow log, because the log contains keys and values, and a witness stores no data.
    const wantsSlowLog =
      wantsLedger && receiver !== undefined && !settings.list.witnesses.includes(settings.self);
    return {
      groupToken: group === null ? null : users.peerToken,
      groupId: group?.id,
      ...passwords.ownLogin,
      wantsSecret: !this.owner.hasParts(),
      sender: { name: settings.self, stamp: this.stampFor(receiver) },
      senderId: folder.state.id,
      order: null,
      keyring: {
        origin: keyring.origin,
        serial: keyring.serial,
        stamp: stampOf(machine.platform.hash, keyring),
      },
      ...administrator.ledgerExchange.request(wantsLedger ? receiver : undefined),
      isNew: names === undefined && !folder.state.wasListed,
      wantsTurn: administrator.wantsTurn,
      fileLogins: wantsLedger && receiver !== undefined ? this.fileUsers.digestAt(receiver) : undefined,
      slowLogCursor: wantsSlowLog ? this.slowLog.cursorAt(receiver) : undefined,
    };
  }

  take(answer: PeerAnswer): PeerAnswer {
    const { machine, folder } = this.context;
    const { secret } = answer;
    const { group } = folder.state;
    if (group === null || answer.report.group?.id !== group.id) return answer;
    if (answer.slowLog !== undefined) this.slowLog.takeShared(answer.report.name, answer.slowLog);
    if (answer.fileLogins !== undefined) this.fileUsers.take(answer.report.name, answer.fileLogins);
    if (answer.ledger !== undefined) this.ledgerMerges++;
    const report = this.context.administrator.ledgerExchange.take(answer);
    const keyring = answer.keyring ?? (secret === null ? null : firstKeyring(machine.platform.hash, secret));
    // A different secret with the same origin comes from a rotation, so it must not be mistaken for the secret of a separated group.
    return { ...answer, report, secret: keyring?.origin === folder.keyring.origin ? null : secret };
  }

  askLeads(name: MemberName, shard: ShardId | undefined, callback: (leads: boolean) => void): void {
    const { platform, network } = this.context.machine;
    const connection = new ClientConnection(
      { timers: platform.timers, network },
      { address: addressOf(name, 'peers') },
    );
    askMember(
      connection,
      { ...this.request(), sender: null, order: 'prove-lead', subject: serverName(name, shard?.number) },
      PEER_TIMEOUT_MS,
      (answer) => {
        connection.close();
        callback(!isError(answer) && answer.report.name === name);
      },
    );
  }

  readonly answer: RequestHandler = (request, reply) => {
    const entry = this.entryFor(request);
    if ('refusal' in entry) return reply(new ReplyError(entry.refusal));
    const { sender, order } = request;
    if (sender !== null) this.context.peers.onVisit(sender);
    // This member must resolve the address of a new member before the other members list it.
    if (sender !== null && this.context.peers.runOf(sender.name) === '') this.context.schedule.onEvent();
    this.noteSender(request, entry);
    if (order === null)
      return reply(this.answerTo(request, entry), request.subscribes && this.subscription(request, entry));
    this.owner.executeAdminCommand(
      { order, subject: request.subject ?? '', lostSlots: request.lostSlots ?? '' },
      (refusal, results) =>
        reply(
          refusal === null
            ? { ...this.answerTo(request, entry), outcome: 'OK', ...results }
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
        const entry = this.entryFor(request);
        return 'refusal' in entry ? new ReplyError(entry.refusal) : this.answerTo(request, (grant = entry));
      },
      onPing: () => {
        this.noteSender(request, grant);
        const { machine, generations } = this.context;
        return {
          nowMs: machine.platform.clock.nowMs(),
          offset: this.owner.offset(),
          generation: generations.own,
        };
      },
    };
  }

  private entryFor(request: PeerRequest): Entry {
    const { machine, settings, folder, users, passwords, peers } = this.context;
    const { group } = folder.state;
    const { keyring } = folder;
    const { groupToken } = request;
    return decideEntry(request, {
      groupId: group?.id ?? null,
      keyring,
      names: group === null ? [] : [...membersIn({ list: settings.list, group }), ...keyring.names],
      reports: [{ name: settings.self, list: settings.list }, ...peers.reports],
      hasParts: this.owner.hasParts(),
      isRefusedRun: request.sender !== null && peers.isRefusedRun(request.sender),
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
  private noteSender(
    { sender, waits, wantsTurn, wantsSecret, groupToken, expectedDataset }: PeerRequest,
    { isFellow }: Grant,
  ): void {
    const { folder, administrator } = this.context;
    if (waits !== undefined) this.waits.take(waits);
    if (expectedDataset !== undefined) this.owner.noteExpectation(expectedDataset);
    if (sender === null) return;
    if (isFellow) administrator.queue.ask(sender.name, wantsTurn === true);
    if (isFellow && !wantsSecret) this.visitors.onVisit(sender.name);
    if (folder.state.group === null && groupToken !== null) this.visitors.onClaim(sender.name);
  }

  private answerTo(request: PeerRequest, grant: Grant): PeerAnswer {
    const answer = this.wholeAnswerTo(request, grant);
    return grant.getsOnlyTopology ? withoutSecrets(answer, this.context.folder.keyring) : answer;
  }

  private wholeAnswerTo(request: PeerRequest, { isFellow, getsKeyring, getsSecret }: Grant): PeerAnswer {
    const { machine, folder, administrator } = this.context;
    const { keyring } = folder;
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
      grantsTurn: isFellow && sender !== null && administrator.queue.hasTurn(sender.name),
      rememberedGeneration: isFellow ? this.context.generations.generationOf(request.senderId) : undefined,
      fileLogins: isFellow ? this.fileUsers.answer(request.fileLogins) : undefined,
      slowLog: isFellow || sender === null ? this.slowLog.after(request.slowLogCursor) : undefined,
      waits: request.wantsWaits === true ? this.waits.all(this.owner.proxy()) : undefined,
      outcome: null,
      ...administrator.ledgerExchange.answer(request, isFellow ? sender?.name : undefined, report),
    };
  }
}
