/**
 * Runs before npm creates the commands of the package, and does something only on Windows. There npm reads the first line of an
 * executable, and makes a command that starts the program which is named in it. Windows has no `sh`, so this script puts Node
 * and its flags from the second line into the first one. That form does not work everywhere, because BusyBox's `env` has no -S.
 */
'use strict';
const { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');

const FOR_SH = /^#!\/usr\/bin\/env sh(?=\r?\n':' \/\/; exec (node .*) "\$0" "\$@"\r?\n)/;
const EXECUTABLE_MODE = 0o755;

exports.startWithoutSh = function startWithoutSh(directory) {
  for (const name of readdirSync(directory).filter((entry) => entry.startsWith('vedette'))) {
    const path = join(directory, name);
    const text = readFileSync(path, 'utf8').replace(FOR_SH, '#!/usr/bin/env -S $1');
    // A new file, because a package manager may share the old one between projects.
    writeFileSync(`${path}.new`, text, { mode: EXECUTABLE_MODE });
    renameSync(`${path}.new`, path);
  }
};

const isCheckout = existsSync(join(__dirname, '..', 'src'));
if (require.main === module && process.platform === 'win32' && !isCheckout) exports.startWithoutSh(__dirname);
