/** Preloaded into a real process, to give it a fault that otherwise needs root. */
import fs, { existsSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';

const { CLOCK_AHEAD_MS = '0', SMALL_MTU_FILE, BLOCKED_PORT } = process.env;
const LARGEST_WRITE_BYTES = 1500;

const { now } = Date;
Date.now = () => now() + Number(CLOCK_AHEAD_MS);

/** The file names the address to which large writes are lost. */
function isLost(socket, length) {
  return (
    length > LARGEST_WRITE_BYTES &&
    existsSync(SMALL_MTU_FILE ?? '') &&
    readFileSync(SMALL_MTU_FILE, 'utf8') === `${socket.remoteAddress}:${socket.remotePort}`
  );
}

const { write, connect } = Socket.prototype;
Socket.prototype.write = function (bytes, ...rest) {
  return isLost(this, bytes.length) || write.call(this, bytes, ...rest);
};

// Most connections write straight to their file descriptor.
const socketsByDescriptor = new Map();
const { writeSync } = fs;
fs.writeSync = (descriptor, bytes, start, length, ...rest) => {
  const socket = socketsByDescriptor.get(descriptor);
  if (socket?.destroyed === false && isLost(socket, length)) return length;
  return writeSync(descriptor, bytes, start, length, ...rest);
};
syncBuiltinESMExports();

Socket.prototype.connect = function (...args) {
  this.prependOnceListener('connect', () => socketsByDescriptor.set(this._handle.fd, this));
  if (args.flat()[0].port !== Number(BLOCKED_PORT)) return connect.apply(this, args);
  return this.destroy(Object.assign(new Error('connect EHOSTUNREACH'), { code: 'EHOSTUNREACH' }));
};
