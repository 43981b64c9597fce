/** A namespace of the test's own, on the cluster that the arguments name. */
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

export const LIMIT_SECONDS = 900;
const CHECK_MS = 2000;

/** Resolves to the output. The error of a failure has the program's messages. */
export function run(program, args, input = '', variables = {}) {
  return new Promise((resolve, reject) => {
    const child = execFile(
      program,
      args,
      { maxBuffer: 1e8, env: { ...process.env, ...variables } },
      (error, stdout) => (error === null ? resolve(stdout) : reject(new Error(`${error.message}${stdout}`))),
    );
    // The program's status tells why it has not read its input.
    child.stdin.on('error', () => undefined).end(input);
  });
}

/** Resolves to the first result that is not falsy. */
export async function until(subject, attempt) {
  const endMs = performance.now() + 1000 * LIMIT_SECONDS;
  for (;;) {
    const result = await attempt();
    if (result) return result;
    if (performance.now() > endMs) throw new Error(`Waited in vain for ${subject}.`);
    await sleep(CHECK_MS);
  }
}

export class Namespace {
  name = `vedette-test-${randomBytes(3).toString('hex')}`;

  constructor({ context, kubeconfig }) {
    const common = ['--namespace', this.name, ...(kubeconfig === '' ? [] : ['--kubeconfig', kubeconfig])];
    this.kubectlFlags = ['--context', context, ...common];
    this.helmFlags = ['--kube-context', context, ...common];
  }

  kubectl(...args) {
    return run('kubectl', [...this.kubectlFlags, ...args]);
  }

  startKubectl(...args) {
    return spawn('kubectl', [...this.kubectlFlags, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  helm(...args) {
    return run('helm', [...this.helmFlags, ...args, '--timeout', `${LIMIT_SECONDS}s`]);
  }

  create(object) {
    return run('kubectl', [...this.kubectlFlags, 'create', '--filename', '-'], JSON.stringify(object));
  }

  async list(kind, selector) {
    return JSON.parse(await this.kubectl('get', kind, '--selector', selector, '--output', 'json')).items;
  }

  /** The API server then refuses any pod below the level "restricted". */
  open() {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    return this.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: this.name, labels } });
  }

  close() {
    return this.kubectl('delete', 'namespace', this.name, `--timeout=${LIMIT_SECONDS}s`);
  }
}

export function isReady({ metadata, status }) {
  return (
    metadata.deletionTimestamp === undefined &&
    status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true
  );
}
