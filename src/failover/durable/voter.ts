/**
 * This server as a voter in a durable group. It stops acknowledging earlier masters, saves that promise, and only then
 * tells the candidate how much of the stream it has.
 */
import type { GroupAnswer } from './answer.js';
import type { MemberState } from './member-state.js';
import type { Step } from './steps.js';
import { compareTerms, NO_TERM, type Term } from './term.js';

export class Voter {
  /** When this server last gave its promise to another candidate. */
  promisedAtMs = -Infinity;
  /** The requests whose answers wait for a revision of the persistent state. */
  #waiting: { readonly request: number; readonly revision: number }[] = [];

  constructor(private readonly member: MemberState) {}

  takeRequest({ nowMs, actions }: Step, request: number, term: Term): void {
    const order = compareTerms(term, this.member.promised);
    if (order > 0) {
      this.promisedAtMs = nowMs;
      actions.push({ do: 'fence' });
    }
    // A pre-vote and an outbid candidate get no promise, so their answers do not wait.
    const isPromise = order >= 0 && compareTerms(term, NO_TERM) > 0;
    this.#waiting.push({ request, revision: isPromise ? this.member.promise(term) : 0 });
  }

  /** The other candidate is outbid. If this server still left it time, both would wait for each other for ever. */
  noteOwnVictory(): void {
    this.promisedAtMs = -Infinity;
  }

  advance({ actions }: Step, answer: () => GroupAnswer): void {
    const { saves } = this.member;
    this.#waiting = this.#waiting.filter(({ request, revision }) => {
      if (saves.hasSaved(revision)) actions.push({ do: 'vote', request, answer: answer() });
      else if (saves.hasFailed(revision)) actions.push({ do: 'vote', request, answer: null });
      else return true;
      return false;
    });
  }
}
