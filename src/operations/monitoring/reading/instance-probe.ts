/** The connection to one instance, and its latest reading. An instance that does not reply delays no other probe. */
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import { loginCommand } from '../../../client/credentials.js';
import { ClientError, reasonOf } from '../../../client/errors.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { codeOf, isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { DeniedCommands } from './denied-commands.js';
import { numberIn, splitAddress, printable, type Fields } from '../../../client/printable-text.js';
import { queryInstance, type SendCommand } from './instance-queries.js';
import { FailoverDryRuns } from './failover-dry-runs.js';
import { isResponding, type InstanceResponse, type Problem, type Reading } from './instance-responses.js';
import type { ProbeOptions } from './probe-options.js';

export type ProbePlatform = ClientPlatform & Pick<Platform, 'clock' | 'hash'>;

const DENIALS = new Map<string, Problem['denial']>([
  ['NOAUTH', 'no-password'],
  ['WRONGPASS', 'wrong-password'],
  ['NOPERM', 'permission'],
  ['DENIED', 'protected-mode'],
]);
const UNKNOWN_COMMAND = /^ERR unknown command/;
const FULL = /^ERR max number of clients/;
/** The shortest period for a rate. Over a shorter one a single command would look like a high rate. */
const MIN_RATE_MS = 150;
const DNS_TIMEOUT_MS = 500;
/** A server refuses a connection as soon as it accepts it, so one round trip is enough. */
const MAX_REFUSAL_MS = 300;
const SILENT_NAME_SERVER = 'the name server does not answer this machine';

export class InstanceProbe {
  /** Null until the first attempt has ended. */
  reading: Reading | null = null;
  private connection: ClientConnection | null = null;
  private inProgress: Promise<void> | null = null;
  private isClosed = false;
  /** The reply to the latest login, if it has rejected the password. */
  private rejection: ReplyError | null = null;
  private readonly dryRuns: FailoverDryRuns;
  private readonly denials: DeniedCommands;

  constructor(
    private readonly platform: ProbePlatform,
    readonly options: ProbeOptions,
  ) {
    this.denials = new DeniedCommands(platform.clock);
    this.dryRuns = new FailoverDryRuns(platform, options, this.denials, () => this.open());
  }

  /**
   * Reads the instance, unless that is in progress. Never rejects: a failure becomes the problem of the reading.
   * @param isBrief leave out the settings, and the view of a cluster that seems unchanged
   */
  read(isBrief = false): Promise<void> {
    return (this.inProgress ??= this.attempt(isBrief).finally(() => (this.inProgress = null)));
  }

  readonly request: SendCommand = (...args) => this.send(args);

  private send(args: readonly string[]): Promise<Reply> {
    return new Promise<Reply>((resolve, reject) => {
      if (this.isClosed) throw new ClientError('CLOSED', 'the probe is closed');
      this.connection ??= this.connect();
      this.connection.ask(args, (error, reply) => (error === null ? resolve(reply) : reject(error)));
    });
  }

  /** Sends a command that this program's user may lack the permission for. Resolves to the error if the connection fails. */
  requestIfAllowed(args: readonly string[]): Promise<Reply | Error> {
    return this.denials.request(args, () => this.send(args).catch((error: Error) => error));
  }

  /** The caller closes the connection. */
  open(): ClientConnection {
    const { address, timeoutMs, credentials, clientName } = this.options;
    const connection = new ClientConnection(this.platform, {
      address: splitAddress(address),
      connectTimeoutMs: timeoutMs,
      callTimeoutMs: timeoutMs,
    });
    const login = loginCommand({ username: credentials.username, clientName }, credentials.password);
    // Only the next command shows whether a rejection matters, because an instance that needs no password can be read all the same.
    const onLoginReply = (_error: Error | null, reply: Reply): void => {
      this.rejection = reply instanceof ReplyError && reply.code === 'WRONGPASS' ? reply : null;
      if (reply instanceof ReplyError && (reply.code === 'DENIED' || FULL.test(reply.message)))
        connection.close(reply);
      else if (reply === 'OK') credentials.onAccepted?.();
    };
    if (login !== null) connection.ask(login, onLoginReply);
    return connection;
  }

  close(): void {
    this.isClosed = true;
    this.dryRuns.close();
    this.connection?.close();
  }

  private connect(): ClientConnection {
    const connection = this.open();
    connection.once('close', () => {
      this.connection = null;
      if (!this.isClosed && this.inProgress === null && this.reading?.response) this.options.onDisconnect();
    });
    return connection;
  }

