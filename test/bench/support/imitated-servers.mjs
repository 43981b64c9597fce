/** Imitates pairs of a master and a replica in this process, as far as sentinels use them. A thousand real servers would not fit. */
import { createServer } from 'node:net';
import Parser from 'redis-parser';

const HOST = '127.0.0.1';
const bulk = (text) => `$${text.length}\r\n${text}\r\n`;

export class ImitatedServer {
  port = 0;
  /** The server that this one follows, as a port; null for a master. */
  masterPort = null;
  replica = null;
  isFrozen = false;
  promotions = 0;
  promotedAtMs = null;
  #sockets = new Set();
  #subscribers = new Set();
  #listener = createServer({ noDelay: true }, (socket) => this.#serve(socket));

  static async pair() {
    const [master, replica] = [new ImitatedServer(), new ImitatedServer()];
    await Promise.all([master.#listen(), replica.#listen()]);
    master.replica = replica;
    replica.masterPort = master.port;
    return master;
  }

  kill() {
    this.#listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen() {
    await new Promise((done) => this.#listener.listen(0, HOST, done));
    this.port = this.#listener.address().port;
  }

  #serve(socket) {
    this.#sockets.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => [this.#sockets, this.#subscribers].forEach((set) => set.delete(socket)));
    let output = '';
    let queued = null;
    const take = (args) => {
      const name = args[0].toUpperCase();
      if (name === 'MULTI') {
        queued = [];
        return '+OK\r\n';
      }
      if (queued === null) return this.#execute(args, socket);
      if (name !== 'EXEC') {
        queued.push(args);
        return '+QUEUED\r\n';
      }
      const replies = queued.map((each) => this.#execute(each, socket));
      queued = null;
      return `*${replies.length}\r\n${replies.join('')}`;
    };
    const parser = new Parser({
      returnReply: (args) => (output += take(args)),
      returnError: () => socket.destroy(),
    });
    socket.on('data', (bytes) => {
      if (this.isFrozen) return;
      parser.execute(bytes);
      socket.write(output);
      output = '';
    });
  }

  #execute([name, first, second], socket) {
    switch (name.toUpperCase()) {
      case 'PING':
        return '+PONG\r\n';
      case 'INFO':
        return bulk(this.#info());
      case 'SUBSCRIBE':
        this.#subscribers.add(socket);
        return `*3\r\n${bulk('subscribe')}${bulk(first)}:1\r\n`;
      case 'PUBLISH':
        for (const each of this.#subscribers)
          each.write(`*3\r\n${bulk('message')}${bulk(first)}${bulk(second)}`);
        return ':1\r\n';
      case 'SLAVEOF':
        this.masterPort = first.toUpperCase() === 'NO' ? null : Number(second);
        if (this.masterPort === null) {
          this.promotions++;
          this.promotedAtMs ??= performance.now();
        }
        return '+OK\r\n';
      default:
        return '+OK\r\n';
    }
  }

  #info() {
    const asMaster = ['role:master'];
    if (this.replica !== null)
      asMaster.push(`slave0:ip=${HOST},port=${this.replica.port},state=online,offset=1,lag=0`);
    const asReplica = [
      'role:slave',
      `master_host:${HOST}`,
      `master_port:${this.masterPort}`,
      'master_link_status:up',
      'slave_priority:100',
      'slave_repl_offset:1',
    ];
    const role = this.masterPort === null ? asMaster : asReplica;
    return [`run_id:${String(this.port).padStart(40, '0')}`, ...role, 'master_repl_offset:1', ''].join(
      '\r\n',
    );
  }
}
