/** From the observations of a trial to its verdict, its causes and their remedies. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Limits } from '../../../../../../src/apps/vedette/compare/settings.js';
import type { Observation } from '../../../../../../src/apps/vedette/compare/trial/observation.js';
import {
  PROXY,
  type Operation,
  type Outcome,
} from '../../../../../../src/apps/vedette/compare/trial/operations.js';
import { analyze } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import type { Stuck } from '../../../../../../src/apps/vedette/compare/results.js';
import {
  findingsOf,
  judge as judgeTrial,
} from '../../../../../../src/apps/vedette/compare/verdict/judgment.js';
import {
  formatSettings,
  MEASURED_LIBRARIES,
} from '../../../../../../src/apps/vedette/compare/verdict/client-settings.js';
import { REMEDIES, remediesOf } from '../../../../../../src/apps/vedette/compare/verdict/causes.js';
import {
  columnOf,
  END_MS,
  FAULT_MS,
  NEW,
  observationOf,
  OLD,
  programOf,
  writesAround,
} from '../../../../../support/comparison.js';

const PROMOTED_MS = FAULT_MS + 1080;
const REPAIR_MS = FAULT_MS + 2000;
const LIMITS = { maxPause: 60_000, maxLost: 0, maxRepeated: 0 };

const by = (server: string): Outcome => ({ kind: 'acknowledged', server, isStale: false });
const refusal = (server: string, error: string): Outcome => ({ kind: 'failed', error, server });

/** A write every 10 ms. From the fault on, the function gives its outcome, or null if it is not sent. */
function writes(outcomeAt: (ms: number) => Outcome | null, command = 'INCR'): Operation[] {
  return writesAround(0).flatMap((write) => {
    const outcome = write.dueMs < FAULT_MS ? by(OLD) : outcomeAt(write.dueMs);
    return outcome === null ? [] : { ...write, command, outcome };
  });
}

const followed = writes((ms) => (ms < 2100 ? null : by(NEW)));
const releasedByRepair = writes((ms) => (ms < REPAIR_MS ? null : by(NEW)));
const stuckIn = (state: Stuck['state']) => ({
  operations: releasedByRepair,
  lag: { sinceMs: 0, stuck: { state, detail: 'INCR' } },
});
const trialOf = (changes: Partial<Observation>) =>
  analyze(observationOf('sentinel', { operations: followed, program: programOf(), ...changes }));
function judge(changes: Partial<Observation>, given: Limits = {}) {
  const [trial, limits] = [trialOf(changes), { ...LIMITS, ...given }];
  const column = columnOf('sentinel', [trial], changes.fault);
  return findingsOf([judgeTrial(trial, column, limits)], column, limits);
}
const NO_FAILOVER = { events: [], operations: writes((ms) => (ms < 1500 ? null : by(OLD))) };

test.each<[string, Partial<Observation>, string[], Limits?]>([
  ['follows the failover', {}, []],
  ['waits for the former master', stuckIn('waiting'), ['stuck']],
  ['asks for the master, and does not use it', stuckIn('silent'), ['stuck']],
  ['does not ask for the master', stuckIn('never-asked'), ['never-asked']],
  ['keeps writing to the former master', stuckIn('former-master'), ['former-master']],
  ['is refused by the new master', stuckIn('refused'), ['refused']],
  [
    'has sent a command only at its start',
    { operations: [...followed, ...writes(() => null, 'LPUSH').slice(0, 50)] },
    [],
  ],
  [
    'has a producer that follows late',
    { operations: [...followed, ...writes((ms) => (ms < 3500 ? null : by(NEW)), 'LPUSH')], repairMs: END_MS },
    ['slow-client'],
    { maxPause: 2000 },
  ],
  ['writes through a proxy', { operations: writes((ms) => (ms < 2100 ? null : by(PROXY))) }, []],
  [
    'exits with 0 instead of following',
    { operations: writes(() => null), program: programOf({ exitStatus: 0, hasExitedEarly: true }) },
    ['exited'],
  ],
  [
    'finishes its work after the failover',
    { program: programOf({ exitStatus: 0, hasExitedEarly: true }) },
    [],
  ],
  ['fails when it is stopped', { program: programOf({ exitStatus: 1 }) }, ['exited']],
  ['gets no new master', NO_FAILOVER, ['no-failover']],
  [
    'never writes after a restart',
    { fault: 'restart', events: [], restoredMs: 1500, operations: writes(() => null) },
    ['stuck'],
  ],
  ['repeats a write', { repeats: { count: 1 } }, ['repeated']],
  ['may repeat a write', { repeats: { count: 1 } }, [], { maxRepeated: 1 }],
  [
    'has writes that cannot be checked',
    { unchecked: { unpaired: 2 }, program: programOf({ uncheckedWrites: 2 }) },
    ['unchecked'],
  ],
  ['fails its check', { check: { exitStatus: 3, output: '' } }, ['check']],
  ['reaches its limits', { lostWrites: [99] }, [], { maxPause: 1110, maxLost: 1, maxFailed: 0 }],
  ['waits for slow servers', {}, ['slow-servers'], { maxPause: 1000 }],
  [
    'follows late',
    { operations: writes((ms) => (ms < 3500 ? null : by(NEW))), repairMs: END_MS },
    ['slow-client'],
    { maxPause: 2000 },
  ],
  ['gets errors', { operations: writesAround(2100) }, ['errors'], { maxFailed: 109 }],
])('a program that %s', (_title, changes, causes, limits) => {
  expect(judge(changes, limits).map(({ cause }) => cause)).toEqual(causes);
});

