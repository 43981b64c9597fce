/** Preloaded into a real process, to give it a fault that otherwise needs root. */
import { existsSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';

const { CLOCK_AHEAD_MS = '0', SMALL_MTU_FILE, BLOCKED_PORT } = process.env;
const LARGEST_WRITE_BYTES = 1500;

const { now } = Date;
Date.now = () => now() + Number(CLOCK_AHEAD_MS);

// The file names the address to which large writes are lost.
const { write, connect } = Socket.prototype;
Socket.prototype.write = function (bytes, ...rest) {
  const isLost =
    bytes.length > LARGEST_WRITE_BYTES &&
    existsSync(SMALL_MTU_FILE ?? '') &&
    readFileSync(SMALL_MTU_FILE, 'utf8') === `${this.remoteAddress}:${this.remotePort}`;
  return isLost || write.call(this, bytes, ...rest);
};

Socket.prototype.connect = function (...args) {
  if (args.flat()[0].port !== Number(BLOCKED_PORT)) return connect.apply(this, args);
  return this.destroy(Object.assign(new Error('connect EHOSTUNREACH'), { code: 'EHOSTUNREACH' }));
};
