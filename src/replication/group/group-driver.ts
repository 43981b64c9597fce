/**
 * Runs the state machine of this server's durable group (src/failover/durable/group-machine.ts): gives it events, writes
 * its state to disk, performs its actions and keeps its timer. No decision is made here.
 */
import type { VoterStatus } from '../../failover/durable/voter-status.js';
import { GroupMachine } from '../../failover/durable/group-machine.js';
import {
  formatRecord,
  type GroupRecord,
  type MemberAddress,
} from '../../failover/durable/membership-record.js';
import { storedTerm } from '../../failover/durable/history-position.js';
import { policiesOf } from '../../failover/durable/policies/index.js';
import type { CampaignCause, GroupAction, GroupEvent } from '../../failover/durable/state-machine-types.js';
import type { ServerFacts } from '../../failover/durable/server-facts.js';
import type { Term } from '../../failover/durable/term.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../stream/history.js';
import type { MasterLink } from '../replica/master-link.js';
import type { ReplicaSession } from '../master/replica-session.js';
import { announceChange } from '../switchover/sentinel-announcements.js';
import { GroupStateFile } from './group-state-file.js';
import { MemberLinks } from './member-links.js';
import { IncompatiblePeers } from './incompatible-peers.js';

export interface GroupEffects {
  readonly server: Server;
  readonly aof: Aof;
  readonly history: History;
  readonly link: () => MasterLink | null;
  readonly sessions: () => readonly ReplicaSession[];
  readonly follow: (master: MemberAddress) => void;
  readonly promote: () => void;
  /** Closes the link to the master, which then connects again. */
  readonly reconnect: () => void;
  /** Appends a record to the stream. Returns the offset after it. */
  readonly appendRecord: (text: string) => number;
}

export class GroupDriver {
  readonly machine: GroupMachine;
  readonly file: GroupStateFile;
  readonly incompatiblePeers: IncompatiblePeers;
  private readonly links: MemberLinks;
  private readonly campaigns = new Map<number, (refusal: string | null) => void>();
  private readonly votes = new Map<number, (status: VoterStatus | null) => void>();
  private lastRequest = 0;
  /** Counts the changes of role, because an action after this turn is void if the role has changed. */
  private roleChanges = 0;
  private timer: Timer | null = null;
  private timerAtMs = Infinity;

  constructor(
    private readonly effects: GroupEffects,
    private readonly facts: () => ServerFacts,
    /** Called after each event, before its actions. */
    private readonly onStep: () => void,
  ) {
    const { server } = effects;
    const { disk, random } = server.platform;
    this.machine = new GroupMachine(random, policiesOf);
    this.file = new GroupStateFile(disk, disk.absolutePath(server.config.values['durable-group-file']));
    this.incompatiblePeers = new IncompatiblePeers(server);
    this.links = new MemberLinks(server, effects.aof);
  }

  send(event: GroupEvent): void {
    if (event.kind === 'promoted' || event.kind === 'demoted') this.roleChanges++;
    const nowMs = this.effects.server.platform.clock.monotonicMs();
    const { persist, actions } = this.machine.step(event, nowMs, this.facts());
    if (persist !== null)
      this.file.write(persist, (error) => this.sendInNewTurn({ kind: 'persisted', error }));
    this.setTimer(nowMs);
    this.onStep();
    for (const action of actions) this.perform(action);
  }

  campaign(cause: CampaignCause, done: (refusal: string | null) => void): void {
    this.campaigns.set(++this.lastRequest, done);
    this.send({ kind: 'campaign', request: this.lastRequest, cause });
  }

  requestVote(term: Term, done: (status: VoterStatus | null) => void): void {
    this.votes.set(++this.lastRequest, done);
    this.send({ kind: 'vote-requested', request: this.lastRequest, term });
  }

  /** A membership record is in the stream. The AOF must show its term and position before anything after it is acknowledged. */
  onRecordInStream(record: GroupRecord): void {
    this.effects.history.term = storedTerm(record);
    this.effects.aof.requestMark();
  }

  private perform(action: GroupAction): void {
    const { effects } = this;
    const { log, pubsub } = effects.server;
    switch (action.do) {
      case 'ask': {
        const { poll, address, term, leading } = action;
        return this.links.poll(address, term, leading, (result, peerHost) => {
          const isRefused =
            typeof result !== 'string' && this.incompatiblePeers.check(address, result) !== null;
          this.sendInNewTurn({
            kind: 'answered',
            poll,
            address,
            result: isRefused ? 'refused' : result,
            peerHost,
          });
        });
      }
      case 'hang-up':
        return this.links.endPoll();
      case 'vote':
        return reply(this.votes, action.request, action.status);
      case 'campaign-ended':
        return reply(this.campaigns, action.request, action.refusal);
      case 'append':
        this.onRecordInStream(action.record);
        return this.send({ kind: 'appended', offset: effects.appendRecord(formatRecord(action.record)) });
      case 'count': {
        const session = this.sessionOf(action.link);
        if (session !== undefined) session.memberId = action.id;
        return;
      }
      case 'disconnect':
        return this.sessionOf(action.link)?.client.close();
      case 'fence':
        return effects.reconnect();
      case 'reconnect':
        return this.afterTurn(() => {
          if (this.facts().isLinkUp) effects.reconnect();
        });
      case 'hurry':
        return effects.link()?.onMasterAlive();
      case 'catch-up':
        return this.afterTurn(() => effects.link()?.catchUp(action.source));
      case 'follow':
        return this.afterTurn(() => {
          log.notice(action.reason);
          effects.follow(action.master);
        });
      case 'promote':
        return this.afterTurn(() => {
          log.notice('The durable group has no master, and has elected this server. It takes over.');
          effects.promote();
        });
      case 'announce':
        return announceChange(pubsub);
      case 'log':
        return log[action.level](action.text);
    }
  }

  private sessionOf(link: number): ReplicaSession | undefined {
    return this.effects.sessions().find(({ client }) => client.id === link);
  }

  /** The action is deferred because the link to the master cannot be closed while it is calling this driver. */
  private afterTurn(run: () => void): void {
    const { server } = this.effects;
    const { roleChanges } = this;
    server.platform.timers.endOfTurn(() => {
      if (this.roleChanges === roleChanges) run();
    });
  }

  private sendInNewTurn(event: GroupEvent): void {
    this.effects.server.beginTurn();
    this.send(event);
  }

  /** A timer that is too early is kept, because a needless `look` event costs less than a new timer at each event. */
  private setTimer(nowMs: number): void {
    const { wakeAtMs } = this.machine;
    if (wakeAtMs >= this.timerAtMs) return;
    this.timer?.cancel();
    this.timerAtMs = wakeAtMs;
    this.timer = this.effects.server.platform.timers.after(Math.max(0, Math.ceil(wakeAtMs - nowMs)), () => {
      this.timerAtMs = Infinity;
      this.sendInNewTurn({ kind: 'look' });
    });
  }
}

function reply<Result>(
  callbacks: Map<number, (result: Result) => void>,
  request: number,
  result: Result,
): void {
  const done = callbacks.get(request);
  callbacks.delete(request);
  done?.(result);
}
