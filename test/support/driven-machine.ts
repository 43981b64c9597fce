/** The state machine of a durable group without a server. The test is its driver. */
import type { VoterStatus } from '../../src/failover/durable/voter-status.js';
import { GroupMachine } from '../../src/failover/durable/group-machine.js';
import type { GroupRecord } from '../../src/failover/durable/membership-record.js';
import { storedTerm } from '../../src/failover/durable/history-position.js';
import { policiesOf } from '../../src/failover/durable/policies/index.js';
import type {
  GroupAction,
  GroupEvent,
  GroupOutput,
  StartupState,
  PollResult,
} from '../../src/failover/durable/state-machine-types.js';
import type { ServerFacts } from '../../src/failover/durable/server-facts.js';
import { NO_TERM } from '../../src/failover/durable/term.js';
import { SeededRandom } from '../../src/base/platform/virtual/index.js';
import { memberId, recordOf } from './durable-world.js';

const FACTS: ServerFacts = {
  acknowledgements: 1,
  master: null,
  isLinkUp: false,
  offset: 0,
  term: undefined,
  acknowledgedOffset: 0,
  isMasterRefusing: false,
  isSynchronizing: false,
  masterSilentMs: Infinity,
  electionTimeoutMs: 0,
  leaseMs: 50,
  peers: [],
  witness: null,
  stop: null,
  localAddress: { host: 'self', port: 6379 },
  log: {
    durability: 'nothing',
    isBeingBuilt: false,
    isFailing: false,
    isWritten: true,
    awaitsMark: false,
    id: null,
    cacheId: null,
    position: 0,
    syncedPosition: 0,
  },
  isLogStalled: false,
  isFsyncOverdue: false,
  priority: 100,
  address: { host: 'self', port: 6379 },
  replicas: [],
  isClusterNode: false,
  electsInShard: false,
  shardAddresses: [],
  isOnlyClusterNode: false,
  mayAppend: true,
  isEmpty: true,
  boundForMs: 0,
  hasLostMaster: false,
};

export class DrivenMachine {
  readonly machine: GroupMachine;
  nowMs = 0;
  facts: ServerFacts;
  private last: GroupOutput = { persist: null, actions: [] };

  constructor(facts: Partial<ServerFacts> = {}, seed = 'group machine') {
    this.machine = new GroupMachine(new SeededRandom(seed), policiesOf);
    this.facts = { ...FACTS, ...facts };
  }

  start(found: Partial<StartupState> = {}): GroupOutput {
    return this.send({
      kind: 'started',
      saved: null,
      dataset: null,
      isFileCopied: false,
      ...found,
    });
  }

  /** @param changes facts that hold from this event on */
  send(event: GroupEvent, changes: Partial<ServerFacts> = {}): GroupOutput {
    this.facts = { ...this.facts, ...changes };
    this.last = this.machine.step(event, this.nowMs, this.facts);
    return this.last;
  }

  /** The actions of one kind in the last output. */
  actions<Kind extends GroupAction['do']>(kind: Kind): Extract<GroupAction, { do: Kind }>[] {
    return this.last.actions.filter(
      (action): action is Extract<GroupAction, { do: Kind }> => action.do === kind,
    );
  }

  /** Responds to the request that the last output made to one host. */
  respond(host: string, result: PollResult): GroupOutput {
    const { poll, address } = this.actions('ask').find((request) => request.address.host === host)!;
    return this.send({ kind: 'answered', poll, address, result });
  }
}

export function responseOf(number: number, record: GroupRecord | null): VoterStatus {
  const promised = record?.term ?? NO_TERM;
  const id = memberId(number);
  return {
    id,
    formerIds: [],
    inheritedIds: [],
    promised,
    isMaster: false,
    isFollowing: false,
    record,
    history: { term: promised, offset: 100 },
    boundForMs: 0,
  };
}

/** A replica that is a member beside `master` and `other`, with its state on disk. */
export function startReplica(): DrivenMachine & { readonly record: GroupRecord } {
  const replica = new DrivenMachine({
    master: { host: 'master', port: 1 },
    offset: 100,
    term: storedTerm(recordOf(2, 1)),
  });
  const members = [
    { id: memberId(0), host: 'master', port: 1 },
    { id: replica.machine.member.id, host: 'self', port: 1 },
    { id: memberId(2), host: 'other', port: 1 },
  ];
  const record = { ...recordOf(2, 1), members };
  replica.start();
  replica.send({ kind: 'record-received', record });
  replica.send({ kind: 'persisted', error: null });
  return Object.assign(replica, { record });
}
