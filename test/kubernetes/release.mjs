/** A release of the chart, and the clients that write to it. */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { isReady, LIMIT_SECONDS, until } from './namespace.mjs';
import { certificateFor, CHART } from './preparations.mjs';

const DOMAIN = 'svc.cluster.local';
/** Enough for each shard to have some. */
const CLUSTER_COUNTERS = 64;

function imageFlags(image) {
  const [, repository, tag] = /^(.+):([^:/]+)$/.exec(image);
  return ['--set-string', `image.repository=${repository},image.tag=${tag}`];
}

export class Release {
  chart = CHART;

  /**
   * @param form `group`, `sharded` or `cluster`, perhaps with `-tls`
   * @param values as for `helm --set`
   */
  constructor(namespace, form, image, values) {
    const [mode, tls] = form.split('-');
    Object.assign(this, { namespace, form, mode, image, name: `vedette-${form}`, hasTls: tls !== undefined });
    this.host = `${this.name}.${namespace.name}.${DOMAIN}`;
    this.proxyHost = mode !== 'cluster' ? this.host : `${this.name}-proxy.${namespace.name}.${DOMAIN}`;
    this.localHost = `${this.name}-local.${namespace.name}.${DOMAIN}`;
    this.membersDomain = `${this.name}-members.${namespace.name}.${DOMAIN}`;
    this.tlsFlags = this.hasTls ? ['--tls', '--cacert', '/secrets/ca.crt'] : [];
    this.values = [
      `mode=${mode}`,
      ...(this.hasTls ? [`tls.existingSecret=${this.name}-tls`] : []),
      ...values,
    ].flatMap((value) => ['--set', value]);
    this.selector = `app.kubernetes.io/instance=${this.name}`;
    this.counters = new Array(mode === 'group' ? 1 : CLUSTER_COUNTERS).fill(0);
  }

  async createCertificate(folder) {
    const hosts = new Set([this.host, this.proxyHost, this.localHost, `*.${this.membersDomain}`]);
    const stringData = await certificateFor([...hosts], folder);
    const metadata = { name: `${this.name}-tls` };
    await this.namespace.create({ apiVersion: 'v1', kind: 'Secret', metadata, stringData });
  }

  /** The release keeps this chart until {@link upgradeToCurrent}. */
  installFormer(chart, image) {
    this.chart = chart;
    return this.install(...imageFlags(image));
  }

  upgradeToCurrent() {
    this.chart = CHART;
    return this.upgrade(...imageFlags(this.image));
  }

  async install(...flags) {
    await this.namespace.helm(
      'install',
      this.name,
      this.chart,
      ...this.values,
      ...imageFlags(this.image),
      ...flags,
    );
    await this.untilWhole();
  }

  upgrade(...flags) {
    return this.namespace.helm('upgrade', this.name, this.chart, '--reuse-values', ...flags);
  }

  async uninstall() {
    await this.namespace.helm('uninstall', this.name);
    await until(
      'the pods to end',
      async () => (await this.namespace.list('pods', this.selector)).length === 0,
    );
  }

  pods(component) {
    return this.namespace.list('pods', `${this.selector},app.kubernetes.io/component=${component}`);
  }

  /** Whether all pods have the newest revision and are ready. */
  async isWhole() {
    const objects = await this.namespace.list('statefulsets,deployments,pods', this.selector);
    const owners = objects.filter(({ kind }) => kind !== 'Pod');
    const pods = objects.filter(
      ({ kind, metadata }) =>
        kind === 'Pod' && ['member', 'proxy'].includes(metadata.labels['app.kubernetes.io/component']),
    );
    const isUpdated = ({ metadata, spec, status }) =>
      status.observedGeneration === metadata.generation && status.updatedReplicas === spec.replicas;
    return (
      owners.every(isUpdated) &&
      pods.length === owners.reduce((sum, { spec }) => sum + spec.replicas, 0) &&
      pods.every(isReady)
    );
  }

  untilWhole() {
    return until(`the pods of ${this.name}`, () => this.isWhole());
  }

  async password() {
    const text = await this.namespace.kubectl(
      'get',
      'secret',
      this.name,
      '--output',
      'jsonpath={.data.password}',
    );
    return Buffer.from(text, 'base64').toString();
  }

  exec(pod, ...command) {
    return this.namespace.kubectl('exec', pod.metadata.name, '--', ...command);
  }

