/**
 * A server's part in the consistency checks of its durable group (protocol.ts). Each server hashes its dataset at a record in the
 * replication stream. The master also runs the checks, on request and every `consistency-check-interval`. Nothing is repaired without an
 * operator, but a server that differs from the majority is elected only as a last resort.
 */
import { parseJson } from '../../base/platform/json-schemas.js';
import type { Timer } from '../../base/platform/platform.js';
import { isWord } from '../../base/resp/ascii.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import type { FingerprintWalk } from '../../engine/persistence/fingerprint/fingerprint-walk.js';
import { Fingerprint } from '../../engine/persistence/fingerprint/fingerprint.js';
import type { Snapshots } from '../../engine/persistence/snapshots.js';
import type { Client } from '../../engine/server/clients/client.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { bestAddress } from '../../failover/durable/addresses.js';
import { formatAddress } from '../../failover/durable/membership-record.js';
import { ConsistencyCheck, type RoundStarter } from './consistency-check.js';
import { LastCheckResult } from './last-check-result.js';
import { Participant, RemoteParticipant } from './participant.js';
import {
  FINGERPRINT_VERSION,
  namesIn,
  outcomeOf,
  outvotedIn,
  recordShape,
  VERIFY_RECORD_PREFIX,
  type CheckReport,
  type CheckState,
  type Participation,
  type VerifyRecord,
} from './protocol.js';
import type { History } from '../stream/history.js';
import type { Replicas } from '../master/replicas.js';
import type { DurableGroup } from '../group/durable-group.js';
import type { ReplicaRole } from '../replica/replica-role.js';
import type { DatasetEvent } from '../role/server-role.js';

const STEP_MS = 100;
/** How often a server tests whether a consistency check is due. A new group has its first check after this time. */
const SCHEDULE_MS = 600_000;
/** A check that has not passed is repeated after this time at the latest. */
const REPEAT_MS = 3_600_000;

export interface CheckedReplication {
  readonly history: History;
  readonly replicas: Replicas;
  readonly group: DurableGroup;
  readonly asReplica: ReplicaRole | null;
  readonly processedOffset: number;
  readonly mayAppend: boolean;
  readonly datasetListeners: ((event: DatasetEvent) => void)[];
}

export class Consistency {
  readonly lastResult: LastCheckResult;
  /** Called at the master, at the end of each check. */
  readonly listeners: ((report: CheckReport) => void)[] = [];
  private round: { readonly id: string; readonly walk: FingerprintWalk } | null = null;
  private running: { readonly check: ConsistencyCheck; readonly timer: Timer } | null = null;
  private report: CheckReport | null = null;
  private serial = 0;
  private consideredAtMs = 0;

  constructor(
    private readonly server: Server,
    private readonly replication: CheckedReplication,
    private readonly snapshots: Snapshots,
  ) {
    this.lastResult = new LastCheckResult(server, () => replication.group.record?.group ?? '');
    server.info.add(INFO_ORDER.consistency, {
      name: 'consistency',
      title: 'Consistency',
      isDefault: true,
      inAll: true,
      isPresent: () => this.lastResult.summary !== null,
      write: (info) => this.lastResult.writeInfo(info),
    });
    replication.datasetListeners.push((event) => {
      // Cancel, because the running fingerprint walk would keep the discarded dataset in memory.
      if (event === 'given-up') this.cancel();
    });
    server.closeListeners.push(() => this.cancel());
  }

  start(): void {
    this.lastResult.load();
    this.consideredAtMs = this.server.steadyClock.nowMs();
    this.server.cronTasks.push(() => this.beginIfDue());
  }

  /** Whether this server's data are known to differ from those of the majority. */
  get isOutvoted(): boolean {
    const { summary } = this.lastResult;
    const outvoted = summary === null ? null : outvotedIn(summary);
    return outvoted !== null && outvoted.length > 0 && outvoted.includes(this.localName);
  }

  /** @param json the record from the master's stream, without its prefix */
  onRecord(json: string): void {
    const record = parseJson(json, recordShape);
    if (record !== null && this.replication.group.isEnabled) this.apply(record);
  }

  /** REPLCONF VERIFY */
  handleVerifyCommand({ reply }: Client, action: string): void {
    if (isWord(action, 'resync'))
      return this.resynchronize()
        ? reply.ok()
        : reply.error('ERR This server is not a replica that is in sync');
    if (!isWord(action, 'start') && !isWord(action, 'status')) return reply.error(SYNTAX_ERROR);
    if (!this.isLeading) return reply.error('ERR This server is not the master');
    if (isWord(action, 'start')) this.begin();
    const state: CheckState = {
      serial: this.serial,
      progress: this.running?.check.progress ?? null,
      report: this.report,
    };
    reply.bulk(JSON.stringify(state));
  }

  /** REPLCONF FINGERPRINT */
  participation(roundId: string): Participation {
    const { asReplica, group, processedOffset: offset } = this.replication;
    const common = { version: FINGERPRINT_VERSION, memberId: group.memberId, offset };
    const walk = this.round?.id === roundId ? this.round.walk : null;
    if (walk === null || walk.state === 'aborted') {
      const isLinked = asReplica?.link.isUp ?? this.isLeading;
      const state = !isLinked ? 'unlinked' : this.snapshots.isRunning ? 'saving' : 'ready';
      return { state, hashedKeys: 0, totalKeys: this.server.keyspace.size, ...common };
    }
    const { hashedKeys, totalKeys, fingerprint } = walk;
    if (walk.state === 'running') return { state: 'hashing', hashedKeys, totalKeys, ...common };
    const digest = { sums: fingerprint.sums.toString('base64'), listed: fingerprint.listed };
    return { state: 'done', hashedKeys, totalKeys, digest, ...common };
  }

