/** The description that a member gives of itself to the others. All decisions of a member rest on these reports. */
import type { BackupReport } from '../monitoring/model/backup.js';
import { STALL_OUTCOMES, type StallReport } from '../monitoring/model/stall.js';
import { isMemberName, type MemberList, type MemberName } from './member-list.js';
import { isCount, isFlag, isHex, isText, listOf, objectOf, oneOf, optional, orNull } from './shape.js';

/** The numbers that follow from the list of members. They change only when that is safe (decisions/group-size.ts). */
export interface GroupSize {
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
  /** The quorum of the sentinels. */
  readonly quorum: number;
}

export interface Shard {
  /** The first one is the preferred master. */
  readonly members: readonly MemberName[];
}

/** The shards of a cluster. The greatest version wins. */
export interface Layout {
  readonly version: number;
  readonly shards: readonly Shard[];
  /** The ids of the members that take the slots at the formation, in the order of the slots. */
  readonly firstOwners: readonly string[];
}

/** The facts that all members of a group share. */
export interface Group {
  readonly id: string;
  /** The first master. */
  readonly founder: MemberName;
  readonly size: GroupSize;
  readonly layout: Layout | null;
}

/** A data server that answers and has loaded its data. */
export interface ServerView {
  /** Null for a master. */
  readonly master: MemberName | null;
  /** A master that may take writes as soon as it has enough replicas. */
  readonly isLeading: boolean;
  /** It is the master with enough replicas, or a replica that has all data and counts. */
  readonly counts: boolean;
  /** It has copied the data of a group that was formed without it, and is no voter yet. */
  readonly isNewcomer?: boolean;
  readonly acknowledgements: number;
  /** The term and the offset order the histories of a durable group. */
  readonly term: number;
  readonly termOwner?: string;
  readonly offset: number;
  readonly node: NodeState | null;
}

export interface NodeState {
  readonly id: string;
  readonly slots: number;
}

export interface SentinelView {
  readonly master: MemberName;
  readonly epoch: number;
  /** The members whose server, and those whose sentinel, answers this sentinel. */
  readonly servers: readonly MemberName[];
  readonly sentinels: readonly MemberName[];
}

/** The reason why a member does not do its share, with the next step. */
export interface Trouble {
  readonly title: string;
  readonly text: string;
  readonly command: string | null;
}

export interface Run {
  readonly name: MemberName;
  readonly runId: string;
}

export interface Report {
  readonly name: MemberName;
  /** Stays as long as the member's folder. */
  readonly id: string;
  /** New at each start. */
  readonly runId: string;
  readonly list: MemberList;
  /** The name that the folder had, if it was copied or moved. */
  readonly formerName?: MemberName;
  /** The runs that answer this member under these names. Absent in 0.2.0. */
  readonly reachedRuns?: readonly Run[];
  readonly trouble?: Trouble;
  readonly hasFailingDisk?: boolean;
  readonly zone: string;
  /** The text of `--machine`. */
  readonly machine?: string;
  readonly shardLabel: string;
  readonly group: Group | null;
  /** Before the formation: the digest of all members' runs, if this member has heard them all and agrees. */
  readonly roster: string | null;
  /** Before the formation any data, and afterwards those of the group. */
  readonly hasData: boolean;
  /** The member has `--replicate-from`, and the move has not ended. */
  readonly hasSource: boolean;
  /** The SHA-256 of each password in this member's own settings. */
  readonly passwordHashes: readonly string[];
  /** `retired`: the member has a group, but takes no part in it. It has left, or is not admitted (decisions/admission.ts). */
  readonly phase: 'running' | 'retired' | 'stopping';
  readonly isReady: boolean;
  /** The member was asked to stop, and waits for its turn (decisions/stop-turn.ts). */
  readonly isLeaving?: boolean;
  readonly server: ServerView | null;
  readonly sentinel: SentinelView | null;
  /** Sentences about all that the member waits for or objects to. */
  readonly notes: readonly string[];
  /** Absent in 0.2.0, whose witness does not vote. */
  readonly knowsWitnesses?: boolean;
  /** Only with `--backup`. */
  readonly backup?: BackupReport;
  /** The last command that has stalled the server, for some minutes. */
  readonly stall?: StallReport;
}

const isNames = listOf(isMemberName);

export const isGroup = objectOf<Group>({
  id: isHex,
  founder: isMemberName,
  size: objectOf<GroupSize>({ acknowledgements: isCount, quorum: isCount }),
  layout: orNull(
    objectOf<Layout>({
      version: isCount,
      shards: listOf(objectOf<Shard>({ members: isNames })),
      firstOwners: listOf(isHex),
    }),
  ),
});

const isBackupReport = objectOf<BackupReport>({
  place: isText,
  runsSinceMs: orNull(isCount),
  isStandby: isFlag,
  newestMs: orNull(isCount),
  problem: orNull(isText),
});

const isStallReport = objectOf<StallReport>({
  command: isText,
  clientId: isCount,
  client: isText,
  sinceMs: isCount,
  outcome: oneOf(STALL_OUTCOMES),
});

export const isReport = objectOf<Report>({
  name: isMemberName,
  id: isHex,
  runId: isHex,
  list: objectOf<MemberList>({ names: isNames, witnesses: isNames, isCluster: isFlag }),
  formerName: optional(isMemberName),
  reachedRuns: optional(listOf(objectOf<Run>({ name: isMemberName, runId: isHex }))),
  trouble: optional(objectOf<Trouble>({ title: isText, text: isText, command: orNull(isText) })),
  hasFailingDisk: optional(isFlag),
  zone: isText,
  machine: (value) => value === undefined || isText(value),
  shardLabel: isText,
  group: orNull(isGroup),
  roster: orNull(isHex),
  hasData: isFlag,
  hasSource: isFlag,
  passwordHashes: listOf(isHex),
  phase: oneOf(['running', 'retired', 'stopping']),
  isReady: isFlag,
  isLeaving: (value) => value === undefined || isFlag(value),
  server: orNull(
    objectOf<ServerView>({
      master: orNull(isMemberName),
      isLeading: isFlag,
      counts: isFlag,
      isNewcomer: optional(isFlag),
      acknowledgements: isCount,
      term: isCount,
      termOwner: (value) => value === undefined || isHex(value),
      offset: isCount,
      node: orNull(objectOf<NodeState>({ id: isHex, slots: isCount })),
    }),
  ),
  sentinel: orNull(
    objectOf<SentinelView>({ master: isMemberName, epoch: isCount, servers: isNames, sentinels: isNames }),
  ),
  notes: listOf(isText),
  knowsWitnesses: (value) => value === undefined || isFlag(value),
  backup: (value) => value === undefined || isBackupReport(value),
  stall: (value) => value === undefined || isStallReport(value),
});

export function sentenceOf({ text, command }: Trouble): string {
  return command === null ? text : `${text} ${command}`;
}
