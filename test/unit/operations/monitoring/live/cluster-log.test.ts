import { describe, expect, test } from 'vitest';
import { readClusterLogLine } from '../../../../../src/operations/monitoring/live/cluster-log.js';
import { LogTailer } from '../../../../../src/operations/monitoring/live/log-tailer.js';

const ID = 'd5a96cde5829bfe8beb75848e83d57bf23f56d2f';
const OTHER = 'a9d15d8974170a46f0a2f9e9f82bc5c1c21e30a5';

function read(text: string) {
  return readClusterLogLine(`26689:S 23 Nov 2026 02:45:15.645 # ${text}`, 3_600_000);
}

describe("events in a node's log", () => {
  test.each([
    [`Marking node ${OTHER} as failing (quorum reached).`, 'fail', OTHER],
    [`Marking node ${OTHER} (blue) as failing (quorum reached).`, 'fail', OTHER],
    [`FAIL message received from ${ID} about ${OTHER}`, 'fail', OTHER],
    [`FAIL message received from ${ID} (red) about ${OTHER} (blue)`, 'fail', OTHER],
    ['Cluster state changed: fail', 'state-fail', ''],
    ['Cluster state changed: ok', 'state-ok', ''],
    [
      'Start of election delayed for 894 milliseconds (rank #0, offset 0).',
      'election-scheduled',
      '894 milliseconds, rank #0',
    ],
    ['Starting a failover election for epoch 7.', 'election-started', 'epoch 7'],
    [`Failover auth granted to ${ID} for epoch 7`, 'vote', ID],
    ["Failover election won: I'm the new master.", 'promoted', ''],
    ["Failover election won: I'm the new primary.", 'promoted', ''],
    ['Taking over the master (user request).', 'manual-failover', ''],
    ["Taking over the primary (user request from 'id=3').", 'manual-failover', ''],
    ['Forced failover user request accepted.', 'manual-failover', ''],
    [`Configuration change detected. Reconfiguring myself as a replica of ${ID}`, 'follows', ID],
    [
      'Currently unable to failover: Waiting for votes, but majority still not reached.',
      'election-held-back',
      'Waiting for votes, but majority still not reached.',
    ],
  ])('%s', (text, event, detail) => {
    expect(read(text)).toEqual({ event, detail, timeMs: Date.UTC(2026, 10, 23, 1, 45, 15, 645) });
  });

  test('lines about other things and malformed lines are ignored', () => {
    expect(read('Background saving started by pid 5')).toBeNull();
    expect(readClusterLogLine('Cluster state changed: ok', 0)).toBeNull();
  });
});

test('a log is read from where it was, in whole lines', () => {
  let content = Buffer.from('old\n');
  const disk = {
    statusSync: () => ({
      sizeBytes: content.length,
      isFile: true,
      isDirectory: false,
      mode: 0,
      isExecutable: false,
    }),
    readFileSync: () => content,
  };
  const follower = new LogTailer(disk, '/log');
  expect(follower.newLines()).toEqual([]);
  content = Buffer.from('old\none\ntw');
  expect(follower.newLines()).toEqual(['one']);
  expect(follower.newLines()).toEqual([]);
  content = Buffer.from('old\none\ntwo\n');
  expect(follower.newLines()).toEqual(['two']);
  content = Buffer.from('anew\n');
  expect(follower.newLines()).toEqual(['anew']);
});
