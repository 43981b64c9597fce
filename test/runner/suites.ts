/**
 * Says when each test file runs. The gate has the suites `short`, which is `npm test`, and `change`. `npm run test:release` adds the
 * parts (CONTRIBUTING.md). A name is a path without `test/` and `.test.ts`. One that ends with a slash is a directory, and
 * the longest name that fits a file decides.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Each text of `names` has several names. */
const within = (directory: string, ...names: string[]): string[] =>
  names.flatMap((text) => text.split(' ').map((name) => `${directory}/${name}`));

/** Cheap units, and the main paths with real processes. */
const SHORT = [
  'unit/',
  ...within('unit/member', 'decisions/cluster-shard-layout access/passwords'),
  ...within('integration', 'readme serve durable-failover cluster-discovery logins leftovers'),
];

/** Units that run whole groups in virtual time, or much data. Each file that no name fits is in this suite too. */
const CHANGE = [
  ...within('unit', 'cluster/ proxy/ replication/ sentinel/ member/ instance/sessions/ operations/backup/'),
  ...within(
    'unit/apps',
    'embedding/ vedette/backup/point-in-time vedette/reshard/reshard vedette/verify/verify vedette/serve/local-identity',
  ),
  ...within('unit/base', 'resp/request-decoder'),
  ...within('unit/client', 'discovery cluster-discovery'),
  ...within('unit/data', 'value-types/ keyspace/slot-index keyspace/store/large-byte-value.compaction'),
  ...within('unit/engine', 'key-transfer/ scripting/large-scripts-and-values'),
  ...within('unit/engine/commands', 'forms-of-values'),
  ...within('unit/engine/persistence', 'damaged-input aof/replication-offset-marks'),
  ...within('unit/engine/server', 'memory/active-expiry memory/compaction injection-by-peers'),
  ...within('unit/instance', 'large-messages-in-reused-buffers'),
  ...within(
    'unit/operations/monitoring',
    'load/workload-reader',
    'model/rules/machines.clocks model/rules/machines.disks',
  ),
];

export const GATE = ['short', 'change'];