  private async attempt(isBrief: boolean, isRepeated = false): Promise<void> {
    const { address, kind } = this.options;
    const earlier = this.reading?.response ?? null;
    const atMs = this.platform.clock.monotonicMs();
    const observedMs = Math.round(this.platform.clock.nowMs());
    const wasConnected = this.connection !== null;
    try {
      const reusable = isBrief && wasConnected ? earlier : null;
      const facts = await queryInstance(this.request, kind, reusable, atMs);
      const tried = await this.dryRuns.run(facts, reusable);
      const response = {
        ...facts,
        ...tried,
        atMs,
        syncRejectedAtMs:
          facts.rejectedSyncs > (earlier?.rejectedSyncs ?? Infinity)
            ? atMs
            : (earlier?.syncRejectedAtMs ?? null),
        streamBytesPerSecond: streamRate(facts.info, atMs, earlier),
        applicationCommandsPerSecond: commandRate(facts.info, atMs, earlier),
      };
      this.reading = {
        address,
        kind,
        response,
        problem: null,
        lastResponse: response,
        observedMs,
        lostMs: null,
      };
    } catch (error) {
      if (!isError(error)) throw error;
      const sinceMs = this.reading?.problem?.sinceMs ?? atMs;
      const isLoggedOut = error instanceof ReplyError && error.code === 'NOAUTH';
      const problem = problemOf(
        (isLoggedOut && this.rejection) || error,
        sinceMs,
        this.options.timeoutMs,
        wasConnected,
      );
      this.connection?.close();
      // Sentinels disconnect the clients of a server whose role they change. That is no failure of the server.
      const wasClosed = !isRepeated && error instanceof ClientError && error.code === 'CLOSED';
      if ((wasConnected || wasClosed) && problem.kind === 'refused' && !this.isClosed)
        return this.attempt(false, true);
      const isUnresolved = problem.isReached === false && !wasConnected && !(await this.resolvesInTime());
      const cause = isUnresolved
        ? { ...problem, isUnresolved, text: SILENT_NAME_SERVER }
        : await this.withRefusal(problem);
      const { lastResponse = null, lostMs: lostBeforeMs = null, problem: before } = this.reading ?? {};
      const wasAlive = earlier !== null || isResponding(before);
      const lostMs = isResponding(cause) ? null : wasAlive ? observedMs : lostBeforeMs;
      this.reading = { address, kind, response: null, problem: cause, lastResponse, observedMs, lostMs };
    }
  }

  /**
   * Finds out why a server refuses connections, by only listening. A server that closes a connection with unread commands resets it, which
   * can discard its reason.
   */
  private async withRefusal(problem: Problem): Promise<Problem> {
    if (problem.isDropped !== true || problem.speaksTls === true || this.isClosed) return problem;
    const { address, timeoutMs } = this.options;
    const connection = new ClientConnection(this.platform, { address: splitAddress(address) });
    const timer = this.platform.timers.after(Math.min(timeoutMs, MAX_REFUSAL_MS), () => connection.close());
    const error = await new Promise<Error | null>((resolve) => connection.once('close', resolve));
    timer.cancel();
    const heard = error === null ? problem : problemOf(error, problem.sinceMs, timeoutMs, false);
    return heard.kind === 'denied' || heard.kind === 'full' ? heard : problem;
  }

  /** Whether the instance's name resolves in time. An IP address, and a name that has resolved before, need no DNS server. */
  private resolvesInTime(): Promise<boolean> {
    const { network, timers } = this.platform;
    return new Promise((resolve) => {
      const timer = timers.after(DNS_TIMEOUT_MS, () => {
        resolution.cancel();
        resolve(false);
      });
      const resolution = network.resolve(splitAddress(this.options.address).host, () => {
        timer.cancel();
        resolve(true);
      });
    });
  }
}

function streamRate(info: Fields, atMs: number, earlier: InstanceResponse | null): number | null {
  if (earlier === null || earlier.info.get('master_replid') !== info.get('master_replid')) return null;
  if (atMs - earlier.atMs < MIN_RATE_MS) return earlier.streamBytesPerSecond;
  const [from, to] = [earlier.info, info].map((fields) => numberIn(fields, 'master_repl_offset') ?? 0);
  return (Math.max(0, to - from) * 1000) / (atMs - earlier.atMs);
}

function commandRate(info: Fields, atMs: number, earlier: InstanceResponse | null): number | null {
  if (earlier === null) return null;
  if (atMs - earlier.atMs < MIN_RATE_MS) return earlier.applicationCommandsPerSecond;
  const [from, to] = [earlier.info, info].map((fields) => numberIn(fields, 'application_commands'));
  if (from === null || to === null) return null;
  return Math.round((Math.max(0, to - from) * 1000) / (atMs - earlier.atMs));
}

function problemOf(error: Error, sinceMs: number, timeoutMs: number, wasConnected: boolean): Problem {
  const text = printable(reasonOf(error));
  // A server that refuses a connection replies before it is asked.
  const replyCode = error instanceof ReplyError ? error.code : text.split(' ')[0];
  const denial = UNKNOWN_COMMAND.test(text) ? 'unknown-command' : DENIALS.get(replyCode);
  if (denial !== undefined) return { kind: 'denied', denial, text, sinceMs };
  if (FULL.test(text))
    return { kind: 'full', text: 'it refuses new clients, because it has reached maxclients', sinceMs };
  if (replyCode === 'BUSY') return { kind: 'busy', text: 'it is busy with a script or function', sinceMs };
  if (error instanceof ReplyError) return { kind: 'unexpected', text, sinceMs };
  if (!(error instanceof ClientError)) {
    const speaksTls = text.startsWith('the server speaks TLS');
    return {
      kind: 'refused',
      text: isSystemError(error) ? printable(systemErrorText(error)) : text,
      isDropped: speaksTls || ['ECONNRESET', 'EPIPE'].includes(codeOf(error)),
      speaksTls,
      sinceMs,
    };
  }
  if (error.code === 'TIMEOUT') {
    const isReached = !wasConnected && !error.message.startsWith('No connection');
    return { kind: 'silent', text: `no reply in ${timeoutMs} ms`, isReached, sinceMs };
  }
  if (error.code === 'CLOSED')
    return { kind: 'refused', text: 'it closes the connection', isDropped: true, sinceMs };
  return { kind: 'unexpected', text, sinceMs };
}