test('the writes that a stuck program loses on the returned master belong to that cause', () => {
  const operations = writes((ms) => (ms < REPAIR_MS ? null : by(OLD)));
  const findings = judge({ ...stuckIn('waiting'), operations, lostWrites: [300, 301] });
  expect(findings.map(({ cause }) => cause)).toEqual(['stuck']);
  expect(findings[0].evidence).toMatch(/2 writes were lost, which the former master had acknowledged/);
  expect(trialOf({ operations, lostWrites: [300, 301] }).writes.onOldMaster).toBe(100);
});

test('a second promotion is reported, and gets the losses of the master that it has replaced', () => {
  const { events } = observationOf('sentinel');
  const again = {
    ...events.find(({ event }) => event === 'promoted')!,
    replica: '127.0.0.1:7002',
    atMs: 2500,
  };
  const trial = trialOf({ events: [...events, again], lostWrites: [99, 220, 230] });
  expect(trial.evidence!.lost).toEqual({ unreplicated: 1, 'second-promotion': 2 });
  expect(judgeTrial(trial, columnOf('sentinel', [trial]), {}).notes).toEqual([
    expect.stringContaining('2 promotions'),
  ]);
});

test("the promotion of another shard's replica is not the failover of the faulted master", () => {
  const events = observationOf('cluster').events.map((step) => ({ ...step, observer: 'node-5' }));
  const { evidence, promotions } = analyze(observationOf('cluster', { events, failoverMs: null }));
  expect([evidence!.hasNoMaster, promotions]).toEqual([true, 1]);
});

test('a write that was not sent again after the fault is named', () => {
  const once = { ...followed[0], command: 'SET', keyPrefix: 'audit' };
  expect(trialOf({ operations: [once, ...followed] }).evidence!.notRepeated).toEqual(['SET audit']);
});

test('a repeated write is named, with the reason why other trials pass and the limit that accepts it', () => {
  const [{ evidence }] = judge({
    repeats: { count: 2, command: 'EVAL cae36812 jobs', hasChangedData: true },
  });
  expect(evidence).toMatch(/EVAL cae36812 jobs.*changed data.*other trials may pass.*--max-repeated 2/);
});

test('a subscriber that stays behind is told to send a heartbeat', () => {
  const stuck = { state: 'waiting', detail: 'PSUBSCRIBE', isPartial: true } as const;
  const [{ evidence, remedies }] = judge({ lag: { sinceMs: 0, stuck } });
  expect([evidence, remedies[0]]).toEqual([expect.stringContaining('still subscribed'), REMEDIES.heartbeat]);
});

test.each([
  ['spare', 'pass'],
  ['idle', 'unmeasured'],
])('a connection that is %s gives the status %s, and a note', (name, status) => {
  const trial = trialOf({ lag: { sinceMs: 0, [name]: 'HSET product' } });
  expect(judgeTrial(trial, columnOf('sentinel', [trial]), LIMITS)).toMatchObject({
    status,
    notes: [expect.stringContaining('HSET product')],
  });
});

