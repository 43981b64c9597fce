/**
 * Says when each test file runs. `short` is `npm test`, `change` is the rest of `.ci/run`, and the parts run before a
 * release (CONTRIBUTING.md). A name is a path without `test/` and `.test.ts`. One that ends with a slash is a folder, and
 * the longest name that fits a file decides.
 */
import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** Each text of `names` has several names. */
const within = (folder, ...names) =>
  names.flatMap((text) => text.split(' ').map((name) => `${folder}/${name}`));

/** Cheap units, and the main paths with real processes. */
const SHORT = [
  'unit/',
  ...within('unit/member', 'layout passwords'),
  ...within('integration', 'readme serve durable-failover cluster-discovery logins leftovers'),
];

/** Units that run whole groups in virtual time, or much data. Each file that no name fits is in this suite too. */
const CHANGE = [
  ...within(
    'unit',
    'cluster/ proxy/ replication/ sentinel/ instance/sessions/ operations/backup/',
    'apps/embedding/ engine/key-transfer/',
  ),
  ...within(
    'unit',
    'data/value-types/ data/keyspace/slot-index',
    'engine/commands/forms-of-values base/resp/request-decoder',
  ),
  ...within('unit/client', 'discovery cluster-discovery'),
  ...within('unit/operations/monitoring', 'clocks evidence small-disks load'),
  ...within('unit/engine/persistence', 'damaged-input aof/log-position'),
  ...within('unit/engine/scripting', 'sizes'),
  ...within('unit/member', 'members'),
  ...within('unit/engine/server', 'active-expiry compaction peer-text'),
];

/** The code that decides a reply, an acknowledgement or a vote, or that talks to another release. */
const DISTRIBUTED = within(
  'src',
  'proxy/ client/ cluster/ sentinel/ failover/ replication/ instance/ member/',
  'base/multiplexing/ engine/server/ engine/persistence/ engine/key-transfer/',
);
const SIMULATOR = ['test/simulator/', ...within('src', 'base/platform/virtual/ base/platform/knobs.ts')];

/**
 * `guards` has the beginnings of the paths that a part tests in depth. They are among its own files (passed-parts.mjs).
 */
export const PARTS = {
  mutations: {
    tests: ['simulation/mutations/'],
    guards: [...DISTRIBUTED, ...SIMULATOR],
  },
  simulations: {
    tests: within('simulation', 'seeds durable operator backups serve batch guide'),
    guards: [...DISTRIBUTED, ...SIMULATOR, 'scripts/simulate.mjs'],
  },
  members: {
    tests: ['unit/member/', ...within('simulation', 'needless-failovers')],
    guards: ['src/member/', 'src/instance/administration/'],
  },
  procedures: {
    tests: within('integration', 'serve-procedures serve-containers serve-slips majority sharding'),
    guards: ['src/apps/vedette/serve/', 'src/apps/vedette/reshard/'],
  },
  upgrades: {
    tests: ['upgrade/'],
    guards: [...DISTRIBUTED, 'src/base/config/version.ts'],
  },
  verdicts: {
    tests: [
      ...within('simulation', 'verdict verdict/ verdict-seeds verdict-served'),
      ...within('unit/operations/monitoring', 'causes two-causes next-failure waiting-group'),
    ],
    guards: ['test/simulation/verdict/', ...within('src/operations/monitoring', 'model/ reading/')],
  },
  backups: {
    tests: within('integration/backup', 'drill places providers restore whole'),
    guards: ['src/operations/backup/', 'src/apps/vedette/backup/', 'src/base/platform/node/storage/'],
  },
  migrations: {
    tests: [...within('integration/migration', 'steps sharding'), 'simulation/migration/'],
    guards: within(
      'src',
      'operations/migration/ operations/backup/ instance/migration/ apps/vedette/migrate/',
    ),
  },
  tools: {
    tests: within(
      'integration',
      'compare up-directory up-end up-tls tls-topologies cluster-topology prometheus',
      'cluster-cli-fix cluster-cli-moves',
    ),
    guards: [
      ...within('src/apps', 'vedette/compare/ vedette/up/ topologies/ vedette-cli/cluster/'),
      'src/operations/monitoring/web/metrics',
      ...within('conf', 'alerts.yml grafana-dashboard.json'),
    ],
  },
  inputs: {
    tests: within(
      'unit',
      'engine/commands/growth/growth base/config/start-and-run-time',
      'engine/persistence/rdb/round-trip engine/persistence/snapshot/snapshot-walk',
    ),
    guards: [
      ...within(
        'src',
        'engine/commands/ data/value-types/ base/config/ data/rdb/',
        'engine/persistence/rdb/ engine/persistence/snapshot',
      ),
    ],
  },
  guides: {
    tests: within(
      'integration',
      'cli-guide cluster-guide discovery-guide durability-guide moving-guide operating-guide persistence-guide',
      'production-guide sentinel-guide serve-guides service-guide tls-guide upgrade-guide',
      'guides guards cluster-procedures durability-procedures',
    ),
    guards: ['conf/'],
  },
  wine: {
    tests: ['integration/windows'],
    guards: ['bin/'],
  },
  installs: {
    tests: within('integration', 'package node-releases oldest-node code-cache workflow missing-programs'),
    guards: [
      ...['package', 'tsconfig.build.json', 'bin/', '.github/', 'test/integration/package/'],
      ...['setup/', 'src/apps/embedding/worker-server.ts'],
      ...within('scripts', 'build prepare node-releases try-start summary-reporter'),
    ],
  },
  'package-managers': {
    tests: ['integration/package-managers'],
    guards: [],
    // It fetches the newest release of each tool, so it can fail without any change here.
    isOnlyForReleases: true,
  },
};

const SUITE_BY_NAME = [
  ['short', SHORT],
  ['change', CHANGE],
  ...Object.entries(PARTS).map(([part, { tests }]) => [part, tests]),
]
  .flatMap(([suite, names]) => names.map((name) => ({ name, suite })))
  .sort((a, b) => b.name.length - a.name.length);

export const SUITES = ['short', 'change', ...Object.keys(PARTS)];

/** The paths of all test files, from the root. */
export const TEST_FILES = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
  .map((name) => ['test', ...name.split(sep)].join('/'))
  .filter((path) => path.endsWith('.test.ts'));

function fits(name, path) {
  return name.endsWith('/') ? path.startsWith(`test/${name}`) : path === `test/${name}.test.ts`;
}

export function suiteOf(path) {
  return SUITE_BY_NAME.find(({ name }) => fits(name, path))?.suite ?? 'change';
}

/** The names that fit no file, for example after a file was renamed. */
export function staleNames() {
  return SUITE_BY_NAME.map(({ name }) => name).filter((name) => !TEST_FILES.some((path) => fits(name, path)));
}