  private get isLeading(): boolean {
    const { group } = this.replication;
    return group.hasStarted && group.isLeading && !this.server.shutdown.isInProgress;
  }

  private beginIfDue(): void {
    const { config, steadyNowMs } = this.server;
    const intervalMs = config.values['consistency-check-interval'] * 1000;
    if (intervalMs === 0 || steadyNowMs - this.consideredAtMs < Math.min(SCHEDULE_MS, intervalMs / 2)) return;
    this.consideredAtMs = steadyNowMs;
    if (!this.isLeading || !this.replication.group.needsPosition) return;
    const { summary } = this.lastResult;
    if (summary === null) return this.begin();
    const waitMs = outcomeOf(summary) === 'consistent' ? intervalMs : Math.min(intervalMs, REPEAT_MS);
    // A result from a master with a wrong clock must not postpone the checks for ever.
    if (Math.abs(this.server.platform.clock.nowMs() - summary.atMs) >= waitMs) this.begin();
  }

  private begin(): void {
    if (this.running !== null) return;
    const { clock, timers } = this.server.platform;
    const { replid } = this.replication.history.identity;
    const check = new ConsistencyCheck(this.participants(), this.beginRound, clock.monotonicMs());
    this.serial++;
    this.report = null;
    this.running = { check, timer: timers.every(STEP_MS, () => this.step(check, replid)) };
  }

  private get localName(): string {
    const { record, memberId } = this.replication.group;
    const localMember = record?.members.find(({ id }) => id === memberId);
    return (
      this.server.config.values['durable-name'] ||
      (localMember === undefined ? 'master' : formatAddress(localMember))
    );
  }

  private participants(): Participant[] {
    const { server, localName } = this;
    const { record, memberId } = this.replication.group;
    const replicas = record?.members
      .filter(({ id }) => id !== memberId && !record.witnesses.includes(id))
      .map(
        (each) =>
          new RemoteParticipant(server, each.name ?? formatAddress(each), each.id, bestAddress(record, each)),
      );
    return [new Participant(localName, (roundId) => this.participation(roundId)), ...(replicas ?? [])];
  }

  private step(check: ConsistencyCheck, replid: string): void {
    const { server, replication } = this;
    if (!this.isLeading || replication.history.identity.replid !== replid) return this.cancel();
    // The writes of a suspended script are in the dataset, but not yet in the stream.
    if (server.suspension.isActive || !replication.mayAppend) return;
    server.beginTurn();
    const report = check.step(server.platform.clock.monotonicMs());
    if (report !== null) this.finish(report);
  }

  private readonly beginRound: RoundStarter = (scope) => {
    const id = this.server.platform.random.hex(16);
    this.publish({ round: { id, ...scope } });
    return { id, offset: this.replication.history.offset };
  };

  private finish(report: CheckReport): void {
    const { log, platform } = this.server;
    const { group, history } = this.replication;
    const { differing, unanswered } = namesIn(report);
    const last = this.lastResult.summary;
    // A member stays suspect until it has been compared with a majority again.
    const unresolved = (last?.differing ?? []).filter(
      (name) => unanswered.includes(name) || (!report.hasMajority && unanswered.length > 0),
    );
    const stillOutvoted = (last === null ? [] : outvotedIn(last)).filter(
      (name) => !report.hasMajority || unanswered.includes(name),
    );
    const result = {
      term: group.status().promised.number,
      offset: history.offset,
      atMs: Math.max(0, Math.floor(platform.clock.nowMs())),
      differing: [...new Set([...differing, ...unresolved])],
      hasMajority:
        differing.length === 0 && unresolved.length > 0 ? last?.hasMajority === true : report.hasMajority,
      unanswered,
      outvoted: report.hasMajority ? [...differing, ...stillOutvoted] : stillOutvoted,
    };
    this.cancel();
    this.report = report;
    this.publish({ result });
    if (differing.length === 0)
      log.notice(`Consistency check at offset ${report.offset}: ${outcomeOf(result)}.`);
    else
      log.warning(
        `Consistency check at offset ${report.offset}: the data of ${differing.join(', ')} differ. \`vedette verify ${report.members[0].name}\` names the keys and the command for the repair.`,
      );
    for (const listener of this.listeners) listener(report);
  }

  private publish(record: VerifyRecord): void {
    const { propagation } = this.server;
    const { group, history } = this.replication;
    // The stream must have every change of the dataset before the record.
    propagation.endSharedUnit();
    propagation.endUnit(true);
    if (group.needsPosition) history.stream.appendRecord(VERIFY_RECORD_PREFIX + JSON.stringify(record));
    this.apply(record);
  }

  private apply({ round, result }: VerifyRecord): void {
    this.endRound();
    if (result !== undefined) this.lastResult.set(result);
    if (round === undefined || this.snapshots.isRunning) return;
    const walk = this.snapshots.beginFingerprint(new Fingerprint(round.bucketCount, round.listedBuckets));
    this.round = { id: round.id, walk };
  }

  /**
   * Forces a full resynchronization by switching to a replication id that the master does not know. Until the snapshot arrives, the replica
   * keeps its data and its position in elections.
   */
  private resynchronize(): boolean {
    const { asReplica, history, replicas } = this.replication;
    if (asReplica?.link.isUp !== true) return false;
    this.server.log.warning('An operator has requested a full resynchronization.');
    history.changeId();
    replicas.disconnectAll();
    asReplica.link.reconnect();
    return true;
  }

  private endRound(): void {
    this.round?.walk.abort();
    this.round = null;
  }

  private cancel(): void {
    this.endRound();
    this.running?.timer.cancel();
    this.running?.check.close();
    this.running = null;
  }
}