test("a program's own interval is no pause", () => {
  const operations = followed.filter(({ dueMs }) => [500, 2200, 3900].includes(dueMs));
  expect(judge({ operations }, { maxPause: 1000 })).toEqual([]);
});

test("the servers' time ends with the promotion, or with their last refusal", () => {
  expect(trialOf({ operations: releasedByRepair }).evidence).toMatchObject({
    serversMs: 1080,
    clientMs: 921,
  });
  const operations = writes((ms) => (ms < 2500 ? refusal(NEW, 'CLUSTERDOWN') : by(NEW)));
  expect(trialOf({ operations }).evidence).toMatchObject({ serversMs: 1491, clientMs: 10 });
  const power = { ...NO_FAILOVER, fault: 'power', restoredMs: REPAIR_MS } as const;
  expect(trialOf(power).evidence).toMatchObject({ serversMs: 501, clientMs: 0 });
});

test.each<[string, Partial<Observation>, object]>([
  [
    'before and after a promotion',
    { operations: writes(() => by(OLD)), lostWrites: [99, 150, PROMOTED_MS / 10 + 1] },
    { unreplicated: 2, 'former-master': 1 },
  ],
  [
    'in a restart',
    { ...NO_FAILOVER, fault: 'restart', restoredMs: 1500, lostWrites: [0, 1] },
    { 'empty-restart': 2 },
  ],
  [
    'in a restart that a promotion follows',
    { fault: 'restart', restoredMs: 1500, lostWrites: [0, 1] },
    { 'empty-restart': 2 },
  ],
  [
    'by a restarted master before it is replaced',
    {
      fault: 'restart',
      restoredMs: 1500,
      operations: writes((ms) => by(ms < 2100 ? OLD : NEW)),
      lostWrites: [160],
    },
    { 'empty-restart': 1 },
  ],
  ['in a kill without a failover', { ...NO_FAILOVER, lostWrites: [0] }, { 'empty-restart': 1 }],
  ['just before a restart', { fault: 'restart', restoredMs: 1500, lostWrites: [99] }, { unreplicated: 1 }],
  [
    'in a power failure',
    { ...NO_FAILOVER, fault: 'power', restoredMs: 1500, lostWrites: [98, 99] },
    { power: 2 },
  ],
])('writes that are lost %s are attributed', (_title, changes, lost) => {
  expect(trialOf(changes).evidence!.lost).toEqual(lost);
});

test('a failure names the line that has caused it, and the reason why writes were not checked', () => {
  expect(judge({ ...NO_FAILOVER, blockingLines: ['redis.conf, line 3: no.'] })[0].evidence).toContain(
    'redis.conf, line 3',
  );
  expect(
    judge({ unchecked: { evicted: 2 }, program: programOf({ uncheckedWrites: 2 }) })[0].evidence,
  ).toMatch(/2 writes.*because.*evicted/);
});

describe('the settings of a library', () => {
  test.each([
    ['ioredis(bullmq_v6)', '6.2.0', 'sentinel', /ioredis with Sentinel, set `socketTimeout: 1000`/],
    ['node-redis', '5.1.0', 'cluster', /no measured setting helps/],
    ['node-redis', '7.0.0', 'cluster', /topologyRefreshOnReconnectionAttemptStrategy: 100/],
    ['unknown', '1', 'sentinel', /^Give every connection a read timeout/],
  ] as const)('come first among the remedies for %s %s with %s', (name, version, mode, text) => {
    const trial = trialOf({
      ...stuckIn('waiting'),
      program: programOf({ libraries: [{ name, version }] }),
    });
    expect(remediesOf('stuck', columnOf(mode, [trial]), trial)[0]).toMatch(text);
  });

  test('are those of the measured table, with its results', () => {
    const rows = readFileSync('test/bench/results/clients.md', 'utf8').split('\n');
    for (const library of MEASURED_LIBRARIES) {
      for (const [title, setup] of Object.entries({ Sentinel: library.sentinel, Cluster: library.cluster })) {
        if (setup === undefined) continue;
        const settings = setup.settings === undefined ? 'defaults' : `\`${formatSettings(setup.settings)}\``;
        const start = `| ${library.name} ${library.version} | ${title} | ${settings} |`;
        const row = rows.find((line) => line.startsWith(start));
        expect([start, row?.includes('**')]).toEqual([start, !setup.follows]);
      }
    }
  });
});
