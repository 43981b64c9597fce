/**
 * Runs three members of `vedette serve` under a memory limit that the kernel enforces. The group is a full cache with steady writes, and
 * goes through a rewrite, a replica that hangs, its return, and a full resynchronization. It needs root on Linux.
 *
 *   unshare --net npm run bench -- small-container [--limit-mb 512] [--write-mb 10] [--hang-seconds 30] [--parent CONTROL-GROUP] [--line DIRECTIVE]
 *
 * `--line` goes into the members' `--config`. With cgroup v2, `--parent` names a directory whose children get the memory controller.
 */
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection, encode } from './support/connection.mjs';
import { MemoryGroup } from './support/control-groups.mjs';
import { NamespacedMembers } from './support/namespaced-members.mjs';
import { printTable, readOptions, sum, using } from './support/harness.mjs';

const options = readOptions({ 'limit-mb': 512, 'write-mb': 10, 'hang-seconds': 30, parent: '', line: '' });
const MB = 1024 * 1024;
const PORT = 7379;
const SERVER_PORT = PORT + 10_000;
const MEMBERS = [1, 2, 3];
const VALUE = randomBytes(24 * 1024).toString('base64');
const BATCH_KEYS = 32;
const SAMPLE_MS = 100;

const open = (members, number, port) =>
  Connection.open(port, [members.environment.VEDETTE_PASSWORD], members.hostOf(number));
const call = (members, number, ...words) =>
  using(open(members, number, SERVER_PORT), (server) => server.call(...words));

async function infoOf(members, number) {
  const lines = (await call(members, number, 'INFO')).split('\r\n');
  return Object.fromEntries(lines.map((line) => line.split(':')));
}

/** Writes at the given rate until `stop`, and samples the memory of the containers. */
class Load {
  #nextKey = 0;
  #isRunning = true;

  constructor(connection, groups) {
    this.reset();
    this.ended = Promise.all([this.#write(connection), this.#sample(groups)]);
  }

  reset() {
    this.phase = {
      startMs: performance.now(),
      bytes: 0,
      failedBatches: 0,
      maxMs: 0,
      peaks: MEMBERS.map(() => 0),
    };
  }

  stop() {
    this.#isRunning = false;
    return this.ended;
  }

  async #write(connection) {
    const batchMs = (1000 * BATCH_KEYS * VALUE.length) / (options['write-mb'] * MB);
    while (this.#isRunning) {
      const startMs = performance.now();
      const bytes = Array.from({ length: BATCH_KEYS }, () =>
        encode(['SET', `page:${this.#nextKey++}`, VALUE]),
      ).join('');
      await new Promise((done) => connection.send(bytes, BATCH_KEYS, done));
      const { phase } = this;
      if (connection.error !== null && phase.failedBatches++ === 0) console.log(connection.error);
      connection.error = null;
      phase.bytes += bytes.length;
      phase.maxMs = Math.max(phase.maxMs, performance.now() - startMs);
      await sleep(Math.max(0, startMs + batchMs - performance.now()));
    }
    connection.close();
  }

  async #sample(groups) {
    for (; this.#isRunning; await sleep(SAMPLE_MS))
      this.phase.peaks = groups.map((group, index) =>
        Math.max(this.phase.peaks[index], group.anonymousBytes),
      );
  }
}

async function measure(members, groups) {
  const config = join(members.directory, 'cache.conf');
  writeFileSync(config, `maxmemory-policy allkeys-lru\n${options.line}\n`);
  const start = (number) => members.start(number, MEMBERS, '--config', config);
  const signal = (number, name) => members.pidsOf(number).forEach((pid) => process.kill(pid, name));
  const until = async (number, holds) => {
    while (!holds(await infoOf(members, number))) await sleep(250);
  };
  MEMBERS.forEach(start);
  await members.untilReady(...MEMBERS);
  const inSync = (info) => info.role === 'slave' || info.durable_members === '3';
  const load = new Load(await open(members, 1, PORT), groups);
  const phases = {
    'fill the cache': () => until(1, (info) => Number(info.evicted_keys) > 2000),
    async rewrite() {
      await until(1, (info) => info.aof_rewrite_in_progress === '0');
      await call(members, 1, 'BGREWRITEAOF');
      await until(1, (info) => info.aof_rewrite_in_progress === '0' && info.aof_rewrite_scheduled === '0');
    },
    async 'a replica hangs'() {
      signal(3, 'SIGSTOP');
      await sleep(1000 * options['hang-seconds']);
    },
    async 'it returns'() {
      signal(3, 'SIGCONT');
      await sleep(3000);
      await members.untilReady(3);
      await until(1, inSync);
    },
    async 'full resynchronization'() {
      await members.stop(3);
      rmSync(members.folderOf(3), { recursive: true });
      start(3);
      await members.untilReady(3);
      await until(1, inSync);
    },
  };
  const rows = [];
  try {
    for (const [name, run] of Object.entries(phases)) {
      load.reset();
      await run();
      const { startMs, bytes, failedBatches, maxMs, peaks } = load.phase;
      const seconds = (performance.now() - startMs) / 1000;
      const infos = await Promise.all([1, 2].map((number) => infoOf(members, number)));
      rows.push({
        phase: name,
        s: seconds,
        'MB/s': bytes / MB / seconds,
        'failed batches': failedBatches,
        'slowest, ms': maxMs,
        'peak of master, MB': peaks[0] / MB,
        'of replicas, MB': Math.max(peaks[1], peaks[2]) / MB,
        kills: sum(groups.map(({ kills }) => kills)),
        'full resyncs': sum(infos.map((info) => Number(info.sync_full))),
        'same master': infos[0].role === 'master' ? 'yes' : 'no',
      });
    }
  } finally {
    signal(3, 'SIGCONT');
    await load.stop();
    printTable(`Members with ${options['limit-mb']} MB each`, rows);
  }
}

const groups = MEMBERS.map(
  (number) => new MemoryGroup(number, options['limit-mb'] * MB, options.parent || undefined),
);
try {
  await using(NamespacedMembers.open(PORT, MEMBERS), (members) => {
    const inNamespace = members.launcherOf.bind(members);
    members.launcherOf = (number) => [...groups[number - 1].launcher, ...inNamespace(number)];
    return measure(members, groups);
  });
} finally {
  for (const group of groups) group.close();
}
