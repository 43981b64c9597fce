import { describe, expect, it } from 'vitest';
import { formatOrigin, hasLostData, parseOrigin } from '../../../src/failover/empty-master.js';

const [PROCESS, FORMER, HISTORY, OTHER] = ['a', 'b', 'c', 'd'].map((digit) => digit.repeat(40));
const master = { process: PROCESS, replicationId: HISTORY, state: 'empty', dataset: PROCESS } as const;
const held = { process: FORMER, replicationId: OTHER, dataset: FORMER, hasRefused: false };

describe('a replica with data', () => {
  it('refuses a master whose new process has started without data', () => {
    expect(hasLostData(master, held)).toBe(true);
    expect(hasLostData(master, { ...held, process: null })).toBe(true);
  });

  it('follows the process with which it has synchronised, also when it has restarted itself', () => {
    expect(hasLostData(master, { ...held, process: PROCESS })).toBe(false);
    expect(hasLostData(master, { ...held, process: null, replicationId: HISTORY })).toBe(false);
  });

  it('follows a master with the same dataset, whatever has restarted', () => {
    expect(hasLostData(master, { ...held, process: null, dataset: PROCESS, hasRefused: true })).toBe(false);
  });

  it('follows a master that has kept its data', () => {
    expect(hasLostData({ ...master, state: 'kept' }, held)).toBe(false);
  });

  it('goes on refusing a master that has got new writes or has started again', () => {
    expect(hasLostData({ ...master, state: 'kept' }, { ...held, hasRefused: true })).toBe(true);
  });
});

it('a replica follows a process that it has refused as soon as that has copied the data of another server', () => {
  expect(hasLostData({ ...master, state: 'copied' }, { ...held, hasRefused: true })).toBe(false);
});

describe('the description of a dataset', () => {
  it('is read as it was written', () => {
    for (const state of ['empty', 'kept', 'copied', 'restored'] as const) {
      expect(parseOrigin(formatOrigin({ ...master, state, dataset: null }))?.dataset).toBeNull();
      expect(parseOrigin(formatOrigin({ ...master, state }))).toEqual({ ...master, state });
    }
  });

  it.each(['', 'OK', `${PROCESS} ${HISTORY}`, `${PROCESS} ${HISTORY} new`, `${PROCESS} x empty`])(
    'is unknown if the text is %j',
    (text) => {
      expect(parseOrigin(text)).toBeNull();
    },
  );
});
