/** Installs all checkers. Each checks one rule and does nothing in kinds of runs that the rule does not concern. */
import type { Scene } from '../run/scene.js';
import { checkAcknowledgedWrites } from './acknowledged-writes.js';
import { checkAgreementQuorum } from './agreement-quorum.js';
import { checkBestPlaced } from './best-placed.js';
import { checkBestReplica } from './best-replica.js';
import { checkCleanShutdown } from './clean-shutdown.js';
import { checkConfigEpochs } from './config-epochs.js';
import { checkDurableVotes } from './durable-votes.js';
import { checkDurableWrites } from './durable-writes.js';
import { checkEmptyMaster } from './empty-master.js';
import { checkElectionMajority } from './election-majority.js';
import { checkLinearizable } from './linearizable.js';
import { checkLogPosition } from './log-position.js';
import { checkImportedSlots } from './imported-slots.js';
import { checkMigratedKeys } from './migrated-keys.js';
import { checkOneLeaderPerEpoch } from './one-leader-per-epoch.js';
import { checkOneVotePerEpoch } from './one-vote-per-epoch.js';
import { checkRecovery } from './recovery.js';
import { checkRecoveryFromLog } from './recovery-from-log.js';
import { checkRecoveryFromSnapshot } from './recovery-from-snapshot.js';
import { checkShardData } from './shard-data.js';
import { checkSlotOwners } from './slot-owners.js';
import { checkStandstill } from './standstill.js';
import { checkStreamPrefix } from './stream-prefix.js';
import { checkWaitPromise } from './wait-promise.js';
import { checkWholeSlots } from './whole-slots.js';
import { checkWritableSuccessor } from './writable-successor.js';

/** @param onLost gets, at the end, the number of acknowledged writes that were lost by design */
export function installCheckers(scene: Scene, onLost: (count: number) => void): void {
  checkOneVotePerEpoch(scene);
  checkDurableVotes(scene);
  checkElectionMajority(scene);
  checkOneLeaderPerEpoch(scene);
  checkAgreementQuorum(scene);
  checkBestReplica(scene);
  checkBestPlaced(scene);
  checkConfigEpochs(scene);
  checkSlotOwners(scene);
  checkShardData(scene);
  checkEmptyMaster(scene);
  checkWritableSuccessor(scene);
  checkStreamPrefix(scene);
  checkWaitPromise(scene);
  checkMigratedKeys(scene);
  checkImportedSlots(scene);
  checkWholeSlots(scene);
  checkStandstill(scene);
  checkRecovery(scene);
  checkRecoveryFromLog(scene);
  checkRecoveryFromSnapshot(scene);
  checkCleanShutdown(scene);
  checkLogPosition(scene);
  checkAcknowledgedWrites(scene, onLost);
  checkDurableWrites(scene);
  checkLinearizable(scene);
}
