/** Performs a procedure on a healthy group. */
import type { Procedure } from '../../faults/fault.js';
import { oneOf } from '../../plan/draw.js';
import { isClientMistake } from '../client-mistakes.js';
import { isFiniteLoad } from '../finite-loads.js';
import { isGrayTrial } from '../gray-faults.js';
import {
  failOverBesideHungVoter,
  failOverDuringReboot,
  failOverOnSlowDisks,
  failOverToHungMember,
} from './failovers.js';
import { applyGrayFault } from './gray-trials.js';
import {
  failAsMemberLeaves,
  failWhileGrowing,
  failWhileListChanges,
  failWhileWitnessChanges,
  growWithoutDeadMember,
  swapJobsWithDeadMember,
} from './membership-change-failures.js';
import { applyLoad } from './load-trials.js';
import { replace, rotatePassword, shrinkToOneAndBack } from './maintenance.js';
import { makeClientMistake, makeMistake } from './mistake-trials.js';
import type { Steps } from './steps.js';
import { starveEachMaster } from './degraded-masters.js';

/** Returns false when a rule was broken. */
export function perform(steps: Steps, procedure: Procedure): boolean {
  const { roster, scene } = steps;
  // A group of two is unavailable while one member restarts, and a group with a witness has a fixed size.
  if (procedure === 'other size' && roster.members.length === 2) {
    scene.emit('trial-skipped', 'a group of two copies has no other size');
    return true;
  }
  scene.emit('noted', `procedure: ${procedure}`);
  scene.emit('counted', `procedures: ${procedure}`);
  switch (procedure) {
    case 'rolling restart':
      return steps.restartOneByOne(roster.hosts);
    case 'replacement':
      return replace(steps, oneOf(steps.random, roster.members));
    case 'other size':
      return steps.changeList(steps.otherSize());
    case 'one member and back':
      return shrinkToOneAndBack(steps);
    case 'failover to a hung member':
      return failOverToHungMember(steps);
    case 'failover on slow disks':
      return failOverOnSlowDisks(steps);
    case 'load that starves each master':
      return starveEachMaster(steps);
    case 'failover during a reboot':
      return failOverDuringReboot(steps);
    case 'failover beside a hung voter':
      return failOverBesideHungVoter(steps);
    case 'two failures while growing':
      return failWhileGrowing(steps);
    case 'a failure as a member leaves':
      return failAsMemberLeaves(steps);
    case 'a failure while the list changes':
      return failWhileListChanges(steps);
    case 'a failure while the witness changes':
      return failWhileWitnessChanges(steps);
    case 'a new job for a dead member':
      return swapJobsWithDeadMember(steps);
    case 'growth without a dead member':
      return growWithoutDeadMember(steps);
    case 'new password':
      return rotatePassword(steps);
    default:
      if (isGrayTrial(procedure)) return applyGrayFault(steps, procedure);
      if (isFiniteLoad(procedure)) return applyLoad(steps, procedure);
      return isClientMistake(procedure) ? makeClientMistake(steps, procedure) : makeMistake(steps, procedure);
  }
}
