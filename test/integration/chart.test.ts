/** The chart as Helm renders it. test/kubernetes/ runs it on a cluster. */
import { spawnSync } from 'node:child_process';
import { cpSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { loadAll } from 'js-yaml';
import { describe, expect, onTestFinished, test } from 'vitest';
import { HELM } from '../../scripts/oracles.ts';
import { needs } from '../support/programs.js';

needs('helm');

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CHART = join(ROOT, 'charts', 'vedette');

type Labels = Record<string, string>;

interface Container {
  command: string[];
  args?: string[];
  env?: { name: string; value?: string }[];
  securityContext: object;
  volumeMounts: object[];
}

interface Pod {
  metadata: { labels: Labels; annotations?: Labels };
  spec: {
    containers: Container[];
    initContainers?: Container[];
    volumes: object[];
    topologySpreadConstraints?: { labelSelector: { matchLabels: Labels } }[];
  };
}

interface Manifest {
  kind: string;
  metadata: { name: string; labels: Labels; annotations?: Labels };
  spec: { template?: Pod; replicas?: number; selector?: Labels | { matchLabels: Labels } };
  data?: Labels;
}

const CLUSTER = { mode: 'cluster' };
const SHARDED = { mode: 'sharded' };
const EVERYTHING = {
  image: { repository: 'host:5000/vedette', tag: '1', pullSecrets: ['pull'] },
  storage: { size: '1Ti', className: 'fast' },
  password: { existingSecret: 'login', key: 'redis-password' },
  tls: { existingSecret: 'certificate' },
  backup: { place: 's3://bucket/shop', existingSecret: 'storage' },
  config: 'maxmemory-policy allkeys-lru\nnotify-keyspace-events "Ex"\n',
  env: { VEDETTE_DOWN_AFTER: 1_000_000, VEDETTE_BIND: '::' },
  networkPolicy: { enabled: true },
  metrics: { enabled: true, existingSecret: 'scraper', labels: { release: 'prometheus' } },
  nodeSelector: { pool: 'data' },
  tolerations: [{ key: 'data', operator: 'Exists' }],
  priorityClassName: 'high',
  labels: { team: 'shop' },
  podAnnotations: { note: 'yes' },
};
const FORMS = [
  ['a group', {}],
  ['a cluster', CLUSTER],
  ['a sharded group with all values', { ...EVERYTHING, ...SHARDED }],
  ['a group with all values', EVERYTHING],
  ['a cluster with all values', { ...EVERYTHING, ...CLUSTER }],
] as const;

function helm(values: object, ...args: string[]) {
  return spawnSync(HELM, [...args, '--values', '-'], { input: JSON.stringify(values), encoding: 'utf8' });
}

function render(values: object, release = 'shop', ...flags: string[]): Manifest[] {
  const { status, stdout, stderr } = helm(
    values,
    'template',
    release,
    CHART,
    '--namespace',
    'data',
    ...flags,
  );
  expect(status, stderr).toBe(0);
  return loadAll(stdout).filter(Boolean) as Manifest[];
}

const ofKind = (manifests: Manifest[], kind: string): Manifest[] =>
  manifests.filter((each) => each.kind === kind);
const podsIn = (manifests: Manifest[]): Pod[] =>
  manifests.flatMap((each) => (each.kind === 'Pod' ? [each as unknown as Pod] : (each.spec?.template ?? [])));
const variablesOf = ({ spec }: Pod) =>
  Object.fromEntries(spec.containers[0].env?.map(({ name, value }) => [name, value]) ?? []);
const listIn = (manifests: Manifest[]): string => manifests.flatMap(({ data }) => data?.members ?? [])[0];
const helpOf = (...command: string[]): string =>
  spawnSync(process.execPath, [join(ROOT, 'bin', command[0]), ...command.slice(1), '--help'], {
    encoding: 'utf8',
  }).stdout;

describe.each(FORMS)('the chart of %s', (_title, values) => {
  test('passes the linter', () => {
    const { status, stdout } = helm(values, 'lint', '--strict', CHART);
    expect(status, stdout).toBe(0);
  });

  test('has only restricted pods, without a shell or a token', () => {
    const pods = podsIn(render(values));
    expect(pods.length).toBeGreaterThanOrEqual(3);
    for (const { spec } of pods) {
      expect(spec).toMatchObject({
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
      });
      for (const { command, securityContext } of [...spec.containers, ...(spec.initContainers ?? [])]) {
        expect(command[0]).toMatch(/^vedette(-cli)?$/);
        expect(securityContext).toEqual({
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        });
      }
    }
  });

  test('gives each workload a budget and a spread that select its pods alone', () => {
    const manifests = render(values);
    const selectedBy = (labels: Labels): Pod[] =>
      podsIn(manifests).filter(({ metadata }) =>
        Object.entries(labels).every(([key, value]) => metadata.labels[key] === value),
      );
    for (const { metadata, spec } of [
      ...ofKind(manifests, 'StatefulSet'),
      ...ofKind(manifests, 'Deployment'),
    ]) {
      const budget = ofKind(manifests, 'PodDisruptionBudget').find(
        (each) => each.metadata.name === metadata.name,
      );
      expect(budget?.spec).toMatchObject({ maxUnavailable: 1, selector: spec.selector });
      expect(selectedBy(spec.selector!.matchLabels as Labels)).toEqual([spec.template]);
      expect(
        spec.template!.spec.topologySpreadConstraints!.map(({ labelSelector }) => labelSelector),
      ).toEqual([spec.selector, spec.selector]);
    }
  });
});

describe('the chart', () => {
  test.each(FORMS)('of %s gives each node a proxy on request, wherever the members are', (_title, values) => {
    expect(ofKind(render(values), 'DaemonSet')).toEqual([]);
    const manifests = render({ ...values, nodeProxies: { enabled: true, nodeSelector: { use: 'shop' } } });
    const [{ metadata, spec }] = ofKind(manifests, 'DaemonSet');
    expect(spec.template!.spec).toEqual({
      ...ofKind(manifests, 'Deployment')[0].spec.template!.spec,
      topologySpreadConstraints: undefined,
      nodeSelector: { 'kubernetes.io/os': 'linux', use: 'shop' },
      tolerations: [{ operator: 'Exists' }],
    });
    const service = ofKind(manifests, 'Service').find((each) => each.metadata.name === metadata.name);
    expect(service?.spec).toMatchObject({
      internalTrafficPolicy: 'Local',
      selector: spec.selector!.matchLabels,
    });
  });

  test('upgrades the node proxies however many nodes are dead, and can leave those nodes out', () => {
    const [none, older] = [[], null].map(
      (tolerations) => ofKind(render({ nodeProxies: { enabled: true, tolerations } }), 'DaemonSet')[0].spec,
    );
    expect(none).toMatchObject({ template: { spec: { tolerations: [] } } });
    expect(older).toMatchObject({
      updateStrategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: '100%' } },
      template: { spec: { tolerations: [{ operator: 'Exists' }] } },
    });
  });

  test.each([
    ['local', { nodeProxies: { enabled: true } }, 'proxy', 'shop-vedette'],
    ['local', { ...CLUSTER, nodeProxies: { enabled: true } }, 'proxy', 'shop-vedette'],
    ['proxy', CLUSTER, 'proxy', 'shop-vedette'],
    [
      'members',
      { ...CLUSTER, metrics: { enabled: true, perServer: true } },
      'member',
      'shop-vedette-servers',
    ],
  ])('scrapes all pods of the Service NAME-%s with %j', (suffix, values, scope, job) => {
    const manifests = render({ metrics: { enabled: true }, ...values });
    const { labels } = ofKind(manifests, 'Service')
      .map(({ metadata }) => metadata)
      .find(({ name }) => name === `shop-vedette-${suffix}`)!;
    const monitors = ofKind(manifests, 'ServiceMonitor').filter(({ spec }) =>
      Object.entries(spec.selector!.matchLabels).every(([key, value]) => labels[key] === value),
    );
    const relabelings: unknown = expect.arrayContaining([
      { action: 'replace', targetLabel: 'job', replacement: job },
    ]);
    expect(monitors).toMatchObject([{ spec: { endpoints: [{ params: { scope: [scope] }, relabelings }] } }]);
    expect(JSON.stringify(monitors)).not.toContain('vedette_shard');
  });

  test('gives three members, two proxies behind the Service and a password without values', () => {
    const manifests = render({});
    const [members] = ofKind(manifests, 'StatefulSet');
    expect([members.spec.replicas, ofKind(manifests, 'Deployment')[0].spec.replicas]).toEqual([3, 2]);
    expect(variablesOf(members.spec.template!).VEDETTE_MEMBERS).toBe(
      [0, 1, 2].map((index) => `shop-vedette-${index}.shop-vedette-members.data.svc.cluster.local`).join(),
    );
    expect(ofKind(manifests, 'Service').map(({ spec }) => spec)).toMatchObject([
      { selector: { 'app.kubernetes.io/component': 'proxy' } },
      { selector: { 'app.kubernetes.io/component': 'member' }, publishNotReadyAddresses: true },
    ]);
    expect(atob(ofKind(manifests, 'Secret')[0].data!.password)).toMatch(/^\w{32}$/);
  });

  test('gives the members a marker file only once an upgrade has seen their group', () => {
    const manifests = render({});
    expect(manifests.map(({ metadata }) => metadata.name)).not.toContain('shop-vedette-marker');
    expect(podsIn(ofKind(manifests, 'StatefulSet'))[0].spec.containers[0].env).toContainEqual({
      name: 'VEDETTE_MARKER_FILE',
      valueFrom: { configMapKeyRef: { name: 'shop-vedette-marker', key: 'path', optional: true } },
    });
  });

  test('has the version of the package', () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Labels;
    expect(loadAll(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'))).toMatchObject([
      { version, appVersion: version },
    ]);
  });

  test('uses only flags and variables that the programs have', () => {
    const manifests = [...render(EVERYTHING), ...render({ ...EVERYTHING, ...CLUSTER })];
    const help = helpOf('vedette', 'serve') + helpOf('vedette', 'group', 'rebalance');
    for (const name of new Set(podsIn(manifests).flatMap((pod) => Object.keys(variablesOf(pod)))))
      if (name.startsWith('VEDETTE_')) expect(help).toMatch(new RegExp(`\\b${name}\\b`));
    const [{ command, args }] = podsIn(ofKind(manifests, 'Job'))[0].spec.containers;
    const jobHelp = helpOf(...command);
    for (const flag of args!.slice(1)) expect(jobHelp).toContain(`  ${flag.split('=')[0]} `);
  });

  test('can be copied, and has the alerts and the dashboard of conf/', () => {
    for (const path of readdirSync(CHART, { recursive: true, encoding: 'utf8' }))
      expect(lstatSync(join(CHART, path)).isSymbolicLink(), path).toBe(false);
    for (const name of ['alerts.yml', 'grafana-dashboard.json'])
      expect(readFileSync(join(CHART, 'files', name), 'utf8'), `cp conf/${name} charts/vedette/files/`).toBe(
        readFileSync(join(ROOT, 'conf', name), 'utf8'),
      );
  });

  test.each([
    [{}, { maxSkew: 1, nodeTaintsPolicy: 'Ignore' }],
    [CLUSTER, { maxSkew: 1, nodeTaintsPolicy: 'Ignore' }],
    [{ members: 5 }, { maxSkew: 2, nodeTaintsPolicy: 'Ignore' }],
    [{ sharedNodes: 'never' }, { maxSkew: 1, nodeTaintsPolicy: 'Ignore', minDomains: 3 }],
    [{ sharedNodes: 'allowed' }, { maxSkew: 1, nodeTaintsPolicy: 'Honor' }],
  ])('limits the members of a node with %j', (values, rule) => {
    const [{ spec }] = podsIn(ofKind(render(values), 'StatefulSet'));
    expect(spec.topologySpreadConstraints![0]).toEqual({
      topologyKey: 'kubernetes.io/hostname',
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: expect.anything() as unknown,
      ...rule,
    });
  });

  test('lets a member wait for its turn to stop, but not a member that hangs', () => {
    const memberWith = (values: object): Pod => podsIn(ofKind(render(values), 'StatefulSet'))[0];
    expect(variablesOf(memberWith({})).VEDETTE_STOP_WAIT).toBe('86400s');
    expect(memberWith({}).spec).toMatchObject({
      terminationGracePeriodSeconds: 86_460,
      containers: [{ livenessProbe: { terminationGracePeriodSeconds: 30 } }],
    });
    expect(variablesOf(memberWith({ stopWaitSeconds: 0 }))).not.toHaveProperty('VEDETTE_STOP_WAIT');
  });

  test('the members get a busy timeout only if the values have one', () => {
    const timeouts = [{}, { busyTimeoutSeconds: 90 }].map(
      (values) => variablesOf(podsIn(ofKind(render(values), 'StatefulSet'))[0]).VEDETTE_BUSY_TIMEOUT,
    );
    expect(timeouts).toEqual([undefined, '90s']);
  });

  test('lets clients in without a password only on request', () => {
    const [usual, open] = [{}, { clientsWithoutPassword: true }].map((values) =>
      variablesOf(podsIn(ofKind(render(values), 'StatefulSet'))[0]),
    );
    expect(usual).not.toHaveProperty('VEDETTE_CLIENTS_WITHOUT_PASSWORD');
    expect(open).toEqual({ ...usual, VEDETTE_CLIENTS_WITHOUT_PASSWORD: 'yes' });
  });

  test('splits MSET at members and proxies only on request', () => {
    const settings = [{}, { splitCommands: true }, { splitCommands: false }].map((values) => {
      const objects = render({ mode: 'cluster', ...values });
      return ['StatefulSet', 'Deployment'].map(
        (kind) => variablesOf(podsIn(ofKind(objects, kind))[0]).VEDETTE_SPLIT_COMMANDS,
      );
    });
    expect(settings).toEqual([undefined, 'yes', 'no'].map((value) => [value, value]));
  });

  test.each([{}, SHARDED, CLUSTER])(
    'with %j exposes only the client port of the proxies, and only on request',
    (mode) => {
      const external = (externalService?: object | null) =>
        render({ ...mode, externalService }).filter(
          ({ metadata }) => metadata.name === 'shop-vedette-external',
        );
      expect([external(), external(null)]).toEqual([[], []]);
      const annotations = { 'example.com/internal': 'true' };
      const spec = { type: 'LoadBalancer', loadBalancerSourceRanges: ['10.0.0.0/8'] };
      expect(external({ ...spec, annotations, nodePort: 30_379 })).toMatchObject([
        {
          metadata: { annotations },
          spec: {
            ...spec,
            selector: { 'app.kubernetes.io/component': 'proxy' },
            ports: [{ port: 6379, targetPort: 'redis', nodePort: 30_379 }],
          },
        },
      ]);
    },
  );

  test('opens discovery only on request', () => {
    const settings = [{}, { discoveryWithoutPassword: true }].map(
      (values) =>
        variablesOf(podsIn(ofKind(render(values), 'StatefulSet'))[0]).VEDETTE_DISCOVERY_WITHOUT_PASSWORD,
    );
    expect(settings).toEqual([undefined, 'yes']);
  });

  test('gives the members the login for external replicas from a Secret', () => {
    const [usual, given] = [{}, { externalReplicas: { existingSecret: 'outside', user: 'repoint' } }].map(
      (values) => podsIn(ofKind(render(values), 'StatefulSet'))[0],
    );
    expect(JSON.stringify(usual)).not.toContain('EXTERNAL_REPLICA');
    expect(variablesOf(given).VEDETTE_EXTERNAL_REPLICA_USER).toBe('repoint');
    expect(given.spec.containers[0].env).toContainEqual({
      name: 'VEDETTE_EXTERNAL_REPLICA_PASSWORD',
      valueFrom: { secretKeyRef: { name: 'outside', key: 'password' } },
    });
  });

  test('takes the values of a release that lacks the newer ones', () => {
    const [older, newer] = [
      { externalReplicas: null, nameOverride: null, sharedNodes: null, stopWaitSeconds: null },
      {},
    ].map((values) => render(values));
    expect(ofKind(older, 'StatefulSet')).toEqual(ofKind(newer, 'StatefulSet'));
  });

  test('keeps two copies in a parent chart apart, or refuses them', () => {
    const parent = mkdtempSync(join(tmpdir(), 'vedette-parent-'));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    cpSync(CHART, join(parent, 'charts', 'vedette'), { recursive: true });
    const dependencies = ['cache', 'queue'].map((alias) => ({ name: 'vedette', version: '*', alias }));
    const chart = { apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies };
    writeFileSync(join(parent, 'Chart.yaml'), JSON.stringify(chart));
    expect(helm({}, 'template', 'shop', parent).stderr).toContain('nameOverride');
    for (const release of ['shop', 'vedette', 'long'.repeat(13)]) {
      const { stdout, stderr } = helm({ queue: { nameOverride: 'queue' } }, 'template', release, parent);
      const manifests = loadAll(stdout).filter(Boolean) as Manifest[];
      const names = manifests.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
      expect(new Set(names).size, stderr).toBe(2 * render({}).length);
      const [cache, queue] = ofKind(manifests, 'StatefulSet');
      expect(cache.spec.selector).not.toEqual(queue.spec.selector);
    }
  });

  test('gives each release its own alerts and dashboard', () => {
    const dashboards = ['shop', 'blog'].map((release) => {
      const manifests = render({ metrics: { enabled: true } }, release);
      const { groups } = ofKind(manifests, 'PrometheusRule')[0].spec as { groups: { rules: Labels[] }[] };
      const [text] = Object.values(ofKind(manifests, 'ConfigMap')[1].data!);
      const { uid, panels } = JSON.parse(text) as { uid: string; panels: { targets: Labels[] }[] };
      for (const { expr } of [...groups[0].rules, ...panels.flatMap(({ targets }) => targets)]) {
        const selectors = expr.match(/\b((vedette|redis)_\w+|up)\b({.*?})?/g)!;
        for (const selector of selectors)
          expect(selector).toMatch(new RegExp(`{namespace=~?"data",job=~?"${release}-vedette"[,}]`));
      }
      return uid;
    });
    expect(dashboards[0]).not.toBe(dashboards[1]);
  });

  describe('as Argo CD renders it', () => {
    const ARGO = ['--api-versions', 'argoproj.io/v1alpha1/Application'];

    test.each(FORMS.slice(2))('%s is the same each time, and has one object for a name', (_title, values) => {
      const manifests = render(values, 'shop', ...ARGO);
      expect(render(values, 'shop', ...ARGO)).toEqual(manifests);
      expect(new Set(manifests.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).size).toBe(
        manifests.length,
      );
    });

    test.each([
      ['its own', ARGO],
      ['another', ['--api-versions', 'v1,v1/Secret,apps/v1,apps/v1/StatefulSet']],
    ])('asks for a Secret with the password in %s cluster', (_title, flags) => {
      expect(helm({}, 'template', 'shop', CHART, ...flags).stderr).toContain('password.existingSecret');
      expect(ofKind(render({ password: EVERYTHING.password }, 'shop', ...flags), 'Secret')).toEqual([]);
    });

    test('asks for a Secret with the token for the metrics, which Helm generates', () => {
      const values = { password: EVERYTHING.password, metrics: { enabled: true } };
      expect(helm(values, 'template', 'shop', CHART, ...ARGO).stderr).toContain('metrics.existingSecret');
      expect(ofKind(render(values), 'Secret').find(({ data }) => data?.token !== undefined)).toMatchObject({
        metadata: { name: 'shop-vedette-metrics-token' },
      });
    });

    test('is not taken for a person who names an API', () => {
      const flags = ['--api-versions', 'monitoring.coreos.com/v1/ServiceMonitor'];
      expect(ofKind(render({}, 'shop', ...flags), 'Secret')).toHaveLength(1);
    });

    test('empties shards before a sync, with a job that needs nothing of the first sync', () => {
      const manifests = render({ ...EVERYTHING, ...CLUSTER }, 'shop', ...ARGO);
      const jobs = ofKind(manifests, 'Job');
      expect(jobs.map(({ metadata }) => metadata.annotations!['argocd.argoproj.io/hook'])).toEqual([
        'PostSync',
        'PreSync',
      ]);
      const optional = { optional: true };
      expect(jobs[1].spec.template!.spec).toMatchObject({
        volumes: [
          { configMap: { name: 'shop-vedette-members', ...optional } },
          { projected: { sources: [{ secret: optional }, { secret: optional }, { secret: optional }] } },
        ],
      });
      expect(manifests.find(({ data }) => data?.members !== undefined)).toMatchObject({
        metadata: { name: 'shop-vedette-members' },
        data: { members: variablesOf(podsIn(ofKind(manifests, 'Deployment'))[0]).VEDETTE_MEMBERS },
      });
    });
  });

  test('passes the values on', () => {
    const manifests = render(EVERYTHING);
    const { nodeSelector, tolerations, priorityClassName, labels, podAnnotations: annotations } = EVERYTHING;
    for (const pod of podsIn(manifests)) {
      expect(pod).toMatchObject({
        metadata: { labels, annotations },
        spec: {
          nodeSelector,
          tolerations,
          priorityClassName,
          imagePullSecrets: [{ name: 'pull' }],
          containers: [{ image: 'host:5000/vedette:1' }],
        },
      });
    }
    expect(variablesOf(podsIn(ofKind(manifests, 'StatefulSet'))[0])).toMatchObject({
      VEDETTE_DOWN_AFTER: '1000000',
      VEDETTE_BIND: '::',
      VEDETTE_CACERT: '/secrets/ca.crt',
      VEDETTE_BACKUP: 's3://bucket/shop',
    });
    expect(
      podsIn(manifests).filter((pod) => JSON.stringify(pod).includes('"secretRef":{"name":"storage"}')),
    ).toEqual(podsIn(ofKind(manifests, 'StatefulSet')));
    expect(ofKind(manifests, 'Secret').map(({ metadata, data }) => [metadata.name, data])).toEqual([
      ['shop-vedette-metrics', { username: btoa('default') }],
    ]);
    expect(ofKind(manifests, 'NetworkPolicy')).toHaveLength(1);
    expect(ofKind(manifests, 'ConfigMap').map(({ data }) => data)).toEqual([
      { 'redis.conf': EVERYTHING.config },
      { 'shop-vedette.data.json': expect.any(String) as unknown },
    ]);
    expect(ofKind(manifests, 'ServiceMonitor')[0]).toMatchObject({
      metadata: { labels: { release: 'prometheus' } },
      spec: {
        endpoints: [
          {
            scheme: 'https',
            basicAuth: {
              username: { name: 'shop-vedette-metrics', key: 'username' },
              password: { name: 'scraper', key: 'token' },
            },
          },
        ],
      },
    });
  });

  test("with proxyUser only the members' pods get the group's password", () => {
    const proxyUser = { name: 'sidecar', existingSecret: 'proxy-login' };
    const rendered = render({
      password: { existingSecret: 'login' },
      nodeProxies: { enabled: true },
      proxyUser,
    });
    const [members, proxies] = ['StatefulSet', 'DaemonSet'].map((kind) =>
      JSON.stringify(rendered.find((each) => each.kind === kind)),
    );
    expect(members).toContain('"name":"login"');
    expect(members).not.toContain('VEDETTE_USER');
    expect(proxies).not.toContain('"name":"login"');
    expect(proxies).toContain('"name":"proxy-login"');
    expect(proxies).toContain('{"name":"VEDETTE_USER","value":"sidecar"}');
  });

  test('gives the members the public keys of their backups', () => {
    const encryptTo = ['q', 'p'].map((letter) => `age1${letter.repeat(58)}`);
    expect(JSON.stringify(render({ backup: { place: 's3://bucket/shop', encryptTo } }))).toContain(
      JSON.stringify({ name: 'VEDETTE_BACKUP_ENCRYPT_TO', value: encryptTo.join() }),
    );
  });

  test('gives the members a service account for the role of their backups', () => {
    const annotations = { 'eks.amazonaws.com/role-arn': 'role' };
    const backup = { place: 's3://bucket/shop' };
    const made = render({ backup, serviceAccount: { annotations } });
    expect(ofKind(made, 'ServiceAccount')).toMatchObject([
      { metadata: { name: 'shop-vedette', annotations } },
    ]);
    expect(podsIn(ofKind(made, 'StatefulSet'))).toMatchObject([
      { spec: { serviceAccountName: 'shop-vedette' } },
    ]);
    expect(JSON.stringify(made)).not.toContain('secretRef');
    const given = render({ backup, serviceAccount: { existingName: 'own' } });
    expect(ofKind(given, 'ServiceAccount')).toEqual([]);
    expect(podsIn(ofKind(given, 'StatefulSet'))).toMatchObject([{ spec: { serviceAccountName: 'own' } }]);
    expect(JSON.stringify(render({ serviceAccount: null }))).not.toContain('serviceAccountName');
  });

  test('reads the age of the backup from the members, because older proxies lack it', () => {
    const manifests = render(EVERYTHING);
    const [, { spec }] = ofKind(manifests, 'ServiceMonitor');
    expect(spec).toMatchObject({
      endpoints: [{ port: 'http', metricRelabelings: [{ action: 'keep', regex: 'vedette_backup_.*' }] }],
    });
    expect(ofKind(manifests, 'Service')[1]).toMatchObject({
      metadata: { name: 'shop-vedette-members', labels: spec.selector!.matchLabels },
      spec: { ports: expect.arrayContaining([{ name: 'http', port: 8379 }]) as unknown },
    });
  });

  test('restarts the members, but not the proxies, for other directives', () => {
    const [before, after] = [render({}), render({ config: 'appendfsync everysec' })];
    expect(ofKind(after, 'StatefulSet')).not.toEqual(ofKind(before, 'StatefulSet'));
    expect(ofKind(after, 'Deployment')).toEqual(ofKind(before, 'Deployment'));
  });

  test('reshards a sharded group by a job, and restarts no pod for it', () => {
    const [two, four] = [2, 4].map((shards) =>
      render({ ...EVERYTHING, ...SHARDED, shards }, 'shop', '--is-upgrade'),
    );
    for (const kind of ['StatefulSet', 'Deployment']) expect(ofKind(four, kind)).toEqual(ofKind(two, kind));
    expect(ofKind(four, 'StatefulSet').map(({ spec }) => spec.replicas)).toEqual([3]);
    expect(four.flatMap(({ data }) => data?.shards ?? [])).toEqual(['4']);
    expect(podsIn(ofKind(four, 'Job')).map(({ spec }) => spec.containers[0])).toMatchObject([
      {
        command: ['vedette', 'group', 'reshard'],
        args: expect.arrayContaining(['--only=after', '--shards=4']),
      },
      { command: ['vedette', 'group', 'rebalance'], args: expect.arrayContaining(['--only=before']) },
    ]);
    expect(JSON.stringify(ofKind(two, 'NetworkPolicy')).match(/16\d{3}/g)).toEqual(['16379', '16399']);
  });

  test('restarts no pod for another number of shards', () => {
    const [three, four] = [3, 4].map((shards) => render({ ...EVERYTHING, ...CLUSTER, shards }));
    expect(ofKind(four, 'StatefulSet').slice(0, 3)).toEqual(ofKind(three, 'StatefulSet'));
    expect(ofKind(four, 'Deployment')).toEqual(ofKind(three, 'Deployment'));
    const [member] = podsIn(ofKind(four, 'StatefulSet'));
    expect(variablesOf(member).VEDETTE_MEMBERS_FILE).toBe('/list/members');
    // A mount with subPath would never change.
    expect(member.spec.containers[0].volumeMounts).toContainEqual({
      name: 'list',
      mountPath: '/list',
      readOnly: true,
    });
    expect(member.spec.volumes).toContainEqual({ name: 'list', configMap: { name: 'shop-vedette-members' } });
  });

  test('gives commands in the pods their target, TLS, loopback and a folder for temporary files', () => {
    const manifests = render({ ...CLUSTER, tls: EVERYTHING.tls });
    const [member, proxy] = ['StatefulSet', 'Deployment'].map((kind) =>
      variablesOf(podsIn(ofKind(manifests, kind))[0]),
    );
    const common = { VEDETTE_CLUSTER: 'yes', VEDETTE_CLIENT_CACERT: '/secrets/ca.crt' };
    expect(member).toMatchObject({ ...common, TMPDIR: '/data', VEDETTE_BIND: '$(MEMBER_IP),127.0.0.1' });
    expect(Object.keys(member).join()).toMatch(/MEMBER_IP.*VEDETTE_BIND/);
    expect(proxy).toMatchObject({
      ...common,
      TMPDIR: '/dev/shm',
      VEDETTE_DIR: '/dev/shm',
      VEDETTE_MEMBERS: listIn(manifests),
    });
    // `kubectl drain` refuses such pods.
    expect(JSON.stringify(manifests)).not.toContain('emptyDir');
  });

  test('does not give other directives to the members that still run', () => {
    const names = [{}, { config: 'a mistake' }].map((values) => {
      const manifests = render(values);
      const { name } = ofKind(manifests, 'ConfigMap')[0].metadata;
      expect(JSON.stringify(ofKind(manifests, 'StatefulSet'))).toContain(`"configMap":{"name":"${name}"}`);
      return name;
    });
    expect(names[0]).not.toBe(names[1]);
  });

  test('keeps the generated password out of the revisions, which a rollback restores', () => {
    expect(ofKind(render({}), 'Secret')).toHaveLength(1);
    expect(ofKind(render({}, 'shop', '--no-hooks'), 'Secret')).toEqual([]);
  });

  test('reads the password only as a file, which may have several lines', () => {
    for (const values of [{}, CLUSTER])
      for (const { spec } of podsIn(render(values)))
        for (const container of [...spec.containers, ...(spec.initContainers ?? [])])
          expect(JSON.stringify(container)).toContain('/secrets/password');
  });

  test('begins the names of Services with a letter', () => {
    expect(ofKind(render({}, '1shop'), 'Service').map(({ metadata }) => metadata.name)).toEqual([
      'v1shop-vedette',
      'v1shop-vedette-members',
    ]);
  });

  test('moves slots before and after an upgrade or a rollback of a cluster', () => {
    const manifests = render({ ...CLUSTER, shards: 4 }, 'shop', '--is-upgrade');
    const members = podsIn(ofKind(manifests, 'StatefulSet')).map(variablesOf);
    expect(members.map(({ VEDETTE_SHARD }) => VEDETTE_SHARD)).toEqual(['0', '1', '2', '3']);
    expect(listIn(manifests).split(',')).toHaveLength(12);
    const jobs = ofKind(manifests, 'Job').map(({ metadata, spec }) => [
      metadata.annotations!['helm.sh/hook'],
      spec.template!.spec.containers[0].args,
    ]);
    const argsFor = (moment: string): unknown =>
      expect.arrayContaining([`--members=${listIn(manifests)}`, `--only=${moment}`]);
    expect(Object.fromEntries(jobs)).toEqual({
      'pre-upgrade,pre-rollback': argsFor('before'),
      'post-upgrade,post-rollback': argsFor('after'),
    });
  });

  test('keeps the names of long releases short and different', () => {
    const [one, two] = ['a', 'b'].map((end) =>
      ofKind(render({ ...CLUSTER, shards: 11 }, `${'x'.repeat(52)}${end}`), 'StatefulSet').map(
        ({ metadata }) => metadata.name,
      ),
    );
    expect(new Set([...one, ...two]).size).toBe(22);
    expect(Math.max(...one.map((name) => name.length))).toBeLessThanOrEqual(52);
  });

  test.each([
    [{ replicas: 3 }, 'replicas'],
    [{ mode: 'sentinel' }, '/mode'],
    [{ members: 2 }, '/members'],
    [{ mode: 'cluster', shards: 2 }, '/shards'],
    [{ sharedNodes: true }, '/sharedNodes'],
    [{ proxies: 0 }, '/proxies'],
    [{ externalService: { type: 'ExternalName' } }, '/externalService/type'],
    [{ externalService: { type: 'LoadBalancer' }, clientsWithoutPassword: true }, 'open the data to anybody'],
    [{ image: { repository: 'host:5000/vedette:1' } }, '/image/repository'],
    [{ storage: { size: '8GB' } }, '/storage/size'],
    [{ backup: { place: '/backups', existingSecret: 'storage' } }, '/backup/place'],
    [{ serviceAccount: { name: 'own' } }, '/serviceAccount'],
    [{ tls: { enabled: true } }, '/tls'],
    [{ resources: { limits: { memory: '128Mi' } } }, '/resources/limits/memory'],
    [{ resources: { limits: { memory: null } } }, '/resources/limits'],
    [{ env: { VEDETTE_DIR: '/tmp' } }, 'VEDETTE_DIR'],
    [{ labels: { 'app.kubernetes.io/name': 'redis' } }, 'app.kubernetes.io/name'],
    [{ networkPolicy: { clients: [] } }, '/networkPolicy/clients'],
  ])('refuses %j', (values, place) => {
    const { status, stderr } = helm(values, 'template', 'shop', CHART);
    expect(status).toBe(1);
    expect(stderr).toContain(place);
  });
});

test('the test on a cluster does not start without the name of a context', () => {
  const options = { encoding: 'utf8', env: { PATH: '' } } as const;
  const { status, stderr } = spawnSync(
    process.execPath,
    [join(ROOT, 'test/kubernetes/run.mjs'), '--image', 'vedette:1'],
    options,
  );
  expect([status, stderr]).toEqual([
    2,
    'Name the cluster with --context. The current context is never used.\n',
  ]);
});

test('ephemeral storage gives the members no claim, and the consent to start empty', () => {
  const [members] = ofKind(render({ storage: { ephemeral: true } }), 'StatefulSet');
  expect(members.spec).not.toHaveProperty('volumeClaimTemplates');
  expect(members.spec.template?.spec.volumes).toContainEqual({
    name: 'data',
    emptyDir: { sizeLimit: '8Gi' },
  });
  expect(variablesOf(members.spec.template!).VEDETTE_EPHEMERAL).toBe('yes');
  expect(variablesOf(ofKind(render({}), 'StatefulSet')[0].spec.template!)).not.toHaveProperty(
    'VEDETTE_EPHEMERAL',
  );
});
