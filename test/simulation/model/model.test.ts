/** Searches the model of a durable group. `VEDETTE_MODEL_TRACES=1` prints the numbers of states and the counterexamples. */
import { describe, expect, it } from 'vitest';
import type { ListRule, ProgressRule, SafetyRule } from './rules.js';
import { search, type Bounds, type Outcome } from './search.js';

const THREE: Bounds = {
  servers: ['copy', 'copy', 'copy'],
  policy: 'everysec',
  faults: [],
  elections: 0,
  writes: 1,
  restarts: 0,
  changes: 0,
};
const WITNESS: Bounds = { ...THREE, servers: ['copy', 'copy', 'witness'] };
const SPARE: Bounds = { ...THREE, servers: ['copy', 'copy', 'copy', 'spare'] };
const ALL_FAULTS: Bounds['faults'] = [
  'kill',
  'power loss',
  'orderly reboot',
  'lost disk',
  'failed candidate',
  'long absence',
];

const AGREED: Bounds = { ...SPARE, declarations: ['A:ABD', 'B:ABD', 'C:ABC', 'D:ABD'] };
const DISPUTED: Bounds = { ...SPARE, declarations: ['A:ABD', 'B:ABC', 'C:ABC', 'D:ABD'] };
const D_FOLLOWS = 'D follows A, and confirms';
const RECORD = ['B follows A, and confirms', 'C follows A, and confirms', D_FOLLOWS];
const HEARS_ALL = 'A hears BCD, and saves a record';
const NEW_LIST = [D_FOLLOWS, HEARS_ALL, ...RECORD];
const JOINT = [HEARS_ALL, 'A appends its proposal'];
const NEW_VOTER = [...JOINT, ...RECORD, HEARS_ALL, ...RECORD];

const LIST_REMOVALS: Readonly<Record<ListRule, Bounds>> = {
  'absence takes no vote': { ...DISPUTED, writes: 0, changes: 1 },
  'a list needs agreement': { ...DISPUTED, opening: NEW_LIST, writes: 0, changes: 4 },
};

const SEARCHES: Readonly<Record<string, Bounds>> = {
  'three copies, two restarts': { ...THREE, faults: ALL_FAULTS, restarts: 2, changes: 2 },
  'three copies, an election': { ...THREE, faults: ALL_FAULTS, elections: 1, restarts: 1, changes: 1 },
  'three copies that copy from each other': {
    ...THREE,
    faults: ['catch-up', 'power loss', 'failed candidate'],
    elections: 1,
    restarts: 1,
    changes: 1,
  },
  'three copies with `always`': { ...THREE, policy: 'always', faults: ALL_FAULTS, restarts: 2, changes: 1 },
  'a witness, two restarts': { ...WITNESS, faults: ALL_FAULTS, restarts: 2, changes: 3 },
  'a witness, an election': { ...WITNESS, faults: ALL_FAULTS, elections: 1, restarts: 1, changes: 2 },
  'a witness with `always`': {
    ...WITNESS,
    policy: 'always',
    faults: ALL_FAULTS,
    elections: 1,
    restarts: 1,
    changes: 1,
  },
  'a witness, two elections': { ...WITNESS, elections: 2, changes: 2 },
  'a fourth copy joins or replaces one': { ...SPARE, changes: 2 },
  'a third copy joins two and a witness': {
    ...THREE,
    servers: ['copy', 'copy', 'witness', 'spare'],
    faults: ['lost disk'],
    restarts: 1,
    changes: 2,
  },
  'two wishes, of which the master has that of the minority': {
    ...DISPUTED,
    opening: [D_FOLLOWS, ...JOINT],
    writes: 0,
    changes: 3,
  },
  'a fault while a listed member gets its vote': {
    ...AGREED,
    opening: [...NEW_LIST, ...JOINT],
    faults: ['kill', 'lost disk'],
    restarts: 1,
    changes: 2,
  },
  'a fault while a dropped member loses its vote': {
    ...AGREED,
    opening: [...NEW_LIST, ...NEW_VOTER, ...JOINT],
    faults: ['kill', 'lost disk'],
    restarts: 1,
    changes: 4,
  },
  'an election while a dropped member loses its vote': {
    ...AGREED,
    opening: [...NEW_LIST, ...NEW_VOTER, ...JOINT, 'A executes a write'],
    elections: 1,
    changes: 4,
  },
  'an empty folder under a listed name': {
    ...SPARE,
    declarations: ['A:ABC', 'B:ABC', 'C:ABC', 'C:ABC'],
    opening: ['C loses its disk'],
    faults: ['lost disk', 'kill'],
    restarts: 2,
    changes: 2,
  },
};

