/** What a policy may read and change of the state machine. */
import type { VoterStatus } from './voter-status.js';
import type { GroupRandom } from './state-machine-types.js';
import type { TimedFacts } from './server-facts.js';
import type { ElectionTimer } from './election-timer.js';
import type { Follower } from './follower.js';
import type { Leader } from './leader.js';
import type { ElectionRefusal } from './election-rule.js';
import type { VoterState } from './voter-state.js';

export interface MachineView {
  readonly member: Pick<VoterState, 'recordAnnouncement' | 'recordAddressHint'>;
  readonly follower: Pick<Follower, 'masterId' | 'refusal' | 'isSentToWorkingGroup'>;
  readonly leader: Pick<Leader, 'isUnable'> | null;
  readonly timer: ElectionTimer;
  readonly random: GroupRandom;
  readonly isCampaigning: boolean;
  readonly isElected: boolean;
  refusal: ElectionRefusal | null;
  wasPromotedOnRequest: boolean;
  status(context: TimedFacts): VoterStatus;
}
