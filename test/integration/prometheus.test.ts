/** conf/alerts.yml in promtool, and conf/grafana-dashboard.json against a Prometheus that scrapes `vedette watch`. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../src/index.js';
import { ROOT } from '../support/documentation.js';
import { addressOf, stopped, WAIT } from '../support/monitoring.js';
import { freePorts } from '../support/ports.js';
import { needs } from '../support/programs.js';

needs('prometheus');

const RULES = join(ROOT, 'conf/alerts.yml');
const JOB = 'job="any"';
const WATCH = `${JOB},instance="w"`;

interface Dashboard {
  readonly panels: readonly {
    readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
}

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-prometheus-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

function runUntilTheEnd(program: string, args: readonly string[]): void {
  const child = spawn(program, args, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  onTestFinished(async () => void (child.kill('SIGKILL') && (await ended)));
}

/** One value for each minute of an hour. All series but those that a case replaces are those of a healthy group. */
const HEALTHY = {
  'up{}': '1x60',
  'vedette_health{}': '0x60',
  'vedette_survives_one_failure{name="m"}': '1x60',
  'vedette_findings{code="broken-replication"}': '0x60',
  'vedette_failovers_total{}': '1x60',
  'vedette_replica_lag_bytes{addr="b"}': '100x60',
  'vedette_certificate_expires_in_seconds{addr="a"}': '9000000x60',
  'vedette_proxy_has_master{}': '1x60',
  'vedette_backup_age_seconds{}': '3x60',
  'redis_up{addr="b"}': '1x60',
  'redis_master_link_up{addr="b"}': '1x60',
  'redis_instance_info{addr="a",role="master"}': '1x60',
  'redis_memory_used_bytes{addr="a"}': '950x60',
  'redis_memory_max_bytes{addr="a"}': '0x60',
  'redis_evicted_keys_total{addr="a"}': '0x60',
};
const DYING = { 'up{}': '1x5 0x55', 'vedette_health{}': '0x5 stale' };

const CASES: readonly [title: string, series: Record<string, string>, firing: string[]][] = [
  ['a healthy group', {}, []],
  ['an outage', { 'vedette_health{}': '0x50 2x10' }, ['Down']],
  ['an outage that is over', { 'vedette_health{}': '2x50 0x10' }, []],
  ['a risk', { 'vedette_survives_one_failure{name="m"}': '0x60' }, ['CannotFailOver']],
  ['a dead member', { 'redis_up{addr="b"}': '0x60' }, ['MemberDown']],
  [
    'a dead member with two parts',
    { 'redis_up{addr="b"}': '0x60', 'redis_up{addr="s"}': '0x60', 'vedette_member_up{addr="m"}': '0x60' },
    ['MemberDown'],
  ],
  [
    'an outage behind its clients',
    { 'vedette_health{}': '2x60', 'vedette_proxy_has_master{}': '0x60' },
    ['Down'],
  ],
  ['a replica without a link', { 'redis_master_link_up{addr="b"}': '0x60' }, ['ReplicaUnlinked']],
  [
    'a link that is up and silent',
    { 'vedette_findings{code="broken-replication"}': '1x60' },
    ['ReplicaUnlinked'],
  ],
  [
    'a majority on one machine',
    { 'vedette_findings{code="majority-on-one-machine"}': '1x60' },
    ['MembersShareMachine'],
  ],
  ['different data', { 'vedette_consistency{name="m"}': '2x60' }, ['DataDiffer']],
  ['an incomplete check', { 'vedette_consistency{name="m"}': '1x60' }, []],
  ['a lagging replica', { 'vedette_replica_lag_bytes{addr="b"}': '20000000x60' }, ['ReplicaLags']],
  ['full memory', { 'redis_memory_max_bytes{addr="a"}': '1000x60' }, ['MemoryFull']],
  [
    'a full cache',
    { 'redis_memory_max_bytes{addr="a"}': '1000x60', 'redis_evicted_keys_total{addr="a"}': '0+5x60' },
    [],
  ],
  ['a failover', { 'vedette_failovers_total{}': '1x55 2x5' }, ['FailedOver']],
  [
    'an old certificate',
    { 'vedette_certificate_expires_in_seconds{addr="a"}': '1000x60' },
    ['CertificateEnds'],
  ],
  ['a backup that has stopped', { 'vedette_backup_age_seconds{}': '3+60x60' }, ['BackupOld']],
  ['a proxy without a master', { 'vedette_proxy_has_master{}': '0x60' }, ['ProxyHasNoMaster']],
  ['a dead watch', DYING, ['WatchDown']],
  [
    'a watch that has moved',
    { 'up{instance="v"}': '1x5 stale', 'vedette_health{instance="v"}': '0x5 stale' },
    [],
  ],
  [
    'one of two watches dies',
    { 'up{instance="v"}': '1x5 0x55', 'vedette_health{instance="v"}': '0x5 stale' },
    ['WatchDown'],
  ],
  ['a watch that Prometheus has dropped', { ...DYING, 'up{}': '1x5 stale' }, ['WatchDown']],
  ['a watch that never ran', { 'up{}': '0x60', 'vedette_health{}': '_' }, ['WatchDown']],
  [
    'a watch that dies in an outage',
    { ...DYING, 'vedette_health{}': '2x5 stale', 'vedette_survives_one_failure{name="m"}': '0x5 stale' },
    ['WatchDown', 'Down', 'CannotFailOver'],
  ],
];

