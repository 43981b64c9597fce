/**
 * Records files with parts that the classic formats lack: the values of each dialect, and the sessions of proxies. Each
 * function writes a snapshot and a log into `target`, and returns commands with the replies that the files must give.
 */
import { cpSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { startServer } from '#built/index.js';
import { hasCompleteLog, until, type Server } from './groups.ts';

type Question = (string | number)[];

/** The year 2100, so that nothing has expired when a later version reads the files. */
export const FAR_FUTURE_MS = 4_102_444_800_000;

/** Hashes with fields that expire, and for Redis's dialect also its additions to streams. */
export function recordDialect(target: string, work: string, dialect: 'redis' | 'valkey'): Promise<object> {
  return record(work, target, [`rdb-dialect ${dialect}`], async (server, prefix) => {
    const questions: Question[] = [];
    for (const size of [3, 600]) {
      const key = `${prefix}:hash of ${size}`;
      const fields = Array.from({ length: size }, (_, index) => `f${index}`);
      await server.call('HSET', key, ...fields.flatMap((field) => [field, `value of ${field}`]));
      await server.call('HPEXPIREAT', key, FAR_FUTURE_MS, 'FIELDS', 1, 'f0');
      await server.call('HSETEX', key, 'PXAT', FAR_FUTURE_MS + size, 'FIELDS', 1, 'f2', 'changed');
      const some = ['f0', 'f1', 'f2', fields.at(-1)!];
      questions.push(['HLEN', key], ['HMGET', key, ...some], ['HPEXPIRETIME', key, 'FIELDS', 4, ...some]);
    }
    if (dialect !== 'redis') return questions;

    const key = `${prefix}:stream`;
    await server.call('XGROUP', 'CREATE', key, 'readers', '0', 'MKSTREAM');
    await server.call('XCFGSET', key, 'IDMP-DURATION', 86_400, 'IDMP-MAXSIZE', 7);
    const first = String(await server.call('XADD', key, 'IDMP', 'producer', 'one', '*', 'name', 'first'));
    await server.call('XADD', key, '*', 'name', 'second');
    await server.call('XREADGROUP', 'GROUP', 'readers', 'alice', 'STREAMS', key, '>');
    await server.call('XNACK', key, 'readers', 'FAIL', 'IDS', 1, first);
    return [...questions, ['XRANGE', key, '-', '+'], ['XPENDING', key, 'readers']];
  });
}

/** Sessions whose replies the proxy has not confirmed. */
export async function recordSessions(target: string, work: string): Promise<object> {
  const sockets: Socket[] = [];
  try {
    return await record(work, target, [], async (server, prefix) => {
      let received = '';
      const socket = connect(server.port, server.host).on('data', (bytes) => (received += String(bytes)));
      sockets.push(socket);
      const commands = [
        'SESSION VERSION 3',
        'SESSION OPEN',
        `INCR ${prefix}`,
        `INCR ${prefix}`,
        `SET ${prefix} last GET`,
      ];
      socket.write(commands.map(encode).join(''));
      await until(() => received.includes('$1\r\n2\r\n'));
      const token = received.split('\r\n')[3];
      return [
        ['GET', prefix],
        ['SESSION', 'RESUME', token, 1],
      ];
    });
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

/** @param fill writes keys with a prefix, and returns commands that read them. It runs before and after a rewrite of the log. */
async function record(
  work: string,
  target: string,
  directives: readonly string[],
  fill: (server: Server, prefix: string) => Promise<Question[]>,
): Promise<object> {
  const server = await startServer({
    processes: true,
    dir: work,
    directives: ['appendonly yes', 'appendfsync always', ...directives],
  });
  try {
    const questions = await fill(server, 'base');
    await server.call('BGREWRITEAOF');
    await until(() => hasCompleteLog(server));
    questions.push(...(await fill(server, 'increment')));
    await server.call('SAVE');
    const [, directory] = (await server.call('CONFIG', 'GET', 'dir')) as string[];
    for (const name of ['dump.rdb', 'appendonlydir'])
      cpSync(join(directory, name), join(target, name), { recursive: true });
    const answers = [];
    for (const command of questions) answers.push({ command, reply: await server.call(...command) });
    return answers;
  } finally {
    await server.stop();
  }
}

function encode(line: string): string {
  const words = line.split(' ');
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
