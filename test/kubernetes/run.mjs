/**
 * Installs the chart in a namespace of its own, and writes through its proxies while pods, nodes and volumes fail. It needs
 * kubectl, Helm, git, OpenSSL 3, and a cluster of three nodes that has the image. It cordons one node at a time, and evicts only its own pods.
 *
 *   npm run test:kubernetes -- --context NAME --image REPOSITORY:TAG [--kubeconfig FILE] [--modes group,sharded,cluster,group-tls,...]
 *     [--from COMMIT] [--from-image REPOSITORY:TAG]
 *     [--events kill,delete,...] [--set VALUE=TEXT,...] [--cut COMMAND --mend COMMAND] [--logs FOLDER]
 *
 * With the event `released`, each mode begins with the chart of `--from` and the image of `--from-image`, and keeps them until that event.
 * The commands of `--cut` and `--mend` get a node's name in $NODE. On kind: --cut 'docker pause $NODE' --mend 'docker unpause $NODE'.
 * The client is a plain one without retries. The run fails at a lost write, an error, a command that ran twice, and a needless
 * disconnection. A cluster of the first chart has no proxy: it gets a cluster client, and fails only at a lost write.
 * The logs of an event that fails are kept in a temporary folder. With `--logs`, those of every event are kept in that folder.
 * Pauses are only reported, because they depend on the machine. The `cluster` modes run up to twelve members, whose rollouts can exceed
 * the proxy's `--max-wait` on two slow cores.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { printTable, readOptions } from '../bench/support/harness.mjs';
import { EVENTS } from './events.mjs';
import { Logs } from './logs.mjs';
import { Namespace } from './namespace.mjs';
import { chartOf } from './preparations.mjs';
import { Release } from './release.mjs';

const MODES = ['group', 'sharded', 'cluster', 'group-tls', 'sharded-tls', 'cluster-tls'];
const options = readOptions({
  context: '',
  kubeconfig: '',
  image: '',
  from: '7fe86222',
  'from-image': '',
  modes: MODES,
  events: Object.keys(EVENTS),
  set: '',
  cut: '',
  mend: '',
  logs: '',
});

function mistakeIn({ context, image, modes, events, cut, mend }) {
  if (context === '') return 'Name the cluster with --context. The current context is never used.';
  if (!/^.+:[^:/]+$/.test(image)) return 'Name the image with --image REPOSITORY:TAG.';
  if (!/^(.+:[^:/]+)?$/.test(options['from-image'])) return '--from-image needs REPOSITORY:TAG.';
  if (modes.some((mode) => !MODES.includes(mode))) return `The modes are ${MODES.join()}.`;
  if (events.some((name) => !Object.hasOwn(EVENTS, name)))
    return `The events are ${Object.keys(EVENTS).join()}.`;
  return (cut === '') === (mend === '') ? null : '--cut and --mend need each other.';
}

function hasFailed(event, mode, { isProxy, lost, twice, errors, disconnections, fault }) {
  if (fault !== undefined) return true;
  if (!isProxy) return lost > 0;
  return (
    lost + twice + errors.length > 0 ||
    (disconnections > 0 && event.replacesProxies !== true && ![event.replacesProxies].flat().includes(mode))
  );
}

async function saveLogs(release, label, logs) {
  const parent = options.logs || join(tmpdir(), `${release.namespace.name}-logs`);
  const folder = join(parent, `${release.form}-${label}`);
  await logs.save(folder);
  console.log(`Logs: ${folder}`);
}

/** The time of day finds the pause in the logs. */
function describePause({ ms, endMs, connectingMs }) {
  const connecting = connectingMs > 0 ? ` (${connectingMs} to connect)` : '';
  return `${ms}${connecting} until ${new Date(endMs).toISOString().slice(11, 21)}`;
}

async function rowOf(release, event) {
  const skipReason = event.skipReason?.(options) ?? null;
  if (skipReason !== null) return { event: event.title, verdict: `skipped: ${skipReason}` };
  const result = await event.run(release, await release.copies(), options);
  const isFailed = hasFailed(event, release.mode, result);
  if (isFailed) process.exitCode = 1;
  return {
    event: event.title,
    verdict: isFailed ? 'FAILED' : 'ok',
    'longest pauses, ms': result.pauses.map(describePause).join(', '),
    target: event.target,
    writes: result.writes,
    errors: result.errors.length,
    lost: result.lost,
    twice: result.twice,
    disconnections: result.disconnections,
    load: loadavg()[0],
    remark: result.fault ?? result.remark ?? result.errors[0],
  };
}

async function testMode(namespace, mode, folder) {
  const values = [`labels.test-run=${namespace.name}`, ...(options.set === '' ? [] : [options.set])];
  const release = new Release(namespace, mode, options.image, values);
  const events = options.events.filter((name) => EVENTS[name].modes?.includes(release.mode) ?? true);
  const rows = [];
  let logs = new Logs(release);
  try {
    if (release.hasTls) await release.createCertificate(folder);
    if (events.includes('released'))
      await release.installFormer(
        await chartOf(options.from, folder),
        options['from-image'] || options.image,
      );
    else await release.install();
    await namespace.helm('test', release.name);
    await release.createClientPods();
    for (const name of events) {
      if (isInterrupted) throw new Error('Interrupted.');
      logs = new Logs(release);
      logs.follow();
      rows.push(await rowOf(release, EVENTS[name]));
      console.log(`${mode}: ${Object.values(rows.at(-1)).join(' | ')}`);
      logs.stop();
      if (options.logs !== '' || rows.at(-1).verdict === 'FAILED') await saveLogs(release, name, logs);
    }
    await release.uninstall();
  } catch (error) {
    logs.stop();
    await saveLogs(release, 'failure', logs);
    throw error;
  } finally {
    if (rows.length > 0) printTable(`\nmode: ${mode}`, rows);
  }
}

const mistake = mistakeIn(options);
if (mistake !== null) {
  console.error(mistake);
  process.exit(2);
}

// The process goes on, so that no node stays cordoned or cut off.
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => {
    isInterrupted = true;
    console.error('Cleaning up after this event. A second signal ends the run at once.');
  });

const namespace = new Namespace(options);
await namespace.open();
console.log(`Namespace: ${namespace.name}`);
const folder = mkdtempSync(join(tmpdir(), 'vedette-chart-'));
try {
  for (const mode of options.modes) await testMode(namespace, mode, folder);
} finally {
  rmSync(folder, { recursive: true });
  await namespace.close();
}
