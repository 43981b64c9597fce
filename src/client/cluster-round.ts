/**
 * One round of queries to a cluster. It asks several nodes at the same time, replaces each one that fails by the next
 * node, and ends when enough nodes have answered or no node is left.
 */
import { isError } from '../base/platform/is-error.js';
import type { HostAndPort } from './address.js';
import type { NodeView } from './cluster-nodes.js';
import type { Refusal } from './discovery.js';

export interface ClusterRoundContext {
  /** The nodes in the order in which to ask them. */
  readonly nodes: readonly HostAndPort[];
  /** The number of answers to wait for, if there are that many nodes. */
  readonly answers: number;
  ask(node: HostAndPort, callback: (answer: Error | readonly NodeView[]) => void): void;
  /** Called for each answer as it arrives. */
  onAnswer(node: HostAndPort, views: readonly NodeView[]): void;
  onRefusal(refusal: Refusal): void;
  /** Called once. The refusals are in the order of arrival. */
  onEnd(answered: number, refusals: readonly Refusal[]): void;
}

export class ClusterRound {
  private readonly waiting: HostAndPort[];
  private readonly refusals: Refusal[] = [];
  private underWay = 0;
  private answered = 0;
  private hasEnded = false;

  constructor(private readonly context: ClusterRoundContext) {
    this.waiting = [...context.nodes];
  }

  start(): void {
    for (let i = 0; i < this.context.answers; i++) this.askNext();
    this.endWhenDone();
  }

  /** Ends the round without further callbacks. */
  abort(): void {
    this.hasEnded = true;
  }

  private askNext(): void {
    const node = this.waiting.shift();
    if (node === undefined) return;
    this.underWay++;
    this.context.ask(node, (answer) => {
      if (this.hasEnded) return;
      this.underWay--;
      if (isError(answer)) this.refuse({ source: node, error: answer });
      else this.take(node, answer);
      this.endWhenDone();
    });
  }

  private take(node: HostAndPort, views: readonly NodeView[]): void {
    this.answered++;
    this.context.onAnswer(node, views);
  }

  private refuse(refusal: Refusal): void {
    this.refusals.push(refusal);
    this.context.onRefusal(refusal);
    this.askNext();
  }

  private endWhenDone(): void {
    if (this.hasEnded || this.underWay > 0) return;
    this.hasEnded = true;
    this.context.onEnd(this.answered, this.refusals);
  }
}
