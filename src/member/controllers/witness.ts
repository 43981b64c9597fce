/**
 * The voter of a member without data (failover/durable/witness.ts). Servers request its vote at the peer port, with the same commands that
 * they send to each other.
 */
import { dirname, join } from 'node:path';
import { formatVoterStatus } from '../../failover/durable/voter-status.js';
import { DiskLatency } from '../../failover/durable/disk-latency.js';
import {
  allMembers,
  compareRecords,
  hasMember,
  membershipsOf,
  type GroupRecord,
} from '../../failover/durable/membership-record.js';
import type { PersistentState } from '../../failover/durable/persistent-state.js';
import type { MemberId, Term } from '../../failover/durable/term.js';
import { parseVoteRequest, type VoteRequest } from '../../failover/durable/voter.js';
import { newWitness, witnessAfter, witnessStatus } from '../../failover/durable/witness.js';
import { versionRefusal } from '../../failover/protocol-version.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { GroupStateFile, GroupFileError } from '../../replication/group/group-state-file.js';
import { isMemberName, votingMembers, votingWitness, type MemberName } from '../model/member-list.js';
import type { ControllerContext } from './controller-context.js';
import type { VoteRequester } from '../peers/peer-port.js';

export class Witness {
  /** The member whose machine is silent, although its connection looks open. */
  silentMember: MemberName | null = null;
  private readonly file: GroupStateFile;
  private readonly diskLatency = new DiskLatency();
  /** The state on disk. */
  private state: PersistentState;
  /** The pending vote requests. The first one waits for a disk write, and the others queue behind it. */
  private readonly requests: { readonly args: readonly string[]; readonly caller: VoteRequester }[] = [];
  private hasWarned = false;
  /** The offset that the master has synced to disk. Kept only in memory, because it changes every second. */
  private masterSyncedOffset: number | undefined;

  /** The connection on which the master last sent its membership record. */
  private masterConnection: VoteRequester | null = null;

  /**
   * The member's witness, or null. A former witness keeps voting, because its new server has no vote until it has synchronized the data.
   */
  static of(context: ControllerContext): Witness | null {
    const { settings, machine } = context;
    if (votingWitness(settings.list) === settings.self) return new Witness(context);
    return machine.platform.disk.statusSync(pathOf(context)) === null ? null : new Witness(context, true);
  }

  constructor(
    private readonly context: ControllerContext,
    private readonly isLeaving = false,
  ) {
    this.file = new GroupStateFile(context.machine.platform.disk, pathOf(context));
    this.state = this.read() ?? newWitness(this.newId());
  }

  get record(): GroupRecord | null {
    return this.state.record;
  }

  get promised(): Term {
    return this.state.promised;
  }

  get master(): MemberName | undefined {
    const { record } = this;
    const name = record && allMembers(record).find(({ id }) => id === record.master)?.name;
    return isMemberName(name) ? name : undefined;
  }

  /** Whether the master has yet to add this witness as a voter, or to commit that membership change. */
  get isJoining(): boolean {
    const { record, id } = this.state;
    const isVoter = record !== null && membershipsOf(record).every((each) => hasMember(each, id));
    return !this.isLeaving && !isVoter;
  }

  /** Whether these AUTH arguments are the credentials of the group's servers. */
  accepts([, username, password = '']: readonly string[]): boolean {
    const { users } = this.context;
    return username === users.loginOf('replica').username && users.accepts('replica', password);
  }

  /** Handles REPLCONF PREPARE. */
  handleRequest(args: readonly string[], caller: VoteRequester): void {
    if (this.requests.push({ args, caller }) === 1) this.processNextRequest();
  }

  private processNextRequest(): void {
    if (this.requests.length === 0) return;
    const { args, caller } = this.requests[0];
    const finish = (line: string): void => {
      this.requests.shift();
      caller.reply(line);
      this.processNextRequest();
    };
    const request = args[1] === 'PREPARE' ? parseVoteRequest(args.slice(2)) : null;
    if (request === null) return finish('-ERR A witness only votes');
    const unsupported = versionRefusal(request.protocol);
    if (unsupported !== null) return finish(`-OLDRELEASE The candidate ${unsupported}`);
    const next = witnessAfter(this.state, request.term, request.leading, () => this.newId());
    if (request.leading !== null && request.leading.master === next.record?.master)
      this.masterConnection = caller;
    if (next === this.state) return finish(this.voteResponse(request));
    const { clock } = this.context.machine.platform;
    const startedAtMs = clock.monotonicMs();
    this.file.write(next, (error) => {
      this.diskLatency.recordWrite(clock.monotonicMs() - startedAtMs);
      if (error !== null && !this.hasWarned)
        this.context.log.warning(`${error}. Until that succeeds, this witness does not vote.`);
      this.hasWarned = error !== null;
      if (error !== null) return finish('-MISCONF This witness cannot write its file');
      this.state = next;
      this.context.onChange();
      finish(this.voteResponse(request));
    });
  }

  private voteResponse({ leading, syncedOffset }: VoteRequest): string {
    const { state, record } = this;
    if (leading !== null && record !== null && compareRecords(leading, record) === 0)
      this.masterSyncedOffset = syncedOffset;
    const { isLeaving, masterSyncedOffset, diskLatency } = this;
    const unsaved = {
      isLeaving: isLeaving || undefined,
      masterSyncedOffset,
      slowSaveMs: diskLatency.slowSaveMs,
    };
    const { self: name, list } = this.context.settings;
    const declaration = { name, wish: { names: votingMembers(list), version: 0 } };
    const isMasterConnected = this.masterConnection?.isGone === false && this.master !== this.silentMember;
    return `+${formatVoterStatus({ declaration, isMasterConnected, ...unsaved, ...witnessStatus(state) })}`;
  }

  /**
   * Reads the witness's state, and discards a copied file, because an old copy could let a stale server be elected. Without a state the
   * witness gets a new id, which the master has to admit.
   */
  private read(): PersistentState | null {
    const { file, context } = this;
    try {
      const { saved, isFileCopied } = file.read();
      if (!isFileCopied) return saved;
      context.log.warning('The file of this witness is a copy, and may be old. It joins as a new voter.');
      return null;
    } catch (error) {
      const problem = error instanceof GroupFileError ? 'it is corrupt' : systemErrorText(error);
      context.log.warning(`The file of this witness cannot be used: ${problem}. It joins as a new voter.`);
      return null;
    }
  }

  private newId(): MemberId {
    return this.context.machine.platform.random.hex(40) as MemberId;
  }
}

function pathOf({ memberDirectory }: ControllerContext): string {
  return join(dirname(memberDirectory.configPath('sentinel')), 'witness.json');
}
