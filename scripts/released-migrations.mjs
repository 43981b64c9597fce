/**
 * Records a migration in each of its phases: the directory `source` of a server, and the directories `1` to `3` of the target's
 * members, as after a power failure of all machines. released-files.mjs calls it.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { ServedMembers } from '../test/support/served-members.mjs';
import { until } from './released-groups.mjs';
import { runUntilRequest } from './released-interruption.mjs';
import { copyMember, killAtOnce, PORT, write } from './released-members.mjs';

const [VEDETTE, SERVER] = ['vedette', 'vedette-server'].map((name) =>
  fileURLToPath(new URL(`../bin/${name}`, import.meta.url)),
);
const SOURCE = { host: '127.0.7.10', port: PORT };
const SOURCE_LINES = [
  `bind ${SOURCE.host}`,
  `port ${SOURCE.port}`,
  'protected-mode no',
  'appendonly yes',
  'appendfsync always',
  'repl-diskless-sync-delay 0',
  // A rollback must restore this setting, which the fence replaces.
  'min-replicas-max-lag 7',
];
const MEMBERS = [1, 2, 3];
const SERVER_DISTANCE = 10_000;

async function follow(migration) {
  await migration.whileFollowing(() => migration.write('source', 'followed'));
  await migration.write('source', 'unfollowed');
}

async function cutOver(migration) {
  await follow(migration);
  await migration.run('cutover');
  await migration.write('target', 'migrated');
}

/** How to get to each phase. The target's record calls the first four `importing`. */
const PHASES = {
  copying: (migration) => migration.runUntil(/"position:0"/, 'follow'),
  following: follow,
  scanned: (migration) => migration.run('copy', '--writers-stopped'),
  fenced: async (migration) => {
    await follow(migration);
    await migration.runUntil(/"phase":"complete"/, 'cutover');
  },
  complete: cutOver,
  // The source has been emptied, so the target has the only copy.
  exporting: async (migration) => {
    await cutOver(migration);
    await migration.runUntil(/migrated:counter/, 'rollback', '--yes');
  },
  // The rollback is committed, and the source still has its fence.
  releasing: async (migration) => {
    await cutOver(migration);
    await migration.runUntil(/min-replicas-max-lag\r\n\$1\r\n7\r\n/, 'rollback', '--yes');
  },
  'rolled-back': async (migration) => {
    await cutOver(migration);
    await migration.run('rollback', '--yes');
    await migration.write('source', 'returned');
  },
};

export async function recordMigrations(target) {
  const phases = {};
  for (const [phase, reach] of Object.entries(PHASES)) {
    const migration = new Migration();
    try {
      await migration.start();
      await reach(migration);
      phases[phase] = await migration.copyTo(join(target, phase));
    } finally {
      await migration.close();
    }
  }
  return { port: PORT, password: 'secret', source: SOURCE, phases };
}

class Migration {
  group = new ServedMembers(PORT);
  sourceDirectory = join(this.group.directory, 'source');
  /** Each one begins the keys of one call of `write`. */
  prefixes = [];
  clients = {};

  async start() {
    const { group, sourceDirectory } = this;
    mkdirSync(sourceDirectory);
    writeFileSync(join(sourceDirectory, 'redis.conf'), `${SOURCE_LINES.join('\n')}\n`);
    this.server = spawn(process.execPath, [SERVER, 'redis.conf'], { cwd: sourceDirectory, stdio: 'ignore' });
    this.serverExit = once(this.server, 'exit');
    for (const number of MEMBERS) group.start(number, MEMBERS);
    await group.untilReady(...MEMBERS);
    this.clients = {
      source: new Redis(SOURCE),
      target: new Redis({ host: group.hostOf(1), port: PORT, password: 'secret' }),
    };
    await this.write('source', 'copied');
  }

  async write(side, prefix) {
    await write(this.clients[side], prefix);
    this.prefixes.push(prefix);
  }

  async run(...step) {
    const { status, output } = await this.group.run(...this.#argumentsOf(step));
    if (status !== 0) throw new Error(output);
  }

  runUntil(request, ...step) {
    return runUntilRequest(this.#argumentsOf(step), this.group.environment, request);
  }

  /** Kills the follower when the target has the writes of `action`. */
  async whileFollowing(action) {
    const { source, target } = this.clients;
    const env = { ...process.env, ...this.group.environment };
    const follower = spawn(process.execPath, [VEDETTE, ...this.#argumentsOf(['follow'])], { env });
    const exit = once(follower, 'exit');
    let output = '';
    for (const stream of [follower.stdout, follower.stderr]) stream.on('data', (chunk) => (output += chunk));
    const whileRunning = (condition) =>
      until(() => {
        if (follower.exitCode !== null) throw new Error(output);
        return condition();
      });
    try {
      await whileRunning(() => output.includes('Following'));
      await action();
      await whileRunning(async () => (await target.dbsize()) === (await source.dbsize()));
    } finally {
      follower.kill('SIGKILL');
      await exit;
    }
  }

  /** Ends all servers, and returns a description of their files. */
  async copyTo(target) {
    const { group, sourceDirectory, prefixes } = this;
    const server = new Redis({ host: group.hostOf(1), port: PORT + SERVER_DISTANCE, password: 'secret' });
    const record = JSON.parse(await server.call('MIGRATION', 'STATE').finally(() => server.disconnect()));
    await this.#killSource();
    await killAtOnce(group, MEMBERS);
    for (const number of MEMBERS) copyMember(group, number, join(target, String(number)));
    const copy = join(target, 'source');
    cpSync(sourceDirectory, copy, { recursive: true, filter: (path) => !path.endsWith('.lock') });
    const configuration = join(copy, 'redis.conf');
    writeFileSync(configuration, readFileSync(configuration, 'utf8').replaceAll(sourceDirectory, '.'));
    return { prefixes, record };
  }

  async close() {
    await this.#killSource();
    await this.group.close();
  }

  async #killSource() {
    for (const client of Object.values(this.clients)) client.disconnect();
    this.server?.kill('SIGKILL');
    await this.serverExit;
  }

  #argumentsOf([step, ...flags]) {
    return [
      'migrate',
      step,
      '--from',
      `${SOURCE.host}:${SOURCE.port}`,
      '--to',
      this.group.nameOf(1),
      ...flags,
    ];
  }
}
