/** Clients for the failover benchmarks: one writes until the fault, the other finds the first write after it. */
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

const TRIAL_LIMIT_MS = 60_000;
/** The interval between two probes of a server: short enough for an exact time, long enough to add little load. */
const PROBE_INTERVAL_MS = 2;

/**
 * Opens a connection to a local server, over TLS if there are certificates for it. `onConnect` is called when commands can be
 * sent.
 */
export function open(port, certificates, onConnect = () => {}) {
  const address = { port, host: '127.0.0.1', noDelay: true };
  if (certificates === undefined) return connect(address, onConnect);
  return connectTls({ ...address, ...certificates }, onConnect);
}

/** A hash tag for keys in a slot of a master. */
export async function tagOf(master) {
  const own = await master.call('CLUSTER', 'MYID');
  const shards = await master.call('CLUSTER', 'SLOTS');
  const [first, last] = shards.find(([, , [, , id]]) => id === own);
  for (let number = 0; ; number++) {
    const tag = `{${number}}`;
    const slot = await master.call('CLUSTER', 'KEYSLOT', tag);
    if (slot >= first && slot <= last) return tag;
  }
}

/** Writes numbered keys one after the other and counts the acknowledged writes. */
export class Writer {
  acknowledged = 0;
  #next = 0;

  #prefix;

  constructor(port, { prefix = '', certificates } = {}) {
    this.#prefix = prefix;
    this.socket = open(port, certificates);
    this.socket.on('data', (bytes) => {
      // One request is in flight at a time, so one reply is one line.
      if (!bytes.toString().startsWith('+OK')) return;
      this.acknowledged++;
      this.#send();
    });
    this.socket.on('error', () => {});
    this.#send();
  }

  #send() {
    this.socket.write(`SET ${this.#prefix}written:${this.#next++} x\r\n`);
  }
}

/** Resolves with the port of the first server that acknowledges a write of `key`, and with the time of its reply. */
export function firstWrite(ports, { key = 'probe', certificates } = {}) {
  return new Promise((resolve, reject) => {
    const sockets = new Set();
    const limit = setTimeout(
      () => finish(() => reject(new Error('no server acknowledged a write in time'))),
      TRIAL_LIMIT_MS,
    );
    let finished = false;
    const finish = (settle) => {
      finished = true;
      clearTimeout(limit);
      for (const socket of sockets) socket.destroy();
      settle();
    };
    const probe = (port) => {
      if (finished) return;
      let connected = false;
      const ask = () => socket.write(`SET ${key} x\r\n`);
      const socket = open(port, certificates, () => {
        connected = true;
        ask();
      });
      sockets.add(socket);
      socket.on('data', (bytes) => {
        if (bytes.toString().startsWith('+OK')) {
          const atMs = performance.now();
          finish(() => resolve({ port, atMs }));
        } else setTimeout(ask, PROBE_INTERVAL_MS);
      });
      socket.on('error', () => {});
      socket.on('close', () => {
        sockets.delete(socket);
        // A promoted server closes its clients' connections. A new connection then succeeds at once.
        setTimeout(() => probe(port), connected ? 0 : PROBE_INTERVAL_MS);
      });
    };
    for (const port of ports) probe(port);
  });
}
