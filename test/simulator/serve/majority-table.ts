/** When a group of `vedette serve` must serve without an operator. Pure, and independent of the product's own rules. */

/** What the faults have done to one member. */
export interface MemberFacts {
  readonly isWitness: boolean;
  /**
   * `unsure`: the member may have lost writes that it had confirmed, by a power failure or a failing disk. `empty`: it has lost its disk.
   * Kills and graceful shutdowns leave it `intact` (intact).
   */
  readonly state: 'whole' | 'unsure' | 'empty';
  /** The group has served for some seconds without this member, which has not been back since. */
  readonly isLeftOut: boolean;
  /** No other server has had a chance to continue without this member since it was last seen to keep up. */
  readonly isCertainlyInSync: boolean;
}

/** How many replicas confirm a write while all servers work. */
export function acknowledgementsOf(members: readonly MemberFacts[]): number {
  return Math.max(1, Math.floor((members.filter(({ isWitness }) => !isWitness).length - 1) / 2));
}

/** Whether two data members that are cut off from each other must serve if both reach the witness. Either one may continue. */
export function mustServeApart(members: readonly MemberFacts[]): boolean {
  return members.some(({ isWitness }) => isWitness) && members.every(({ state }) => state === 'whole');
}

/** @param present members that run with working disks, and reach each other */
export function mustServe(members: readonly MemberFacts[], present: readonly MemberFacts[]): boolean {
  const voters = present.filter(({ state }) => state !== 'empty');
  const intact = present.filter(({ state, isWitness }) => state === 'whole' && !isWitness);
  // Two members need each other, and each has every write.
  if (members.length === 2) return present.length === 2 && (voters.length === 2 || intact.length > 0);
  if (2 * voters.length <= members.length) return false;
  const counted = members.filter(({ isWitness, isLeftOut }) => !isWitness && !isLeftOut);
  // Waiting gains nothing when every in-sync server is present.
  if (counted.every((copy) => voters.includes(copy))) return true;
  // In a group with a witness, one server may have continued alone.
  if (members.some(({ isWitness }) => isWitness))
    return intact.some(({ isCertainlyInSync }) => isCertainlyInSync);
  // Every set of servers that can have confirmed a write must include an intact server that is present.
  return counted.filter((copy) => !intact.includes(copy)).length <= acknowledgementsOf(members);
}
