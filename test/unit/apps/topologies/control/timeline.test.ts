import { expect, test } from 'vitest';
import { Timeline } from '../../../../../src/apps/topologies/control/timeline.js';
import { LAST_EPOCH, toEpoch } from '../../../../../src/failover/epoch.js';
import type { FailoverEvent } from '../../../../../src/failover/events.js';
import { toNodeId } from '../../../../../src/failover/node-ids.js';

const EVENT: FailoverEvent = {
  kind: 'elected',
  timeMs: 1000,
  node: toNodeId('a'),
  epoch: LAST_EPOCH,
  electedEpoch: toEpoch(7),
  forced: false,
  master: { role: 'master', name: 'mymaster', host: '127.0.0.1', port: 6379 },
};

function entries(): Timeline['soFar'] {
  const timeline = new Timeline(() => 0);
  timeline.failover('sentinel-1', EVENT);
  return timeline.soFar;
}

test('JSON has an epoch as a number, or as text if a number would round it', () => {
  const event = { ...EVENT, epoch: '9223372036854775807', electedEpoch: 7 };
  expect(JSON.parse(JSON.stringify(entries()))).toEqual([
    { kind: 'failover', timeMs: 1000, member: 'sentinel-1', event },
  ]);
});

test('an entry is plain data with BigInts, which can be compared and cloned', () => {
  const expected = [{ kind: 'failover', timeMs: 1000, member: 'sentinel-1', event: EVENT }];
  expect(entries()).toStrictEqual(expected);
  expect(structuredClone(entries())).toEqual(expected);
});
