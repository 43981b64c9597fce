/**
 * One client for each way, library and settings, in one process for each language. A client appends numbers to its list, and leaves
 * all repeats to its library. Its process gets the tasks as JSON, and prints `KEY NUMBER answered` or `KEY NUMBER failed` for each command.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { until } from '../support/harness.mjs';
import { WAYS } from './open-ways.mjs';

const PROGRAMS = [
  { program: process.execPath, file: 'client.mjs', libraries: ['ioredis', 'node-redis'] },
  { program: '/usr/bin/python3', file: 'client.py', libraries: ['redis-py'] },
  { program: 'ruby', file: 'client.rb', libraries: ['redis-rb'] },
];
export const LIBRARIES = PROGRAMS.flatMap(({ libraries }) => libraries);
export const SETTINGS = ['defaults', 'timeouts'];

const REST_MS = 50;
const FIRST_COMMANDS = 40;

export class Clients {
  #results = new Map();
  #children = [];
  #startMs = 0;

  /** Resolves when all are writing. Pauses and failures count from then on. @param name begins the keys */
  static async start(name, environment) {
    const clients = new Clients();
    for (const each of PROGRAMS) clients.#spawn(each, name, environment);
    const results = [...clients.#results.values()];
    await until(() => results.every(({ answered }) => answered.length >= FIRST_COMMANDS));
    for (const result of results) result.longestMs = result.failed = 0;
    clients.#startMs = performance.now();
    return clients;
  }

  /** `longestMs` is Infinity for a client that has had no reply in the second half of the time. */
  async stop() {
    const endMs = performance.now();
    await Promise.all(this.#children.map((child) => (child.kill(), once(child, 'close'))));
    return [...this.#results.values()].map((result) => {
      const silentMs = endMs - result.answeredAtMs;
      const hangs = silentMs > (endMs - this.#startMs) / 2;
      return { ...result, longestMs: hangs ? Infinity : Math.max(result.longestMs, silentMs - REST_MS) };
    });
  }

  #spawn({ program, file, libraries }, name, environment) {
    const tasks = [];
    for (const [way, address] of Object.entries(WAYS))
      for (const library of libraries)
        for (const settings of SETTINGS) {
          const key = `${name}:${this.#results.size}`;
          tasks.push({ key, library, settings, restMs: REST_MS, ...address });
          this.#results.set(key, {
            key,
            way,
            library,
            settings,
            answered: [],
            answeredAtMs: 0,
            longestMs: 0,
            failed: 0,
          });
        }
    const child = spawn(program, [fileURLToPath(new URL(file, import.meta.url)), JSON.stringify(tasks)], {
      // With this the C library takes all addresses of a name from /etc/hosts.
      env: { ...process.env, ...environment, RESOLV_MULTI: 'on' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child.on('exit', () => {
      if (!child.killed) throw new Error(`${file} has ended`);
    });
    createInterface(child.stdout).on('line', (line) => this.#note(line));
    this.#children.push(child);
  }

  #note(line) {
    const [key, number, outcome] = line.split(' ');
    const result = this.#results.get(key);
    if (outcome === 'failed') return void result.failed++;
    const nowMs = performance.now();
    result.answered.push(number);
    result.longestMs = Math.max(result.longestMs, nowMs - result.answeredAtMs - REST_MS);
    result.answeredAtMs = nowMs;
  }
}
