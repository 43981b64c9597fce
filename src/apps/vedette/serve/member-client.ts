/** The client with which the operator's commands reach a member of `vedette serve`. */
import { LoginSource, type LoginFlags } from '../../vedette-cli/logins.js';
import { ClientConnection } from '../../../client/connection.js';
import { credentialsFromText, type Credentials } from '../../../client/credentials.js';
import { reasonOf } from '../../../client/errors.js';
import { ReplyError } from '../../../client/reply.js';
import type { MembersLoad } from '../../../operations/monitoring/load/members-load.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { ServeError } from '../../../member/model/errors.js';
import {
  addressOf,
  serverAddress,
  type MemberName,
  type ServerScope,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { passwordLogin } from '../../../member/model/internal-users.js';
import { checkLeadership } from '../../../member/components/leadership-check.js';
import { queryMember, type AdminCommand, type PeerResponse } from '../../../member/peers/protocol.js';
import { changeLog } from '../credential-reload-log.js';
import { platformFor, type TlsFlags } from '../tls-flags.js';
import { fetchMembersLoad } from './member-load-query.js';
import { namesKnownTo } from '../../../member/model/known-members.js';

const TIMEOUT_MS = 2000;
const REPORT_TTL_MS = 3000;
const SERVER_TIMEOUT_MS = 10_000;
const ADMIN_COMMAND_TIMEOUT_MS = 55_000;

export class MemberClient {
  readonly machine: Platform;
  /** The login of clients, which servers and sentinels accept. */
  readonly credentials: Credentials;
  private readonly password: () => string | undefined;
  private readonly timeoutMs: number;

  /** @throws TlsFileError, PasswordFileError */
  constructor(platform: Platform, flags: LoginFlags & TlsFlags & { readonly timeout?: number }) {
    this.timeoutMs = Math.max(TIMEOUT_MS, flags.timeout ?? 0);
    const log = changeLog(platform);
    const { username, password } = new LoginSource(platform, flags, { preferred: 'VEDETTE_PASSWORD' }).watch(
      log,
    ).server;
    this.password = () => (typeof password === 'function' ? password() : password);
    this.credentials = credentialsFromText(
      username,
      this.password() === undefined ? undefined : this.password,
    );
    this.machine = platformFor(platform, flags, log);
  }

  /** @throws ServeError */
  async fetchReport(name: MemberName, adminCommand: AdminCommand | null = null): Promise<Report> {
    return (await this.request(name, adminCommand)).report;
  }

  /** @param subject the user or directive that the admin command refers to, as bytes. @throws ServeError */
  async request(
    name: MemberName,
    adminCommand: AdminCommand | null,
    subject?: string,
    lostSlots?: string,
  ): Promise<PeerResponse> {
    const request = {
      groupToken: null,
      ...passwordLogin(this.machine.hash, [this.password() ?? []].flat()),
      wantsSecret: false,
      sender: null,
      order: adminCommand,
      subject,
      lostSlots,
    };
    const connection = new ClientConnection(this.machine, {
      address: addressOf(name, 'peers'),
      connectTimeoutMs: this.timeoutMs,
    });
    const response = await new Promise<Parameters<Parameters<typeof queryMember>[3]>[0]>((resolve) =>
      queryMember(
        connection,
        request,
        adminCommand === null ? this.timeoutMs : ADMIN_COMMAND_TIMEOUT_MS,
        resolve,
      ),
    );
    connection.close();
    if (!isError(response)) return response;
    if (response instanceof ReplyError)
      throw new ServeError(
        'REFUSED',
        `${name} refuses: ${textFromBytes(response.message).replace(/^\w+ /, '')}`,
      );
    const reason = isSystemError(response) ? systemErrorText(response) : reasonOf(response);
    throw new ServeError(
      'NO_ANSWER',
      `no member answers at ${name} (port ${addressOf(name, 'peers').port}): ${reason}`,
    );
  }

  /**
   * Fetches the report of a member, and the reports of the other members that it knows and that respond.
   * @param silent members that are queried only if the named member reaches them, because a dead machine costs a full timeout
   * @throws ServeError
   */
  async fetchAllReports(name: MemberName, silent: readonly MemberName[] = []): Promise<Report[]> {
    const first = await this.fetchReport(name);
    const mayRespond = (other: MemberName): boolean =>
      !silent.includes(other) || first.reachedRuns.some((run) => run.name === other);
    const others = namesKnownTo(first).filter((other) => other !== first.name && mayRespond(other));
    const outcomes = await Promise.allSettled(others.map((other) => this.fetchReport(other)));
    // Failures are dropped, because the first member's conditions already name the members that do not respond.
    return [first, ...outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))];
  }

  fetchLoad(reports: readonly Report[]): Promise<MembersLoad> {
    return fetchMembersLoad(this.machine, [this.password() ?? []].flat(), reports);
  }

  connectToServer(name: MemberName, scope: ServerScope): ClientConnection {
    return new ClientConnection(this.machine, {
      address: serverAddress(name, scope),
      connectTimeoutMs: this.timeoutMs,
      callTimeoutMs: SERVER_TIMEOUT_MS,
      ...this.credentials,
    });
  }

  /** Whether a member's server is a working master. It can be one while the member's own process hangs. */
  async isMaster(name: MemberName, scope: ServerScope): Promise<boolean> {
    const connection = this.connectToServer(name, scope);
    const isMaster = await new Promise<boolean>((resolve) => checkLeadership(connection, resolve));
    connection.close();
    return isMaster;
  }

  /** For long-running commands: returns a function that gives the latest reports, and requests new ones when they are stale. */
  autoRefreshing(first: readonly Report[]): () => readonly Report[] {
    const { clock } = this.machine;
    let [reports, requestedAtMs] = [first, clock.monotonicMs()];
    // The member names are kept through an outage of all members. The reports are not, because they would show dead servers as healthy.
    let names = namesKnownTo(first[0]);
    const refresh = async (): Promise<void> => {
      requestedAtMs = Infinity;
      const outcomes = await Promise.allSettled(names.map((name) => this.fetchReport(name)));
      requestedAtMs = clock.monotonicMs();
      reports = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
      if (reports.length > 0) names = [...new Set(reports.flatMap(namesKnownTo))];
    };
    return () => {
      if (clock.monotonicMs() - requestedAtMs > REPORT_TTL_MS) void refresh();
      return reports;
    };
  }
}
