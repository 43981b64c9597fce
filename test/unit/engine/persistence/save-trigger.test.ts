/** When a background save starts by itself, and why. */
import { describe, expect, it } from 'vitest';
import {
  dueSave,
  RETRY_DELAY_MS,
  AUTOMATIC_RETRY_DELAY_MS,
  type DueSave,
  type SavingState,
} from '../../../../src/engine/persistence/save-trigger.js';

const MINUTE = { seconds: 60, changes: 100 };
const HOUR = { seconds: 3600, changes: 1 };

/** The state of a server that saved long ago and has this number of changes since. */
function due(state: Partial<SavingState>): DueSave | null {
  return dueSave({
    savePoints: [HOUR, MINUTE],
    changes: 0,
    sinceSuccessMs: 10_000_000,
    sinceAttemptMs: 10_000_000,
    lastSaveFailed: false,
    isScheduled: false,
    refusesWrites: false,
    ...state,
  });
}

describe('a save point', () => {
  it('a save point is due after its number of changes and more than its seconds', () => {
    expect(due({ changes: 99, sinceSuccessMs: 60_001 })).toBeNull();
    expect(due({ changes: 100, sinceSuccessMs: 60_000 })).toBeNull();
    expect(due({ changes: 100, sinceSuccessMs: 60_001 })).toEqual({ reason: 'save-point', point: MINUTE });
  });

  it('the first save point that is reached, in the order of the configuration, is the reason', () => {
    expect(due({ changes: 100 })).toEqual({ reason: 'save-point', point: HOUR });
  });

  it('no save point is due without a configured one or without a change', () => {
    expect(due({ changes: 1_000_000, savePoints: [] })).toBeNull();
    expect(due({})).toBeNull();
  });
});

it('a postponed BGSAVE is due at once', () => {
  expect(due({ isScheduled: true, sinceSuccessMs: 0, sinceAttemptMs: 0 })).toEqual({ reason: 'scheduled' });
});

describe('after a save that failed', () => {
  const failed = { lastSaveFailed: true, refusesWrites: true };

  it('after a failed save none is due before the retry delay is over', () => {
    const early = { ...failed, sinceAttemptMs: RETRY_DELAY_MS };
    expect(due(early)).toBeNull();
    expect(due({ ...early, changes: 100 })).toBeNull();
    expect(due({ ...early, isScheduled: true })).toBeNull();
  });

  it('while writes are refused another save is due later, because a save point may never be reached', () => {
    const asked = { ...failed, sinceAttemptMs: RETRY_DELAY_MS + 1, sinceSuccessMs: 0 };
    expect(due({ ...asked, sinceAttemptMs: AUTOMATIC_RETRY_DELAY_MS })).toBeNull();
    expect(due({ ...asked, isScheduled: true })).toEqual({ reason: 'scheduled' });
    const later = { ...asked, sinceAttemptMs: AUTOMATIC_RETRY_DELAY_MS + 1 };
    expect(due(later)).toEqual({ reason: 'writes-refused' });
    expect(due({ ...later, refusesWrites: false })).toBeNull();
  });

  it('a save point or a BGSAVE takes precedence over refused writes as the reason', () => {
    expect(due({ ...failed, changes: 1 })).toEqual({ reason: 'save-point', point: HOUR });
    expect(due({ ...failed, isScheduled: true })).toEqual({ reason: 'scheduled' });
  });
});