export const PARTS = {
  // The simulator finds each deliberate fault.
  mutations: ['simulation/mutations/'],
  // Seeds with each pair of faults, the check that nothing keeps growing, and further cases for the verdicts and the advice of
  // `vedette status`.
  seeds: within(
    'simulation',
    'seeds/pairs/ verdict-seeds advice-seeds volume-seeds growth',
    'verdict advice headline operator',
  ),
  // Property tests over all commands, all directives, and large or damaged snapshots.
  properties: within(
    'unit',
    'engine/commands/work-at-two-sizes base/config/directives/same-effect-from-file-and-config-set',
    'engine/persistence/rdb/round-trip engine/persistence/snapshot/snapshot-walk instance/large-values-in-shared-buffers',
  ),
  // The gate's comparisons, also with Redis 7.0 and Valkey 9.1.
  // These are the files of `change` that repeat their tests for each oracle.
  oracles: [],
  // The recorded files of all releases.
  records: ['compatibility/'],
  // Members of this checkout and of the last release in one group; it builds that release from git's history.
  upgrades: ['upgrade/'],
  // Further faults and mistakes at whole members in virtual time, and what `vedette status` says about them.
  members: [
    ...within('simulation', 'serve verdict-served'),
    ...within(
      'unit/member',
      'failing-fsyncs slow-disks slow-loads distant-members harmful-clients client-waiting-times',
      'operator-mistakes witness-changes growing-member-list group-before-durable-mode',
      'sharded-faults lost-shards independent-shards servers-outside-the-layout',
      'members-with-outdated-directories data-differing-from-majority internal-and-application-traffic',
      'liveness/busy-servers decisions/memory-capacity access/cost-of-many-users',
      'sharded-members repair/repair-controller admission/admission-controller',
      'liveness/master-machine-monitor fitness/master-fitness-controller',
      'controllers/cluster-controller controllers/shard-layout-controller',
      'access/users-and-settings access/secret-rotation-controller',
      'sentinel-port/external-replicas sentinel-port/clients-of-former-master',
    ),
    ...within(
      'unit/operations/monitoring',
      'one-finding-per-cause history/outages.members',
      'findings-name-the-true-cause two-causes waiting-group model/predicted-next-failure model/advice/safe-advice',
    ),
  ],
  // Real members that are replaced, grow, shrink, fail, and have careless clients.
  procedures: within(
    'integration',
    'serve-procedures serve-containers serve-slips serve-clients majority load',
    'serve-overload gray-faults mounted-files',
  ),
  // Real processes among stock servers and client libraries, through restarts and renewed certificates.
  interoperability: within(
    'integration',
    'interoperability cluster-migration cluster-dialects listpack-borders',
    'sentinel-libraries script-clients log-resumption tls-renewal',
    'cluster-clients cluster-mixed sentinel-clients resp3-clients newer-files',
    'tls-authority-directory tls-intermediate tls-migrate tls-names',
  ),
  // Real proxies with links that break at random bytes, blocked readers, many clients, and stock servers.
  proxies: within('integration/proxy', 'blocked-readers random-commands shared-link stock-writers two-names'),
  // `vedette status` names each mistake of a catalog, with real processes of Redis 8.8 and of Vedette, and the dashboard and
  // the alerts each fault.
  mistakes: within(
    'integration',
    'mistakes/ verdict-with-stock prometheus dashboard-faults dashboard-connection',
    'dashboard-controls dashboard-history dashboard-backup',
  ),
  // Restores, MinIO and the faults of other providers, and a careless operator in virtual time.
  backups: [
    'simulation/backups/',
    ...within('integration/backup', 'drill following places providers restore whole'),
  ],
  // `vedette migrate` from Redis, Valkey and Vedette, with a kill in each step.
  migrations: [
    ...within(
      'simulation/migration',
      'migration datasets fence served-groups forwarding/steps forwarding/faults forwarding/random',
    ),
    ...within(
      'integration/migration',
      'safety steps forwarding sharding other-sources old-redis managed-services',
    ),
  ],
  // Further cases of `up`, `control`, `compare`, `vedette-cli` and the cluster manager.
  tools: [
    ...within(
      'integration',
      'serve-group-library up-directory up-end up-serve up-tls tls-topologies cluster-topology durable-topologies topology-proxy',
      'control-topologies compare-exec compare-faults compare-mac compare-programs compare-remedies blocking-lines',
      'cli-timeout cluster-cli-data cluster-cli-fix cluster-cli-hidden-keys cluster-cli-moves',
    ),
    ...within('differential', 'cli-modes cli-redirections cli-terminal cluster-cli'),
  ],
  // The commands of the manual, as written.
  guides: [
    'simulation/guide',
    ...within(
      'integration',
      'cli-guide cluster-guide discovery-guide durability-guide moving-guide operating-guide persistence-guide',
      'production-guide sentinel-guide serve-guides service-guide tls-guide upgrade-guide',
      'guides guards sharding cluster-procedures durability-procedures own-application-guide data-loss-table',
    ),
  ],
  // The packed package, other releases of Node, the workflow.
  installs: within(
    'integration',
    'package git-install arguments node-releases oldest-node code-cache workflow missing-programs',
  ),
};

/** `npm run test:latest` installs the newest npm, pnpm, Yarn, Bun and Jest. It can fail without a change, so no release waits for it. */
export const ADVISORY = { latest: ['integration/package-managers'] };

/** The gate also runs these parts, with variables that leave one oracle, and the newest record of each kind of file. */
export const NARROWED_PARTS = {
  oracles: { VEDETTE_ORACLE: 'redis8' },
  records: { VEDETTE_RECORDS: 'newest' },
};

const SUITE_BY_NAME = Object.entries({ short: SHORT, change: CHANGE, ...PARTS, ...ADVISORY })
  .flatMap(([suite, names]) => names.map((name) => ({ name, suite })))
  .sort((a, b) => b.name.length - a.name.length);

export const SUITES = [...GATE, ...Object.keys({ ...PARTS, ...ADVISORY })];

/** The paths of all test files, from the root. */
export const TEST_FILES = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
  .map((name) => ['test', ...name.split(sep)].join('/'))
  .filter((path) => path.endsWith('.test.ts'));

function fits(name: string, path: string): boolean {
  return name.endsWith('/') ? path.startsWith(`test/${name}`) : path === `test/${name}.test.ts`;
}

export function suiteOf(path: string): string {
  const suite = SUITE_BY_NAME.find(({ name }) => fits(name, path))?.suite ?? 'change';
  const file = join(ROOT, path);
  const isForEachOracle = () => existsSync(file) && /\b(CURRENT_)?ORACLES\b/.test(readFileSync(file, 'utf8'));
  return suite === 'change' && isForEachOracle() ? 'oracles' : suite;
}

/** The names that fit no file, for example after a file was renamed. */
export function staleNames(): string[] {
  return SUITE_BY_NAME.map(({ name }) => name).filter((name) => !TEST_FILES.some((path) => fits(name, path)));
}
