/** What was observed, apart from what it means. Only a value that is true or false supports a conclusion. Pure. */
import type { Peer } from '../topology.js';

export interface Fact {
  /** A statement, such as `10.0.0.1:6379 accepts writes`. */
  readonly claim: string;
  /** Null if it is unknown whether the claim holds. */
  readonly value: boolean | null;
  /** Where the value comes from, or why it is unknown. */
  readonly source: string;
  /** The wall-clock time at which the source was asked; null if it has not been. */
  readonly observedMs: number | null;
}

/** @param observer the instance whose response, or lack of one, shows the fact */
export function fact(
  observer: Pick<Peer, 'observedMs'>,
  claim: string,
  value: boolean | null,
  source: string,
): Fact {
  return { claim, value, source, observedMs: observer.observedMs };
}

/** Whether an instance replies to this program at its announced address. */
export function responds(peer: Peer): Fact {
  const { name, problem, response } = peer;
  const claim = `${name} answers this command`;
  if (problem !== null) return fact(peer, claim, false, problem.text);
  return response === null ? fact(peer, claim, null, 'it was not asked') : fact(peer, claim, true, 'INFO');
}

export function isMaster(peer: Peer): Fact {
  const { name, response } = peer;
  const claim = `${name} is a master`;
  const role = response?.info.get('role');
  return role === undefined
    ? fact(peer, claim, null, 'no answer')
    : fact(peer, claim, role === 'master', 'its INFO');
}

/** A refused login and a missing reply say nothing about the writes of other clients. */
export function acceptsWrites(peer: Peer): Fact {
  const { name, response, problem, isAlive } = peer;
  const claim = `${name} accepts writes`;
  if (response === null) {
    const isGone = !isAlive && problem?.isDropped !== true && problem?.isUnresolved !== true;
    return fact(peer, claim, isGone ? false : null, problem?.text ?? 'no answer');
  }
  if (response.info.get('role') !== 'master') return fact(peer, claim, false, 'its INFO shows a replica');
  if (response.write === null) return fact(peer, claim, null, 'no trial write was possible');
  const { code } = response.write;
  return fact(
    peer,
    claim,
    code === 'QUEUED',
    code === 'QUEUED' ? 'a trial write' : `${code} at a trial write`,
  );
}
