/** The faults and columns that the options of `vedette compare` give. */
import { expect, test } from 'vitest';
import { budgetOf, totalOf } from '../../../../../src/apps/vedette/compare/expected-outage.js';
import { settingsOf, type CompareFlags } from '../../../../../src/apps/vedette/compare/command.js';
import {
  electionDelayLines,
  hasGuards,
} from '../../../../../src/apps/vedette/compare/trial/configuration.js';
import { DIRECTIVES } from '../../../../../src/base/config/directives/index.js';
import { identityOf, nameOfColumn } from '../../../../../src/apps/vedette/compare/topology-statistics.js';
import {
  columnsOf,
  STANDARD_FAULTS,
  type CompareSettings,
  type Fault,
} from '../../../../../src/apps/vedette/compare/settings.js';

function settingsFor(flags: Partial<CompareFlags>): CompareSettings {
  const engine = (flags.engine ?? ['vedette']) as readonly ('vedette' | 'stock')[];
  const engines = engine.map((name) => ({ name, engine: name }));
  return { ...settingsOf({ rate: 500, clients: 10, ...flags, engine }), engines };
}

const OWN = 'guarded Sentinel, guarded Cluster, vedette serve';

test.each<[Partial<CompareFlags>, string]>([
  [{}, 'Vedette Sentinel, Vedette Cluster, vedette serve'],
  [
    { engine: ['vedette', 'stock'] },
    'Vedette Sentinel, Vedette Cluster, vedette serve, Redis Sentinel, Redis Cluster',
  ],
  [{ topology: ['cluster'], electionDelay: ['standard', 'fast'] }, 'Cluster, fast Cluster'],
  [{ exec: 'app' }, `Sentinel, Cluster, ${OWN}`],
  [{ exec: 'app', fast: true }, `Sentinel, Cluster, early Sentinel, early Cluster, ${OWN}`],
  [{ exec: 'app', guards: true, electionDelay: ['fast'] }, 'Sentinel, fast Cluster, vedette serve'],
  [
    { engine: ['stock'], proxy: true },
    'Redis Sentinel, proxied Redis Sentinel, Redis Cluster, proxied Redis Cluster',
  ],
  [
    { engine: ['vedette', 'stock'], topology: ['sentinel', 'serve'] },
    'Sentinel, vedette serve, Redis Sentinel',
  ],
  [
    { durable: true },
    'plain Vedette Sentinel, durable Vedette Sentinel, plain Vedette Cluster, durable Vedette Cluster',
  ],
])('the options %j give the columns %s', (flags, names) => {
  const columns = columnsOf(settingsFor(flags));
  expect(columns.map((each) => nameOfColumn(identityOf(each))).join(', ')).toBe(names);
});

test.each<[Partial<CompareFlags>, Partial<CompareSettings>]>([
  [{}, { faults: ['kill', 'restart', 'partition-master'], trials: 2 }],
  [{ fault: ['kill'] }, { trials: 10 }],
  [{ exec: 'app' }, { faults: STANDARD_FAULTS, trials: 1 }],
  [
    { exec: 'app', topology: ['sentinel'] },
    { faults: ['kill'], trials: 3 },
  ],
])('the options %j give %j', (flags, expected) => {
  expect(settingsFor(flags)).toMatchObject(expected);
});

test("a run without options leaves the guards and the election delay to the product's defaults", () => {
  const settings = settingsFor({});
  const [, cluster] = columnsOf(settings);
  expect([hasGuards(cluster, settings), electionDelayLines(cluster)]).toEqual([undefined, []]);
  expect(cluster.electionDelay).toBe(DIRECTIVES['cluster-election-delay'].defaultValue);
});

test('a stand-in for Redis has its election delay, and no guards', () => {
  const settings = settingsFor({ exec: 'app' });
  const [, cluster] = columnsOf(settings);
  expect([cluster.defaults, cluster.electionDelay, hasGuards(cluster, settings)]).toEqual([
    'redis',
    'standard',
    false,
  ]);
});

test('--durable refuses stock servers, which have one mode only', () => {
  expect(() => settingsFor({ durable: true, engine: ['stock'] })).toThrow(/only one/);
});

test('the budget has the steps that the fault needs', () => {
  const [sentinel, cluster, fast] = columnsOf(settingsFor({ electionDelay: ['standard', 'fast'] }));
  expect([cluster, fast].map((column) => totalOf(budgetOf(column, 'kill', 1000)).fromMs)).toEqual([
    1500, 1000,
  ]);
  expect(budgetOf(sentinel, 'manual', 1000).map(({ step }) => step)).toEqual(['promotion', 'discovery']);
  expect(budgetOf(sentinel, 'restart', 1000)).toEqual([]);
  expect(budgetOf({ ...sentinel, durability: 'durable' }, 'restart', 1000)).toHaveLength(5);
});

test.each<Partial<CompareFlags>>([{ exec: 'app' }, { check: 'true' }, { maxLost: 0 }])(
  'with %j a trial is the same whatever other faults the run has',
  (flags) => {
    const ofTrials = (...fault: Fault[]) => ({ ...settingsFor({ ...flags, fault, trials: 1 }), faults: [] });
    expect(ofTrials('kill', 'manual')).toEqual(ofTrials('kill'));
  },
);
