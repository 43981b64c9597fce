/** A member's side of protocol.ts: the content of its requests and answers, and the use of the answers that it gets. */
import { ClientConnection } from '../client/connection.js';
import { ReplyError } from '../client/reply.js';
import { isError } from '../base/platform/is-error.js';
import type { Proxy } from '../proxy/proxy.js';
import type { Administrator } from './access/administrator.js';
import { FileUsers } from './access/file-users.js';
import type { Ledger } from './access/ledger.js';
import type { Passwords } from './access/passwords.js';
import { membersIn } from './access/secret-controller.js';
import type { Folder } from './directory/folder.js';
import { firstKeyring, stampOf } from './model/keyring.js';
import { addressOf, type MemberName } from './model/member-list.js';
import type { Report } from './model/report.js';
import type { Machine, MemberSettings } from './model/settings.js';
import { GroupSlowLog } from './model/slow-log.js';
import type { Users } from './model/users.js';
import { decideEntry } from './peers/entry.js';
import { HeardWaits } from './peers/heard-waits.js';
import type { Peers } from './peers/peers.js';
import {
  askMember,
  type Order,
  type OrderDone,
  type PeerAnswer,
  type PeerRequest,
} from './peers/protocol.js';
import { Visitors } from './peers/visitors.js';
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
}

interface ExchangeOwner {
  report(): Report;
  hasParts(): boolean;
  proxy(): Proxy | null;
  carryOut(order: Order, subject: string, done: OrderDone): void;
}

export class Exchange {
  readonly visitors: Visitors;
  readonly slowLog: GroupSlowLog;
  readonly fileUsers: FileUsers;
  private readonly waits: HeardWaits;
  private revision = 0;
  private announced = '';

  constructor(
    private readonly context: ExchangeContext,
    private readonly owner: ExchangeOwner,
  ) {
    this.visitors = new Visitors(context.machine.platform.clock);
    this.slowLog = new GroupSlowLog(context.settings.self, context.runId);
    this.fileUsers = new FileUsers(context.machine.platform, context.settings, context.ledger);
    this.waits = new HeardWaits(context.machine.platform.clock, context.runId);
  }

  /** Tells the others if the report has changed. All ask back then, so what changes often, or at all members together, waits for their next question. */
  announce(): void {
    const report = this.owner.report();
    const text = JSON.stringify({
      ...report,
      server: report.server && { ...report.server, offset: undefined },
      backup: report.backup && { ...report.backup, newestMs: undefined },
      access: { ...report.access, files: undefined },
      notes: undefined,
      typedNotes: undefined,
      reachedRuns: undefined,
      addresses: undefined,
      fitness: undefined,
      silenceLimitMs: undefined,
    });
    if (text === this.announced) return;
    this.announced = text;
    this.revision++;
    this.context.peers.askAll();
  }

  /** A member that starts waits until it is reached, so that is news for it alone. */
  private stampFor(name: MemberName | undefined): string {
    const { runId, peers } = this.context;
    return `${runId} ${this.revision} ${name === undefined ? '' : peers.runOf(name)}`;
  }

  /**
   * @param receiver undefined unless the request is one of the regular ones
   * @param wantsLedger the answer will come to {@link take}
   */
  request(receiver?: MemberName, wantsLedger = false): PeerRequest {
    const { machine, settings, folder, users, passwords, administrator } = this.context;
    const { group, names } = folder.state;
    const { keyring } = folder;
    // The slow log has keys and values, and a witness keeps no data.
    const wantsSlowLog =
      wantsLedger && receiver !== undefined && !settings.list.witnesses.includes(settings.self);
    return {
      groupToken: group === null ? null : users.peerToken,
      groupId: group?.id,
      passwordTokens: passwords.ownTokens,
      wantsSecret: !this.owner.hasParts(),
      sender: { name: settings.self, stamp: this.stampFor(receiver) },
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
    const report = this.context.administrator.ledgerExchange.take(answer);
    const keyring = answer.keyring ?? (secret === null ? null : firstKeyring(machine.platform.hash, secret));
    // Another secret of the same origin is an earlier or later one, and no sign of a separation.
    return { ...answer, report, secret: keyring?.origin === folder.keyring.origin ? null : secret };
  }

  askLeads(name: MemberName, callback: (leads: boolean) => void): void {
    const { platform, network } = this.context.machine;
    const connection = new ClientConnection(
      { timers: platform.timers, network },
      { address: addressOf(name, 'peers') },
    );
    askMember(
      connection,
      { ...this.request(), sender: null, order: 'prove-lead' },
      PEER_TIMEOUT_MS,
      (answer) => {
        connection.close();
        callback(!isError(answer) && answer.report.name === name);
      },
    );
  }

  answer(request: PeerRequest, reply: (answer: PeerAnswer | ReplyError) => void): void {
    const { machine, settings, folder, users, passwords, administrator, peers } = this.context;
    const { group } = folder.state;
    const { keyring } = folder;
    const { hash } = machine.platform;
    const { groupToken, sender, order } = request;
    const entry = decideEntry(request, {
      groupId: group?.id ?? null,
      keyring,
      names: group === null ? [] : [...membersIn({ list: settings.list, group }), ...keyring.names],
      reports: [{ name: settings.self, list: settings.list }, ...peers.reports],
      hasParts: this.owner.hasParts(),
      hasSecret: groupToken !== null && users.accepts('peer', groupToken),
      // A listed member with the secret needs no password, whose check takes several digests.
      get hasPassword() {
        return passwords.accepts(request.passwordTokens);
      },
    });
    if ('refusal' in entry) return reply(new ReplyError(entry.refusal));
    const { isFellow, getsKeyring, getsSecret } = entry;
    const grantsTurn =
      isFellow && sender !== null && administrator.queue.ask(sender.name, request.wantsTurn === true);
    const answer: OrderDone = (refusal, results) =>
      reply(
        refusal !== null
          ? new ReplyError(`REFUSED ${refusal}`)
          : {
              stamp: this.stampFor(sender?.name),
              secret: getsSecret ? keyring.secret : null,
              keyring: getsKeyring && request.keyring?.stamp !== stampOf(hash, keyring) ? keyring : undefined,
              ...administrator.ledgerExchange.answer(
                request,
                isFellow ? sender?.name : undefined,
                this.owner.report(),
              ),
              grantsTurn,
              fileLogins: isFellow ? this.fileUsers.answer(request.fileLogins) : undefined,
              slowLog: isFellow || sender === null ? this.slowLog.after(request.slowLogCursor) : undefined,
              waits: request.wantsWaits === true ? this.waits.all(this.owner.proxy()) : undefined,
              outcome: order === null ? null : 'OK',
              ...results,
            },
      );
    if (request.waits !== undefined) this.waits.take(request.waits);
    if (sender !== null) peers.onVisit(sender);
    if (sender !== null && isFellow && !request.wantsSecret) this.visitors.onVisit(sender.name);
    if (sender !== null && group === null && groupToken !== null) this.visitors.onClaim(sender.name);
    if (order === null) answer(null);
    else this.owner.carryOut(order, request.subject ?? '', answer);
  }
}
