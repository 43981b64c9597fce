/** What was observed, apart from what it means. Only a value that is true or false supports a conclusion. Pure. */
import type { Peer } from '../topology.js';

export interface Fact {
  /** A statement, such as `10.0.0.1:6379 accepts writes`. */
  readonly claim: string;
  /** Null: unknown. */
  readonly value: boolean | null;
  /** Where the value comes from, or why it is unknown. */
  readonly source: string;
}

export function fact(claim: string, value: boolean | null, source: string): Fact {
  return { claim, value, source };
}

/** Whether an instance replies to this program at its announced address. */
export function answers({ address, problem, answer }: Pick<Peer, 'address' | 'problem' | 'answer'>): Fact {
  const claim = `${address} answers this command`;
  if (problem !== null) return fact(claim, false, problem.text);
  return answer === null ? fact(claim, null, 'it was not asked') : fact(claim, true, 'INFO');
}

export function isMaster({ address, answer }: Pick<Peer, 'address' | 'answer'>): Fact {
  const claim = `${address} is a master`;
  const role = answer?.info.get('role');
  return role === undefined ? fact(claim, null, 'no answer') : fact(claim, role === 'master', 'its INFO');
}

/** A refused login and a missing reply say nothing about the writes of other clients. */
export function acceptsWrites({ address, answer, problem, isAlive }: Peer): Fact {
  const claim = `${address} accepts writes`;
  if (answer === null) {
    const isGone = !isAlive && problem?.isDropped !== true && problem?.isUnresolved !== true;
    return fact(claim, isGone ? false : null, problem?.text ?? 'no answer');
  }
  if (answer.info.get('role') !== 'master') return fact(claim, false, 'its INFO shows a replica');
  if (answer.write === null) return fact(claim, null, 'no trial write was possible');
  const { code } = answer.write;
  return fact(claim, code === 'QUEUED', code === 'QUEUED' ? 'a trial write' : `${code} at a trial write`);
}