/** The series of a target with these labels. */
function target(labels: string, series: Record<string, string>): { series: string; values: string }[] {
  return Object.entries(series).map(([key, values]) => ({
    series: key.replace('{', `{${JOB},${labels},`),
    values,
  }));
}

function expectToPass(tests: readonly object[]): void {
  const file = join(newDirectory(), 'tests.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [RULES], tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}

/** @param namespace that of the alerts; no other one may have any */
function firingIn(namespace: string, firing: readonly string[], ...targets: object[][]): object {
  const samples = firing.map((alert) => ({
    labels: `{alertname="Vedette${alert}",namespace="${namespace}"}`,
    value: 1,
  }));
  const expr = 'count by (alertname, namespace) (ALERTS{alertstate="firing"})';
  return {
    interval: '1m',
    input_series: targets.flat(),
    promql_expr_test: [{ expr, eval_time: '60m', exp_samples: samples }],
  };
}

test('a cause gives one alert with two proxies, beside a healthy release with the same names', () => {
  const ofGroup = CASES.filter(([title]) => !/watch|proxy/.test(title));
  const other = target('namespace="b",instance="3",pod="r"', {
    ...HEALTHY,
    'redis_instance_info{addr="a",role="master"}': '_',
    'redis_instance_info{addr="a",role="slave"}': '1x60',
  });
  expectToPass(
    ofGroup.map(([name, series, firing]) => ({
      name,
      ...firingIn(
        'a',
        firing,
        target('namespace="a",instance="1",pod="p"', { ...HEALTHY, ...series }),
        target('namespace="a",instance="2",pod="q"', { ...HEALTHY, ...series }),
        other,
      ),
    })),
  );
});

test('a pod that is gone raises an alert only if its release has no other one, whoever has its address now', () => {
  const gone = target('namespace="a",instance="1",pod="p"', {
    'up{}': '1x5 stale',
    'vedette_health{}': '2x5 stale',
  });
  const working = target('namespace="a",instance="2",pod="r"', HEALTHY);
  expectToPass([
    firingIn('a', [], gone, target('namespace="a",instance="1",pod="q"', HEALTHY)),
    firingIn('a', [], gone, working, target('namespace="b",instance="1",pod="q"', { 'up{}': '0x60' })),
    firingIn('a', ['WatchDown'], gone, target('namespace="b",instance="1",pod="p"', HEALTHY)),
  ]);
});

test('the dashboard counts the keys once with two proxies, and keeps releases apart', () => {
  const { panels } = JSON.parse(readFileSync(join(ROOT, 'conf/grafana-dashboard.json'), 'utf8')) as Dashboard;
  const { expr } = panels
    .flatMap(({ targets }) => targets)
    .find(({ expr }) => expr.includes('redis_db_keys'))!;
  const keys = { 'redis_db_keys{addr="m",db="db0"}': '100x5', 'redis_db_keys{addr="m",db="db1"}': '5x5' };
  const targets = ['namespace="a",instance="1"', 'namespace="a",instance="2"', 'namespace="b",instance="3"'];
  const samples = ['a', 'b'].map((name) => ({ labels: `{${JOB},namespace="${name}",addr="m"}`, value: 105 }));
  expectToPass([
    {
      interval: '1m',
      input_series: targets.flatMap((labels) => target(labels, keys)),
      promql_expr_test: [{ expr: expr.replaceAll(/\$\w+/g, '.*'), eval_time: '3m', exp_samples: samples }],
    },
  ]);
});

test('each alert fires in its case and in no other one', () => {
  const tests = CASES.map(([name, series, firing]) => ({
    name,
    interval: '1m',
    input_series: Object.entries({ ...HEALTHY, ...series }).map(([key, values]) => ({
      series: key.replace('{', key.includes('{instance=') ? `{${JOB},` : `{${WATCH},`),
      values,
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '60m',
        exp_samples: firing.map((alert) => ({ labels: `{alertname="Vedette${alert}"}`, value: 1 })),
      },
    ],
  }));
  expectToPass(tests);
  const alerts = [...readFileSync(RULES, 'utf8').matchAll(/alert: Vedette(\w+)/g)].map(([, name]) => name);
  expect(new Set(CASES.flatMap(([, , firing]) => firing))).toEqual(new Set(alerts));
});

test('each query of the dashboard has data with the labels of its legend, and a master at maxmemory raises an alert', async () => {
  const topology = stopped(await startSentinelTopology({ sentinels: 1, quorum: 1 }));
  const [watchPort, port] = await freePorts(2);
  const directory = newDirectory();
  const scraping = { job_name: 'any', static_configs: [{ targets: [`127.0.0.1:${watchPort}`] }] };
  const global = { scrape_interval: '1s', evaluation_interval: '1s' };
  writeFileSync(
    join(directory, 'config.yml'),
    JSON.stringify({ global, rule_files: [RULES], scrape_configs: [scraping] }),
  );
  runUntilTheEnd(join(ROOT, 'bin/vedette'), [
    'watch',
    '--sentinel',
    addressOf(topology.sentinels[0]),
    '--port',
    String(watchPort),
  ]);
  runUntilTheEnd('prometheus', [
    `--config.file=${join(directory, 'config.yml')}`,
    `--storage.tsdb.path=${join(directory, 'data')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]);
  const labelsOf = async (query: string): Promise<Record<string, string>[]> => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`);
    const { data } = (await response.json()) as { data: { result: { metric: Record<string, string> }[] } };
    return data.result.map(({ metric }) => metric);
  };
  await topology.servers[0].call('SET', 'key', 'value');
  await expect.poll(() => labelsOf('vedette_health == 0'), WAIT).toHaveLength(1);
  await topology.servers[0].kill();
  const master = await topology.waitForFailover();
  await master.call('CONFIG', 'SET', 'maxmemory', 1);

  const { panels } = JSON.parse(readFileSync(join(ROOT, 'conf/grafana-dashboard.json'), 'utf8')) as Dashboard;
  for (const { expr, legendFormat } of panels.flatMap(({ targets }) => targets)) {
    const query = expr
      .replaceAll('$instance', '127.0.0.1:.*')
      .replaceAll('$__rate_interval', '1m')
      .replaceAll(/\$\w+/g, '.*');
    const names = [...legendFormat.matchAll(/{{(\w+)}}/g)].map(([, name]) => name);
    const labels = async () => Object.keys((await labelsOf(query))[0]);
    await expect.poll(labels, { ...WAIT, message: query }).toEqual(expect.arrayContaining(names));
  }
  await expect
    .poll(() => labelsOf('ALERTS{alertname=~"VedetteDown|VedetteMemoryFull"}'), WAIT)
    .toHaveLength(2);
  expect(await labelsOf('redis_master_link_up{master_host="127.0.0.1",master_port!=""}')).not.toEqual([]);
  expect(await labelsOf('redis_sentinel_master_status{master_status="ok"}')).toHaveLength(1);
});
