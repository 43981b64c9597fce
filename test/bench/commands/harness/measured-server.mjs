/** A server in one of the setups, with the connections that send it load. */
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { killServer, startServer } from '../../support/servers.mjs';
import { Connection, encode } from './connection.mjs';

export const SETUPS = ['plain', 'production', 'observed'];

const PRODUCTION_SETTINGS = [
  ...['--appendonly', 'yes', '--auto-aof-rewrite-percentage', '0', '--repl-diskless-sync-delay', '0'],
  ...['--maxmemory', '4gb', '--maxmemory-policy', 'allkeys-lru'],
];
const ACL_RULES = 'on >secret ~* &* +@all -@dangerous +keys +sort +sort_ro +restore +info'.split(' ');
const OBSERVERS_OF_EACH_KIND = 10;
const UNMEASURED_BATCH_BYTES = 1 << 16;

export class MeasuredServer {
  /** The user and the password of the clients, or null. */
  login = null;
  #processes = [];
  #connections = [];
  #clients = [];
  #observers = [];
  #threadCpuNs = new Map();

  constructor(program, setup) {
    this.program = program;
    this.setup = setup;
  }

  async start(root, clientCount) {
    const start = async (...settings) => {
      this.#processes.push(await startServer(this.program, mkdtempSync(join(root, 'server-')), ...settings));
    };
    await start(...(this.setup === 'production' ? PRODUCTION_SETTINGS : []));
    this.port = this.#processes[0].port;
    this.pid = this.#processes[0].child.pid;
    this.administrator = await this.connect();
    if (this.setup === 'production') {
      await start('--replicaof', '127.0.0.1', this.port);
      await this.waitForInfo('replication', 'state=online');
      await this.administrator.call('ACL', 'SETUSER', 'app', ...ACL_RULES);
      this.login = ['app', 'secret'];
    }
    for (let index = 0; index < clientCount; index++) this.#clients.push(await this.connect());
  }

  async stop() {
    for (const connection of this.#connections) connection.close();
    const isRunning = ({ child }) => child.exitCode === null && child.signalCode === null;
    await Promise.all(this.#processes.filter(isRunning).map(killServer));
  }

  async connect() {
    const connection = await Connection.open(this.port, this.login);
    this.#connections.push(connection);
    return connection;
  }

  async waitForInfo(section, text) {
    const limitMs = performance.now() + 60_000;
    while (!(await this.administrator.call('INFO', section)).includes(text)) {
      if (performance.now() > limitMs) throw new Error(`${this.program}: INFO does not show ${text}`);
      await sleep(10);
    }
  }

  /** Adds a subscriber. Returns the function that removes it. */
  async subscribe(command) {
    const subscriber = await this.connect();
    await subscriber.call(...command);
    return () => subscriber.close();
  }

  /** Changes a setting. Returns the function that restores it. */
  async configure(name, value) {
    const oldValue = (await this.administrator.call('CONFIG', 'GET', name)).split('\r\n').at(-2);
    await this.administrator.call('CONFIG', 'SET', name, value);
    return () => this.administrator.call('CONFIG', 'SET', name, oldValue);
  }

  /** The CPU time of all threads. One that has ended counts with the time that was last seen. */
  cpuNs() {
    const tasks = `/proc/${this.pid}/task`;
    for (const task of readdirSync(tasks)) {
      try {
        this.#threadCpuNs.set(task, parseInt(readFileSync(`${tasks}/${task}/schedstat`, 'latin1')));
      } catch (error) {
        if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
      }
    }
    return [...this.#threadCpuNs.values()].reduce((sum, ns) => sum + ns);
  }

  residentBytes() {
    return 1024 * Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${this.pid}/status`, 'latin1'))[1]);
  }

  /** Removes all keys. That ends each WATCH and all tracking, so the observers start again. */
  async clear() {
    await this.administrator.call('FLUSHALL');
    if (this.setup !== 'observed') return;
    for (const observer of this.#observers.splice(0)) observer.close();
    const observer = async () => {
      this.#observers.push(await this.connect());
      return this.#observers.at(-1);
    };
    for (let index = 0; index < OBSERVERS_OF_EACH_KIND; index++) {
      (await observer()).send(encode(['BLPOP', `awaited:${index}`, 0]), 1, () => {});
      await (await observer()).call('WATCH', `watched:${index}`);
      const tracker = await observer();
      await tracker.call('CLIENT', 'TRACKING', 'ON');
      await tracker.call('GET', `tracked:${index}`);
    }
    await this.waitForInfo('clients', `blocked_clients:${OBSERVERS_OF_EACH_KIND}\r`);
  }

  /** Waits until the replica has all writes, so that their cost counts for the step that made them. */
  async settle() {
    if (this.setup !== 'production') return;
    await this.administrator.call('SET', 'settled', 'yes');
    await this.administrator.call('WAIT', 1, 0);
  }

  /** Sends requests in their order, on one connection. */
  async sendInOrder(template, requests) {
    const depth = Math.ceil(UNMEASURED_BATCH_BYTES / template.requestBytes);
    await this.#send([this.administrator], template, requests, depth);
  }

  /** Sends requests on all clients, `depth` at a time. Returns the number of empty replies. */
  sendFromClients(template, requests, depth) {
    return this.#send(this.#clients, template, requests, depth);
  }

  async #send(connections, { requestBytes, commandCount }, requests, depth) {
    let position = 0;
    const drive = (connection, done) => {
      const sendNext = () => {
        if (position === requests.length || connection.error !== null) return done();
        const batch = requests.subarray(position, position + depth * requestBytes);
        position += batch.length;
        return connection.send(batch, (batch.length / requestBytes) * commandCount, sendNext);
      };
      connection.emptyReplies = 0;
      sendNext();
    };
    await Promise.all(connections.map((connection) => new Promise((done) => drive(connection, done))));
    const failed = connections.find(({ error }) => error !== null);
    if (failed) throw new Error(`${this.program}: ${failed.error}`);
    return connections.reduce((sum, { emptyReplies }) => sum + emptyReplies, 0);
  }
}
