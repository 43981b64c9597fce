import { describe, expect, it } from 'vitest';
import { FailureSuspicion } from '../../../../src/failover/detection/failure-suspicion.js';

describe('suspicion of a peer', () => {
  it('the silence begins with the first unanswered probe, and later probes do not change that', () => {
    const suspicion = new FailureSuspicion(0);
    suspicion.onReply(10);
    suspicion.onProbeSent(100);
    suspicion.onProbeSent(200);
    suspicion.onDisconnect(250);
    expect(suspicion.deadlineMs(1000)).toBe(1100);
    expect(suspicion.isOverdue(1099, 1000)).toBe(false);
    expect(suspicion.isOverdue(1100, 1000)).toBe(true);
  });

  it('the silence begins with the loss of the connection when no reply is pending', () => {
    const suspicion = new FailureSuspicion(0);
    suspicion.onProbeSent(100);
    suspicion.onReply(101);
    suspicion.onDisconnect(150);
    suspicion.onProbeSent(160);
    expect(suspicion.silentSinceMs).toBe(150);
  });

  it('any reply ends the silence', () => {
    const suspicion = new FailureSuspicion(0);
    suspicion.onProbeSent(5);
    suspicion.onReply(900);
    expect(suspicion.deadlineMs(1000)).toBeNull();
    expect(suspicion.isOverdue(5000, 1000)).toBe(false);
    expect(suspicion.lastReplyMs).toBe(900);
  });

  it('a peer that never replies becomes suspected', () => {
    expect(new FailureSuspicion(500).deadlineMs(1000)).toBe(1500);
  });
});
