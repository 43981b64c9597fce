/**
 * The events of `npm run test:kubernetes`, in their order. Each one gets a whole release, leaves it whole, and resolves to the
 * result of its client. `replacesProxies` allows disconnections, in all modes or in the named ones.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { LIMIT_SECONDS, run, until } from './namespace.mjs';

/** Longer than a member's timeout and the election after it. */
const CUT_MS = 15_000;
/** The kubelet needs this time to notice that a member is not ready. */
const PROBE_MS = 6000;
/** A member that does not wait for its turn has stopped after this time. */
const STOP_MS = 20_000;

const nameOf = (pod) => pod.metadata.name;
const nodeOf = (pod) => pod.spec.nodeName;

/** Runs `action` under writes, until the release is whole again. The action may fill in a `remark` or a `fault`. */
async function disturb(release, copies, action, proxyHost) {
  const notes = {};
  const result = await release.whileWriting(
    nodeOf(copies.master),
    async () => {
      await action(notes);
      await release.untilWhole();
    },
    proxyHost,
  );
  return { ...result, ...notes };
}

function deletePods({ namespace }, pods, ...flags) {
  return namespace.kubectl('delete', 'pods', ...pods.map(nameOf), ...flags);
}

async function podNow(release, pod) {
  return (await release.pods('member')).find((each) => nameOf(each) === nameOf(pod));
}

/** Resolves to the pod that replaces this one, when the scheduler has placed or refused it. */
function successorOf(release, pod) {
  return until(`the scheduler's decision on ${nameOf(pod)}`, async () => {
    const next = await podNow(release, pod);
    const isNew = next !== undefined && next.metadata.uid !== pod.metadata.uid;
    const isRefused = next?.status.conditions?.some(({ reason }) => reason === 'Unschedulable');
    return isNew && (nodeOf(next) !== undefined || isRefused) && next;
  });
}

/** A claim goes when its pod has gone, and the StatefulSet then makes both anew. */
async function deleteVolumes(release, pods, ...flags) {
  await release.namespace.kubectl(
    'delete',
    'pvc',
    '--wait=false',
    ...pods.map((pod) => `data-${nameOf(pod)}`),
  );
  await deletePods(release, pods, ...flags);
}

async function whileCordoned({ namespace }, node, action) {
  await namespace.kubectl('cordon', node);
  try {
    return await action();
  } finally {
    await namespace.kubectl('uncordon', node);
  }
}

async function cutOff(node, { cut, mend }) {
  const shell = (command) => run('sh', ['-c', command], '', { NODE: node });
  try {
    await shell(cut);
    await sleep(CUT_MS);
  } finally {
    await shell(mend);
  }
  await sleep(PROBE_MS);
}

async function expectShards(release, count) {
  const pods = await release.pods('member');
  if (release.mode === 'cluster') assert.equal(pods.length, 3 * count);
  assert.match(
    await release.ask(pods[0], 'CLUSTER', 'INFO'),
    new RegExp(`cluster_state:ok[^]*cluster_size:${count}\\b`),
  );
}

/** By the name of each pod, a text that changes when it restarts. */
async function runsOf(release) {
  const pods = [...(await release.pods('member')), ...(await release.pods('proxy'))];
  return new Map(
    pods.map((pod) => [nameOf(pod), `${pod.metadata.uid} ${pod.status.containerStatuses[0].restartCount}`]),
  );
}

async function resize(release, copies, { shards, members }) {
  const isGroup = release.mode !== 'cluster' && members !== undefined;
  const before = await runsOf(release);
  const result = await disturb(release, copies, () =>
    release.upgrade('--set', isGroup ? `members=${members}` : `shards=${shards}`),
  );
  if (isGroup) {
    assert.equal((await release.pods('member')).length, members);
    return result;
  }
  await expectShards(release, shards);
  const after = await runsOf(release);
  const restarted = [...before.keys()].filter(
    (name) => !name.includes(`-shard${shards}-`) && before.get(name) !== after.get(name),
  );
  return restarted.length === 0 ? result : { ...result, fault: `restarted: ${restarted.join(', ')}` };
}

/** Each must end with 0 as it stands. A status of 1 may come from the test's cluster, such as its full disk. */
const COMMANDS = [
  'vedette status | grep -E "HEALTHY|AT RISK"',
  'vedette group changes',
  'vedette discover --timeout 5s',
  'vedette-cli -e -c SET vedette:command 1',
  'vedette backup --to $TMPDIR/trial && vedette backups $TMPDIR/trial --verify && rm -r $TMPDIR/trial',
];

