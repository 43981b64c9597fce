/** This master as a voter: one vote per epoch, on disk before it is sent. The rules are in rules/voting.ts. */
import type { MessageHeader } from '../bus/message.js';
import {
  describeNode,
  peerAndMaster,
  type FailoverEventPublisher,
} from '../events/failover-event-publisher.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import { decideVote, describeDenial, type VoteRequest } from '../rules/voting.js';
import type { KnownNode } from '../view/node.js';

export class FailoverVoter {
  constructor(
    private readonly context: NodeContext,
    private readonly messenger: BusMessageSender,
    private readonly events: FailoverEventPublisher,
  ) {}

  handleRequest(candidate: KnownNode, header: MessageHeader): void {
    const { view, nowMs, nodeTimeoutMs, log, store, values } = this.context;
    const request: VoteRequest = {
      candidate,
      epoch: header.currentEpoch,
      configEpoch: header.configEpoch,
      slots: header.slots,
      isForced: header.isForced,
      isConditional: header.isConditional,
      mayRepeatRequest: values['cluster-election-delay'] === 'fast' && !header.isForced,
    };
    const denial = decideVote(view, request, nowMs, nodeTimeoutMs);
    if (denial !== null) {
      const why = describeDenial(denial, request);
      if (why !== null) log.warning(`Failover auth denied to ${describeNode(candidate)}: ${why}`);
      // A master that died right after raising its epoch could not inform its replicas, so send the candidate an UPDATE.
      const { master } = candidate;
      if (denial.why === 'newer-owner' && master !== null && view.ownerOf(denial.slot) === master)
        this.messenger.sendUpdate(candidate, master);
      return;
    }
    store.saveBeforeSending();
    this.messenger.vote(candidate);
    const { master } = peerAndMaster(candidate);
    store.whenSafeToSend(() => {
      log.notice(`Failover auth granted to ${describeNode(candidate)} for epoch ${request.epoch}`);
      this.events.publish({
        kind: 'vote-cast',
        master,
        candidate: candidate.id,
        votedEpoch: request.epoch,
      });
    });
  }
}
