/** The decisions of both sides of moving whole slots. */
import { describe, expect, it } from 'vitest';
import {
  mayKeepSlots,
  nextExportStep,
  type ExportEvent,
  type ExportState,
} from '../../../../src/cluster/slot-migration/export-state.js';
import {
  grantLimitMs,
  acquisitionBlocker,
  type GrantFacts,
} from '../../../../src/cluster/slot-migration/import-state.js';
import { formatProgress, parseProgress } from '../../../../src/cluster/slot-migration/progress-text.js';
import { formatRanges, parseRanges } from '../../../../src/cluster/view/slot-ranges.js';

function after(...events: readonly ExportEvent[]): ExportState {
  return events.reduce<ExportState>(
    (state, event) => nextExportStep(state, event)?.state ?? state,
    'connecting',
  );
}

const TO_PAUSE = ['accepted', 'snapshot-sent', 'close-behind', 'pausable'] as const;

describe('the source', () => {
  it('sends the keys, then the changes, pauses writes, grants the slots, and ends when they are taken', () => {
    expect(after('accepted')).toBe('snapshotting');
    expect(after('accepted', 'snapshot-sent')).toBe('replicating');
    expect(after('accepted', 'snapshot-sent', 'close-behind')).toBe('waiting-to-pause');
    expect(after(...TO_PAUSE)).toBe('failover-paused');
    expect(after(...TO_PAUSE, 'prepared')).toBe('failover-granted');
    expect(after(...TO_PAUSE, 'prepared', 'taken')).toBe('success');
  });

  it('lets clients go on when the target is late, and pauses them again later', () => {
    expect(nextExportStep('failover-paused', 'pause-over')).toEqual({
      state: 'replicating',
      action: 'resume',
    });
    expect(after(...TO_PAUSE, 'pause-over', 'close-behind', 'pausable')).toBe('failover-paused');
  });

  it('keeps the slots when anything goes wrong before it has granted them', () => {
    for (const event of ['failure', 'link-lost'] as const) {
      for (let count = 0; count <= TO_PAUSE.length; count++) {
        expect(after(...TO_PAUSE.slice(0, count), event)).toBe('failed');
      }
    }
    expect(after(...TO_PAUSE, 'cancel')).toBe('cancelled');
  });

  it('cannot take granted slots back before it knows that the target does not have them', () => {
    for (const event of ['failure', 'cancel', 'pause-over', 'link-lost'] as const) {
      expect(after(...TO_PAUSE, 'prepared', event)).toBe('failover-granted');
    }
    expect(nextExportStep('failover-granted', 'link-lost')?.action).toBe('ask-outcome');
    expect(after(...TO_PAUSE, 'prepared', 'not-taken')).toBe('failed');
  });

  it('keeps granted slots by itself only if the target has failed for long and nobody can replace it', () => {
    const facts = { elapsedMs: 3000, limitMs: 2000, hasTargetFailed: true, hasSuccessor: false };
    expect(mayKeepSlots(facts)).toBe(true);
    expect(mayKeepSlots({ ...facts, elapsedMs: 1999 })).toBe(false);
    expect(mayKeepSlots({ ...facts, hasTargetFailed: false })).toBe(false);
    expect(mayKeepSlots({ ...facts, hasSuccessor: true })).toBe(false);
  });
});

describe('the target', () => {
  const facts: GrantFacts = {
    state: 'failover-requested',
    elapsedMs: 10,
    limitMs: 500,
    isMaster: true,
    isServing: true,
    isSourceOwner: true,
    error: null,
  };

  it('takes slots that were granted in time', () => {
    expect(acquisitionBlocker(facts)).toBeNull();
  });

  it.each<[string, Partial<GrantFacts>]>([
    ['not a master', { isMaster: false }],
    ['does not serve', { isServing: false }],
    ['not the owner', { isSourceOwner: false }],
    ['does not have everything', { state: 'receiving-snapshot' }],
    ['too late', { elapsedMs: 501 }],
    ['OOM', { error: 'a command was refused: OOM' }],
  ])('refuses, and says why: %s', (reason, change) => {
    expect(acquisitionBlocker({ ...facts, ...change })).toContain(reason);
  });

  it('has less time than the node timeout, and at most a second', () => {
    expect(grantLimitMs(500)).toBe(250);
    expect(grantLimitMs(15_000)).toBe(1000);
  });
});

describe('texts', () => {
  it('show ranges of slots in Valkey’s form, which can be read again', () => {
    const slots = parseRanges('0-9 20-20 16383-16383');
    expect(slots?.size).toBe(12);
    expect(formatRanges(slots!)).toBe('0-9 20-20 16383-16383');
  });

  it.each(['', '5', '9-0', '0-16384', '1-2,3-4', '-1-2', 'a-b'])('refuse the ranges %j', (text) => {
    expect(parseRanges(text)).toBeNull();
  });

  it('show the progress of a migration, which vedette-cli reads', () => {
    const progress = { slots: 12, keys: 3456 };
    expect(parseProgress(formatProgress(progress))).toEqual(progress);
    expect(parseProgress('the target has failed')).toBeNull();
  });
});
