/**
 * The limit that Node and the kernel set: a process that makes only the reads and writes of its role, with Vedette's sockets.
 * It has no data and no timers, and takes each `*` for a command. Between the roles a reply is one byte.
 *
 *   bare-node.mjs server|replica PORT
 *   bare-node.mjs master|proxy PORT NEXT_PORT
 */
import { openSync, writeSync } from 'node:fs';
import { IGNORING_HANDLER } from '../../../dist/base/platform/ignoring-handler.js';
import { NodeNetwork } from '../../../dist/base/platform/node/network.js';

const [role, port, nextPort] = process.argv.slice(2);
const [ASTERISK, WORDS_OF_SET] = Buffer.from('*5');
const OK = Buffer.from('+OK\r\n');
const network = new NodeNetwork();
const addressOf = (text) => ({ host: '127.0.0.1', port: Number(text) });
const log = openSync(`bare-${role}.log`, 'w');
/** The connection of each command that waits for the next role. */
const waiting = [];

const reply = (connection) => connection.tryWrite(OK, role === 'proxy' || role === 'server' ? 5 : 1);

function onReplies({ length }) {
  for (let i = 0; i < length; i++) reply(waiting.shift());
}

const next =
  nextPort &&
  network.connect(addressOf(nextPort), { writesDirectly: true }, { ...IGNORING_HANDLER, onData: onReplies });

function onCommands(connection, chunk) {
  const { length } = chunk;
  let count = 0;
  let hasWrite = false;
  for (let at = 0; at < length; at++) {
    if (chunk[at] !== ASTERISK) continue;
    count++;
    hasWrite ||= chunk[at + 1] === WORDS_OF_SET;
  }
  if (hasWrite && (role === 'master' || role === 'replica')) writeSync(log, chunk, 0, length);
  const isPassedOn = role === 'proxy' || (role === 'master' && hasWrite);
  if (isPassedOn) next.write(chunk);
  for (let i = 0; i < count; i++) {
    if (isPassedOn) waiting.push(connection);
    else reply(connection);
  }
}

function accept(connection) {
  const onData = (chunk) => onCommands(connection, chunk);
  connection.handler = { ...IGNORING_HANDLER, onData, onEnd: () => connection.destroy() };
}

network.listen(addressOf(port), {}, accept, (error) => {
  if (error !== null) throw error;
  console.log('ready');
});
