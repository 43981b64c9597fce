/** Three members of etcd with its defaults, by which a majority syncs each write and reads are linearizable. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { run, until } from '../support/harness.mjs';

/** Null if the program is not installed. */
export async function etcdVersion(program) {
  try {
    return /[\d.]+/.exec((await run(program, '--version')).stdout)[0];
  } catch (error) {
    if (error.code === 'ENOENT') return null;
    throw error;
  }
}

const urlOf = (port) => `http://127.0.0.1:${port}`;

async function isLeader({ port }) {
  const response = await fetch(`${urlOf(port)}/v3/maintenance/status`, { method: 'POST', body: '{}' });
  const { header, leader } = await response.json();
  return leader === header.member_id;
}

/** The clients connect to the leader, which is etcd's best case. */
export async function startEtcd(pool, program) {
  const members = [];
  for (const name of ['a', 'b', 'c'])
    members.push({ name, port: await pool.freePort(), peerUrl: urlOf(await pool.freePort()) });
  const processes = members.map(({ name, port, peerUrl }) => {
    const flags = [
      `--name=${name}`,
      `--listen-client-urls=${urlOf(port)}`,
      `--advertise-client-urls=${urlOf(port)}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${members.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
      '--logger=zap',
      '--log-level=fatal',
    ];
    return spawn(program, flags, { cwd: pool.directory, stdio: ['ignore', 'ignore', 'inherit'] });
  });
  const close = () => Promise.all(processes.map((each) => each.kill('SIGKILL') && once(each, 'exit')));
  try {
    let leader;
    await until(async () => (leader = members[(await Promise.all(members.map(isLeader))).indexOf(true)]));
    return {
      name: `etcd ${await etcdVersion(program)}`,
      protocol: 'etcd',
      port: leader.port,
      processes,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}