const PROGRESS_REMOVALS: Readonly<Record<ProgressRule, Bounds>> = {
  'a copy that stays away stops counting': {
    ...THREE,
    faults: ['long absence', 'power loss'],
    restarts: 1,
    changes: 1,
  },
  '`since` of a first record is the history of its master': { ...WITNESS, elections: 1, changes: 1 },
};

const REMOVALS: Readonly<Record<SafetyRule, Bounds>> = {
  'a voter ignores the masters before its promise': { ...THREE, elections: 1 },
  'a recovering copy is no evidence': { ...THREE, faults: ['power loss'], restarts: 1 },
  'a candidate needs a majority of promises': { ...THREE, elections: 1 },
  'a record proves nothing for a history before `since`': { ...THREE, changes: 1 },
  'a copy counts again only when that record is committed': { ...THREE, changes: 2 },
  'a master goes on alone only when the witness has the record': { ...WITNESS, changes: 1 },
  'a master acknowledges only when a record of its term is committed': {
    ...THREE,
    faults: ['kill'],
    elections: 1,
    restarts: 1,
  },
  'the mark of an orderly stop is removed before an acknowledgement': {
    ...THREE,
    faults: ['orderly reboot', 'power loss'],
    restarts: 2,
  },
  // The replica must go back to an old master that still leads, although neither has voted for the new one. That takes five servers.
  'a replica acknowledges only when its promise is saved': {
    ...THREE,
    servers: ['copy', 'copy', 'copy', 'copy', 'copy'],
    faults: ['kill'],
    elections: 1,
    restarts: 1,
    opening: [
      'B is elected by CD',
      'C follows B, and confirms',
      'D follows B, and confirms',
      'B executes a write',
      'C follows B, and confirms',
    ],
  },
  'a copy claims to be whole only when its log is written': {
    ...THREE,
    faults: ['power loss', 'kill'],
    restarts: 2,
  },
  'histories are compared by term first': { ...THREE, elections: 1, writes: 3 },
  'a replica copies only from a longer history': { ...THREE, faults: ['catch-up'] },
  'members change by a joint record': { ...SPARE, changes: 1 },
};

function printed(name: string, outcome: Outcome): Outcome {
  if (process.env.VEDETTE_MODEL_TRACES === '1')
    console.log(`${name}: ${outcome.stateCount} states\n${outcome.counterexample?.trace ?? ''}`);
  return outcome;
}

describe('the rules of a durable group', () => {
  it.each(Object.entries(SEARCHES))('keep the promises of the table: %s', (name, bounds) => {
    const { counterexample, stateCount } = printed(name, search(bounds));
    expect(counterexample?.trace ?? null).toBeNull();
    // A model in which few steps are possible would keep every promise.
    expect(stateCount).toBeGreaterThan(2000);
  });

  it.each(Object.entries(REMOVALS) as [SafetyRule, Bounds][])(
    'lose a write without the rule: %s',
    (rule, bounds) => {
      const { counterexample } = printed(rule, search(bounds, rule, false));
      expect(counterexample?.violation).toMatch(/without the acknowledged write|which a later master lacks/);
    },
  );

  it.each(Object.entries(PROGRESS_REMOVALS) as [ProgressRule, Bounds][])(
    'wait for ever without the rule: %s',
    (rule, bounds) => {
      expect(printed(rule, search(bounds, rule)).counterexample?.violation).toMatch(/cannot serve/);
    },
  );

  it.each(Object.entries(LIST_REMOVALS) as [ListRule, Bounds][])(
    'take a vote without the rule: %s',
    (rule, bounds) => {
      expect(printed(rule, search(bounds, rule, false)).counterexample?.violation).toMatch(/loses its vote/);
    },
  );

  it('give the shortest counterexample as a trace', () => {
    const rule = 'a recovering copy is no evidence';
    expect(search(REMOVALS[rule], rule, false).counterexample?.trace.split('\n')).toEqual([
      'A executes a write  [A*=1x B=1 C=1]',
      'B follows A, and confirms  [A*=1x B=1x C=1]',
      'A restarts (power loss), without the last 1 of its stream  [A?=1 B=1x C=1]',
      'A is elected by B  [A*=12 B=1x C=1; record 2.1 of A, 2 of ABC]',
      'A leads without the acknowledged write x, which is still on B',
    ]);
  });
});
