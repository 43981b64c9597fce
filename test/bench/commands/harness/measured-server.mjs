/** A server in one of the setups, with the connections that send it load. */
import { Connection, encode } from '../../support/connection.mjs';
import { engineOf, until } from '../../support/harness.mjs';

export const SETUPS = ['plain', 'production', 'observed'];

const PRODUCTION_SETTINGS = [
  'appendonly yes',
  'auto-aof-rewrite-percentage 0',
  'maxmemory 4gb',
  'maxmemory-policy allkeys-lru',
];
const ACL_RULES = 'on >secret ~* &* +@all -@dangerous +keys +sort +sort_ro +restore +info'.split(' ');
const OBSERVERS_OF_EACH_KIND = 10;
const UNMEASURED_BATCH_BYTES = 1 << 16;

export class MeasuredServer {
  /** The user and the password of the clients, or null. */
  login = null;
  #clients = [];
  #observers = [];

  constructor(program, setup) {
    this.program = program;
    this.setup = setup;
  }

  /** The server and its connections end with the pool. */
  async start(pool, clientCount) {
    const engine = engineOf(this.program);
    const server = await pool.start(engine, this.setup === 'production' ? PRODUCTION_SETTINGS : []);
    this.port = server.address.port;
    this.pid = server.pid;
    this.administrator = await this.connect();
    if (this.setup === 'production') {
      await pool.start(engine, [`replicaof 127.0.0.1 ${this.port}`]);
      await this.waitForInfo('replication', 'state=online');
      await this.administrator.call('ACL', 'SETUSER', 'app', ...ACL_RULES);
      this.login = ['app', 'secret'];
    }
    await this.openClients(clientCount);
  }

  /** Those whose CPU time counts. */
  get processes() {
    return [{ pid: this.pid }];
  }

  /** Replaces the clients that send the measured load. */
  async openClients(count) {
    for (const client of this.#clients.splice(0)) client.close();
    while (this.#clients.length < count) this.#clients.push(await this.connect());
  }

  connect() {
    return Connection.open(this.port, this.login);
  }

  waitForInfo(section, text) {
    return until(async () => (await this.administrator.call('INFO', section)).includes(text));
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
