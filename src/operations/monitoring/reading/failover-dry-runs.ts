/**
 * Asks an instance what it would do with a write, and in a failover. These dry runs change nothing. They have a separate connection,
 * because they open transactions and may be blocked for a while.
 */
import { rangesOf } from '../../../client/cluster-nodes.js';
import { replyOrError, type ClientConnection } from '../../../client/connection.js';
import { ClientError } from '../../../client/errors.js';
import { elementsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { CHECK_CODES, type Check } from '../../../failover/failover-checks.js';
import type { Platform } from '../../../base/platform/platform.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { DeniedCommands } from './denied-commands.js';
import { addressIn, fieldsOfMap, printable } from '../../../client/printable-text.js';
import type { ProbeOptions } from './probe-options.js';
import type { Facts } from './instance-queries.js';
import type { InstanceResponse, Checks, ClusterView, WriteDryRun } from './instance-responses.js';
import { queryPermissions, queryUserWithoutVote, type CommandProber } from './acl-permission-queries.js';

const KEY_PREFIX = 'vedette:trial:';
const CHECKS_TTL_MS = { passed: 5000, failed: 1500 };
/** The share of the timeout that an instance gets for its checks, so that it replies before this program gives up. */
const SHARE_OF_TIMEOUT = 2 / 3;
const MAX_CHECK_MS = 60_000;
/** The errors that the dry run itself causes, and that say nothing about the writes of clients. */
const INCONCLUSIVE: ReadonlySet<string> = new Set(['NOPERM', 'NOAUTH', 'ERR', 'MOVED', 'ASK', 'TRYAGAIN']);

export class FailoverDryRuns implements CommandProber {
  private connection: ClientConnection | null = null;
  private latest: { readonly checks: Checks; readonly subject: string; readonly untilMs: number } | null =
    null;
  private keyNumber = 0;
  private isClosed = false;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'hash'>,
    private readonly options: ProbeOptions,
    private readonly denials: DeniedCommands,
    private readonly open: () => ClientConnection,
  ) {}

  /**
   * Never rejects: a dry run that fails has no result.
   * @param earlier a response whose accepted write may be reused
   */
  async run(
    facts: Facts,
    earlier: InstanceResponse | null,
  ): Promise<Pick<InstanceResponse, 'write' | 'checks'>> {
    if (this.options.isOnlyRead === true)
      return { checks: { selfChecks: new Map(), rights: null }, write: null };
    const checks = await this.checks(facts);
    if (facts.info.get('role') !== 'master') return { checks, write: null };
    const isKnown = earlier?.write?.code === 'QUEUED';
    return { checks, write: isKnown ? earlier.write : await this.tryWrite(facts.cluster) };
  }

  private get nowMs(): number {
    return this.platform.clock.monotonicMs();
  }

  close(): void {
    this.isClosed = true;
    this.connection?.close();
  }

  async request(args: readonly string[]): Promise<Reply | Error> {
    if (this.isClosed) return new ClientError('CLOSED', 'the probe is closed');
    return this.denials.request(args, () => {
      if (this.connection?.isClosed !== false) this.connection = this.open();
      return replyOrError(this.connection, args);
    });
  }

  async queue(args: readonly string[]): Promise<Reply | Error> {
    const name = `MULTI ${args[0]}`;
    if (this.denials.of(name) !== null) return null;
    // The command is sent only when the transaction is known to be open, and on the same connection.
    if ((await this.request(['MULTI'])) !== 'OK') return null;
    const connection = this.connection!;
    const [reply, discarded] = await Promise.all([
      replyOrError(connection, args),
      replyOrError(connection, ['DISCARD']),
    ]);
    if (discarded !== 'OK') connection.close();
    for (const each of [reply, discarded]) this.denials.record(name, each);
    return reply;
  }

  private async tryWrite(cluster: ClusterView | null): Promise<WriteDryRun | null> {
    const key = this.keyAt(cluster);
    const reply = key === null ? null : await this.queue(['SET', key, '', 'XX']);
    if (reply === 'QUEUED') return { code: reply, text: '' };
    if (reply instanceof ClientError && reply.code === 'TIMEOUT')
      return { code: reply.code, text: `no reply in ${this.options.timeoutMs} ms` };
    if (!(reply instanceof ReplyError) || INCONCLUSIVE.has(reply.code)) return null;
    return { code: printable(reply.code), text: printable(reply.message) };
  }

  /** A key that the master serves; null if it has no slot that stays with it. */
  private keyAt(cluster: ClusterView | null): string | null {
    if (cluster === null) return `${KEY_PREFIX}0`;
    const { myself } = cluster;
    const ranges = rangesOf(myself);
    for (let tries = ranges.length === 0 ? 0 : 100_000; tries > 0; tries--, this.keyNumber++) {
      const key = `${KEY_PREFIX}${this.keyNumber}`;
      const slot = keySlot(key);
      if (ranges.some(({ first, last }) => first <= slot && slot <= last) && !myself.migrating.has(slot))
        return key;
    }
    return null;
  }

  private async checks(facts: Facts): Promise<Checks> {
    const { id, info, masters, settings } = facts;
    const servers = masters.flatMap(({ fields, replicas }) =>
      [fields, ...replicas].map((each) => addressIn(each)),
    );
    const subject = [
      id,
      info.get('role'),
      info.get('pubsub_channels') === '0',
      ...settings.values(),
      ...servers,
    ].join();
    const { latest, options } = this;
    if (latest?.subject === subject && this.nowMs < latest.untilMs) return latest.checks;
    const selfChecks = info.has('vedette_version')
      ? await this.querySelfChecks(facts)
      : new Map<string, Check[]>();
    const rights =
      options.kind === 'sentinel' ? null : await queryPermissions(this, facts, options, this.platform.hash);
    const userWithoutVote =
      options.kind === 'sentinel' ? await queryUserWithoutVote(this, facts, options) : undefined;
    const hasFailed = [...selfChecks.values()].flat().some(({ code }) => code !== 'ok');
    const untilMs = this.nowMs + CHECKS_TTL_MS[hasFailed ? 'failed' : 'passed'];
    this.latest = { checks: { selfChecks, rights, userWithoutVote }, subject, untilMs };
    return this.latest.checks;
  }

  /**
   * Requests an instance's self-checks. A sentinel with very many masters is queried only for the time of one reply; the servers report on
   * the other masters.
   */
  private async querySelfChecks({ masters, info }: Facts): Promise<Map<string, Check[]>> {
    const { kind, masterName, timeoutMs } = this.options;
    const limit = String(Math.min(Math.ceil(timeoutMs * SHARE_OF_TIMEOUT), MAX_CHECK_MS));
    const hasStateFile = kind === 'node' || info.has('durable_state');
    const commands = new Map(hasStateFile ? [['', ['CONFIG', 'CKFAILOVER']]] : []);
    for (const { name } of masters)
      if ((masterName ?? name) === name) commands.set(name, ['SENTINEL', 'CKFAILOVER', bytesFromText(name)]);
    const endMs = this.nowMs + timeoutMs * SHARE_OF_TIMEOUT;
    const selfChecks = new Map<string, Check[]>();
    for (const [name, command] of commands) {
      const reply = await this.request([...command, limit]);
      if (Array.isArray(reply)) selfChecks.set(name, elementsOf(reply).map(checkOf));
      if (this.nowMs >= endMs) break;
    }
    return selfChecks;
  }
}

function checkOf(reply: Reply): Check {
  const fields = fieldsOfMap(reply);
  return {
    subject: fields.get('subject') === 'file' ? 'file' : 'replica',
    name: fields.get('name') ?? '',
    // An unknown code from a later version counts as a refusal.
    code: CHECK_CODES.find((code) => code === fields.get('code')) ?? 'refused',
    reason: fields.get('reason') ?? '',
  };
}
