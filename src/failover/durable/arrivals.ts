/**
 * The replicas that have come to a master that does not lead. If too few members have answered its last campaign, a server that
 * has just started may be the missing one, so the master campaigns at once.
 *
 * Only the first visit of a server counts. A master answers PING while it campaigns, so one that campaigned at each visit
 * would never look failed.
 */
import { MOST_VISITORS } from './answer.js';
import type { MemberId } from './term.js';

export class Arrivals {
  #ids: readonly MemberId[] = [];
  #hasArrival = false;
  #lacksAnswers = false;

  /** The last campaign lacked answers, and a server has arrived since it began. */
  get isCampaignDue(): boolean {
    return this.#lacksAnswers && this.#hasArrival;
  }

  noteVisit(id: MemberId): void {
    if (this.#ids.includes(id)) return;
    this.#ids = [id, ...this.#ids].slice(0, MOST_VISITORS);
    this.#hasArrival = true;
  }

  noteCampaign(): void {
    this.#hasArrival = false;
    this.#lacksAnswers = false;
  }

  noteTooFewAnswers(): void {
    this.#lacksAnswers = true;
  }
}