  /** Sends a command to the server of a member. */
  ask(pod, ...command) {
    const script = 'REDISCLI_AUTH=$(cat /secrets/password) exec vedette-cli -e -t 30 "$@"';
    return this.exec(
      pod,
      'sh',
      '-c',
      script,
      'sh',
      ...this.tlsFlags,
      '-h',
      this.hostOf(pod),
      '-p',
      this.mode === 'cluster' ? '6379' : '16379',
      ...command,
    );
  }

  /** Runs a command of `vedette` whose last argument is this member. */
  order(pod, ...words) {
    return this.exec(
      pod,
      'vedette',
      ...words,
      this.hostOf(pod),
      '--password-file',
      '/secrets/password',
      ...this.tlsFlags,
    );
  }

  hostOf(pod) {
    return `${pod.metadata.name}.${this.membersDomain}`;
  }

  /** The master of the group or of the first shard, with its process id and its replicas. */
  copies() {
    return until('a master', async () => {
      const pods = (await this.pods('member')).filter(
        ({ metadata }) => (metadata.labels['vedette/shard'] ?? '0') === '0',
      );
      // With more than three members, only some run a server of the first shard.
      const outcomes = await Promise.allSettled(pods.map((pod) => this.ask(pod, 'INFO')));
      for (const [index, master] of pods.entries()) {
        const info = outcomes[index].value ?? '';
        if (!info.includes('role:master')) continue;
        return {
          master,
          pid: /process_id:(\d+)/.exec(info)[1],
          replicas: pods.filter((pod) => pod !== master),
        };
      }
      return null;
    });
  }

  /** Two pods on different nodes, so that one is always away from the master. */
  async createClientPods() {
    const entryPoints = [fileURLToPath(new URL('client.mjs', import.meta.url))];
    const [{ text }] = buildSync({
      entryPoints,
      bundle: true,
      platform: 'node',
      write: false,
    }).outputFiles;
    const metadata = { name: `${this.name}-client` };
    const labels = { client: this.name };
    const container = {
      name: 'client',
      image: this.image,
      imagePullPolicy: 'IfNotPresent',
      command: ['sleep', '86400'],
      env: [
        { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: this.name, key: 'password' } } },
        ...(this.hasTls
          ? [{ name: 'CA', valueFrom: { secretKeyRef: { name: `${this.name}-tls`, key: 'ca.crt' } } }]
          : []),
      ],
      volumeMounts: [{ name: 'client', mountPath: '/client' }],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      // The share of the CPU follows the request, and a starved client would measure itself.
      resources: { requests: { cpu: '100m' } },
    };
    const spec = {
      containers: [container],
      volumes: [{ name: 'client', configMap: metadata }],
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: 'RuntimeDefault' } },
      terminationGracePeriodSeconds: 0,
      affinity: {
        podAntiAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: [
            { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } },
          ],
        },
      },
    };
    await this.namespace.create({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata,
      data: { 'client.cjs': text },
    });
    await this.namespace.create({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    });
  }

  /** Runs `action` under the writes of a client on another node than this one. Resolves to the client's result. */
  async whileWriting(avoidedNode, action, proxyHost = this.proxyHost) {
    const pod = await until('a client', async () =>
      (await this.namespace.list('pods', `client=${this.name}`)).find(
        (each) => isReady(each) && each.spec.nodeName !== avoidedNode,
      ),
    );
    // The first chart has no proxies for a cluster.
    const isProxy = (await this.pods('proxy')).length > 0;
    const task = JSON.stringify({
      host: isProxy ? proxyHost : this.host,
      isProxy,
      counters: this.counters,
    });
    const child = this.namespace.startKubectl(
      'exec',
      '--stdin',
      pod.metadata.name,
      '--',
      'node',
      '/client/client.cjs',
      task,
    );
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const nextLine = async () => {
      const limit = setTimeout(() => child.kill(), 1000 * LIMIT_SECONDS);
      const { value, done } = await lines.next();
      clearTimeout(limit);
      if (done) throw new Error('The client has failed, or gets no replies.');
      return value;
    };
    try {
      await nextLine();
      await action();
      child.stdin.end();
      const result = JSON.parse(await nextLine());
      this.counters = result.counters;
      return { ...result, isProxy };
    } finally {
      child.kill();
    }
  }
}
