/**
 * Gives V8's flags to a server that was started without them, by commands/vedette-server. Package managers on Windows run the
 * program of a file's first line, so the files in commands/ name Node there, and no portable first line can add flags.
 */
'use strict';
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const { setFlagsFromString } = require('node:v8');

/** The one flag of the start that a running V8 still obeys. */
const HEAP_GROWTH_FLAG = '--heap-growing-percent=';
/** A running V8 ignores a limit for its young generation, but can be kept from growing it. */
const SMALL_YOUNG_GENERATION = '--semi-space-growth-factor=1';

exports.applyServerFlags = function applyServerFlags() {
  const script = readFileSync(join(__dirname, 'vedette-server'), 'latin1');
  const flags = /exec node (.*) -- /.exec(script)[1].split(' ');
  const { bun, deno } = process.versions;
  if (bun !== undefined || deno !== undefined || flags.every((flag) => process.execArgv.includes(flag)))
    return;
  // The user's own flags come last, so they count.
  const execArgv = [...flags, ...process.execArgv];
  if (canReplaceProcess())
    process.execve(
      process.execPath,
      [process.execPath, ...execArgv, '--', ...process.argv.slice(1)],
      process.env,
    );
  setFlagsFromString(execArgv.findLast((flag) => flag.startsWith(HEAP_GROWTH_FLAG)));
  setFlagsFromString(SMALL_YOUNG_GENERATION);
  // `daemonize` starts its background process with these.
  process.execArgv = execArgv;
};

function canReplaceProcess() {
  if (process.platform === 'win32') return false;
  // The new process would lose the channel to a parent such as pm2, and the bytes of arguments that are not UTF-8.
  return process.channel === undefined && !process.argv.some((arg) => arg.includes('\ufffd'));
}