export const EVENTS = {
  released: {
    title: 'helm upgrade from the released chart',
    replacesProxies: true,
    async run(release, copies) {
      const password = await release.password();
      const result = await disturb(release, copies, () => release.upgradeToCurrent());
      assert.equal(await release.password(), password);
      return result;
    },
  },
  commands: {
    title: "the manual's commands run in the pods",
    target: 'no pause',
    run: (release, copies) =>
      disturb(release, copies, async () => {
        for (const pod of [copies.replicas[0], (await release.pods('proxy'))[0]])
          for (const command of COMMANDS) await release.exec(pod, 'sh', '-c', command);
      }),
  },
  kill: {
    title: "the master's process is killed",
    target: '0.5 s',
    run: (release, copies) =>
      disturb(release, copies, async () => {
        await release.exec(copies.master, 'sh', '-c', `kill -9 ${copies.pid}`);
        await sleep(PROBE_MS);
      }),
  },
  delete: {
    title: 'its pod is deleted',
    target: '0.3 s',
    run: (release, copies) => disturb(release, copies, () => deletePods(release, [copies.master])),
  },
  drain: {
    title: 'its node is drained',
    target: '0.3 s',
    replacesProxies: true,
    run(release, copies) {
      const node = nodeOf(copies.master);
      // Pods of others stay on the node.
      const selector = `${release.selector},test-run=${release.namespace.name}`;
      const drain = () =>
        release.namespace.kubectl('drain', node, '--pod-selector', selector, `--timeout=${LIMIT_SECONDS}s`);
      return disturb(release, copies, () => whileCordoned(release, node, drain));
    },
  },
  apart: {
    title: 'a member that could move is evicted',
    target: 'no shared node',
    run: (release, { master, replicas: [evicted, third] }) =>
      disturb(release, { master }, async (notes) => {
        // Without its claim the pod may go to any node, as it may with a volume on the network.
        const next = await whileCordoned(release, nodeOf(evicted), async () => {
          await deleteVolumes(release, [evicted]);
          return await successorOf(release, evicted);
        });
        if (![master, third].map(nodeOf).includes(nodeOf(next))) return;
        notes.fault = `two members are on ${nodeOf(next)}`;
        await release.untilWhole();
        await deleteVolumes(release, [next]);
      }),
  },
  down: {
    title: 'helm upgrade while a member is down',
    target: '0.3 s each',
    replacesProxies: true,
    run: (release, copies) =>
      disturb(release, copies, async (notes) => {
        const pods = [copies.master, ...copies.replicas].sort((a, b) => nameOf(a).localeCompare(nameOf(b)));
        const [first, last] = [pods[0], pods.at(-1)];
        const upgrading = await whileCordoned(release, nodeOf(first), async () => {
          await deletePods(release, [first]);
          if (nodeOf(await successorOf(release, first)) !== undefined) {
            notes.remark = 'not tried, because the member started on another node';
            return [];
          }
          // In a cluster Helm waits for the whole rollout.
          const upgrade = release.upgrade('--set-string', `podAnnotations.restarted=${Date.now()}`);
          const hasStopped = (pod) => pod?.metadata.uid !== last.metadata.uid;
          const asked = until(`the rollout to reach ${nameOf(last)}`, async () => {
            const pod = await podNow(release, last);
            return hasStopped(pod) || pod.metadata.deletionTimestamp !== undefined;
          });
          await Promise.race([asked, upgrade.then(() => asked)]);
          await sleep(STOP_MS);
          if (hasStopped(await podNow(release, last)))
            notes.fault = `${nameOf(last)} stopped while ${nameOf(first)} was down`;
          return [upgrade];
        });
        await Promise.all(upgrading);
      }),
  },
  upgrade: {
    title: 'helm upgrade restarts every pod',
    target: '0.3 s each',
    replacesProxies: true,
    async run(release, copies) {
      const password = await release.password();
      const result = await disturb(release, copies, () =>
        release.upgrade('--set-string', `podAnnotations.restarted=${Date.now()}`),
      );
      assert.equal(await release.password(), password);
      return result;
    },
  },
  cut: {
    title: 'its node is cut off',
    target: '0.7 s',
    skipReason: ({ cut }) => (cut === '' ? 'needs --cut and --mend' : null),
    async run(release, copies, options) {
      const node = nodeOf(copies.master);
      // A client whose proxy is cut off waits for its own timeout, whatever the group does.
      const proxies = (await release.pods('proxy')).filter((pod) => nodeOf(pod) === node);
      if (proxies.length > 0)
        await whileCordoned(release, node, () =>
          deletePods(release, proxies).then(() => release.untilWhole()),
        );
      return disturb(release, copies, () => cutOff(node, options));
    },
  },
  local: {
    title: "its node is cut off, and the client uses its own node's proxy",
    target: '0.7 s',
    async run(release, copies, options) {
      await release.upgrade('--set', 'nodeProxies.enabled=true');
      await release.namespace.kubectl(
        'rollout',
        'status',
        `daemonset/${release.name}-local`,
        `--timeout=${LIMIT_SECONDS}s`,
      );
      // The nodes learn of the Service's new endpoints a moment later, and the client would count its first attempts as errors.
      await sleep(PROBE_MS);
      const fail = (notes) => {
        if (options.cut !== '') return cutOff(nodeOf(copies.master), options);
        notes.remark = 'the pod was deleted instead, for lack of --cut and --mend';
        return deletePods(release, [copies.master]);
      };
      const result = await disturb(release, copies, fail, release.localHost);
      await release.upgrade('--set', 'nodeProxies.enabled=false');
      return result;
    },
  },
  all: {
    title: 'all data pods are deleted',
    target: '5 s after the start',
    async run(release, copies) {
      const pods = await release.pods('member');
      const result = await disturb(release, copies, () => deletePods(release, pods));
      // Kubernetes rounds these times down to seconds.
      const starts = (await release.pods('member')).map(({ status }) =>
        Date.parse(status.containerStatuses[0].state.running.startedAt),
      );
      const ms = result.pauses[0].endMs - Math.max(...starts);
      return { ...result, remark: `ended ${ms} ms after the last container's start` };
    },
  },
  volume: {
    title: 'one pod returns with an empty volume',
    target: 'no pause',
    run: (release, copies) => disturb(release, copies, () => deleteVolumes(release, [copies.replicas[0]])),
  },
  volumes: {
    title: 'two pods return with empty volumes',
    target: 'the data are kept',
    async run(release, { master, replicas: [other, third] }) {
      // Otherwise they would stop in turn.
      await deleteVolumes(release, [master, other], '--now');
      const remark = await until('the new pods, or the advice to accept the loss', async () => {
        if (await release.isWhole()) return 'without an operator';
        // The status of this command is 2 while no writes are possible.
        const status = await release.order(third, 'status').catch(({ message }) => message);
        if (!status.includes('vedette group accept-loss')) return null;
        await release.order(third, 'group', 'accept-loss');
        return 'after accept-loss';
      });
      await release.untilWhole();
      return { ...(await release.whileWriting(null, () => undefined)), pauses: [], remark };
    },
  },
  split: {
    title: 'helm upgrade adds shards to the same pods',
    modes: ['sharded'],
    run: (release, copies) => resize(release, copies, { shards: 5 }),
  },
  merge: {
    title: 'helm upgrade removes shards from the same pods',
    modes: ['sharded'],
    run: (release, copies) => resize(release, copies, { shards: 3 }),
  },
  grow: {
    title: 'helm upgrade adds a shard, or two members',
    replacesProxies: ['group', 'sharded'],
    run: (release, copies) => resize(release, copies, { shards: 4, members: 5 }),
  },
  refusal: {
    title: 'an upgrade that cannot shrink safely fails',
    modes: ['cluster'],
    run: (release, copies) =>
      disturb(release, copies, async () => {
        const before = await release.pods('member');
        // The job that moves the slots is refused by the members.
        const stringData = { password: 'wrong' };
        await release.namespace.create({
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: `${release.name}-wrong` },
          stringData,
        });
        await assert.rejects(
          release.upgrade('--set', `shards=3,password.existingSecret=${release.name}-wrong`),
          /pre-upgrade hooks failed/,
        );
        await expectShards(release, 4);
        const ids = (pods) => pods.map(({ metadata }) => metadata.uid);
        assert.deepEqual(ids(await release.pods('member')), ids(before));
      }),
  },
  shrink: {
    title: 'helm upgrade removes a shard, or two members',
    replacesProxies: ['group', 'sharded'],
    run: (release, copies) => resize(release, copies, { shards: 3, members: 3 }),
  },
  reinstall: {
    title: 'helm uninstall, then helm install',
    target: 'the data are kept',
    async run(release) {
      const size = (await release.pods('member')).length;
      await release.uninstall();
      await release.install('--set', release.mode !== 'cluster' ? `members=${size}` : `shards=${size / 3}`);
      return { ...(await release.whileWriting(null, () => undefined)), pauses: [] };
    },
  },
};
