/** A Sentinel client whose behavior is exactly that of its parts in clients.mjs. Its argument is the name of the client. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLIENTS } from './clients.mjs';

const { env } = process;
const RETRY_MS = 100;

/** A connection with one inline command at a time. Its replies are the lines that are not lengths. The command null only reads. */
async function open(address) {
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host);
  await once(socket, 'connect');
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  const read = async () => {
    const { value, done } = await lines.next();
    if (done || value.startsWith('-')) throw new Error(value ?? 'closed');
    if (/^\$\d/.test(value)) return read();
    if (!/^\*\d/.test(value)) return value;
    const items = [];
    while (items.length < Number(value.slice(1))) items.push(await read());
    return items;
  };
  const call = (command, timeoutMs) => {
    if (command !== null) socket.write(`${command}\r\n`);
    const expiry =
      timeoutMs === null ? [] : [sleep(timeoutMs).then(() => Promise.reject(new Error('timeout')))];
    return Promise.race([read(), ...expiry]);
  };
  return { address, call, close: () => socket.destroy() };
}

async function lookUpMaster() {
  const sentinel = await open(env.VEDETTE_SENTINELS.split(',')[0]);
  const request = `SENTINEL GET-MASTER-ADDR-BY-NAME ${env.VEDETTE_MASTER_NAME}`;
  return (await sentinel.call(request, 1000).finally(sentinel.close)).join(':');
}

/** Returns a function that sends the part's command until it succeeds. */
function senderOf({
  first,
  command,
  timeoutMs = 1000,
  retryMs = RETRY_MS,
  finds = 'after errors',
  onError,
  closes,
  channel,
}) {
  let connection = null;
  return async (number) => {
    for (;;) {
      try {
        if (finds === 'each time' && connection !== null && connection.address !== (await lookUpMaster())) {
          connection.close();
          connection = null;
        }
        if (connection === null) {
          connection = await open(finds === 'never' ? env.VEDETTE_MASTER : await lookUpMaster());
          if (channel !== undefined) await connection.call(`SUBSCRIBE ${channel}`, timeoutMs);
        }
        const text = number === 0 && first !== undefined ? first : command;
        await connection.call(text?.replaceAll('#', number) ?? null, timeoutMs);
        if (!closes) return;
        connection.close();
        connection = null;
        return;
      } catch (error) {
        if (onError === 'exit') throw error;
        if (onError !== 'leave open') connection?.close();
        connection = null;
        if (onError === 'skip') return;
        await (onError === 'give up' ? new Promise(() => undefined) : sleep(retryMs));
      }
    }
  };
}

/** The parts of one thread take turns. */
async function runThread(parts) {
  const senders = parts.map(senderOf);
  for (let number = 0; ; number++) {
    for (const [index, { everyMs = 20 }] of parts.entries()) {
      await senders[index](number);
      await sleep(everyMs);
    }
  }
}

await Promise.all(CLIENTS[process.argv[2]].threads.map((thread) => runThread([thread].flat())));
