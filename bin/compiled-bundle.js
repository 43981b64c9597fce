/**
 * Loads a bundle, which is one CommonJS file, together with V8's cached code for it. Loading is faster, and code that
 * first runs in a failover is already compiled.
 *
 * V8 crashes with SIGSEGV on code that another release of Node compiled. So the name of a cache file contains
 * everything that the code depends on. If there is no matching cache, the first process writes one, if it can write
 * into the folder.
 */
'use strict';
const fs = require('node:fs');
const Module = require('node:module');
const { basename, dirname, join } = require('node:path');
const { cachedDataVersionTag, setFlagsFromString } = require('node:v8');
const { Script } = require('node:vm');

/** After this time an unfinished cache file counts as left by a killed process. */
const CACHE_WRITE_LIMIT_MS = 60_000;
/**
 * Number of caches that are kept for a bundle. Several releases of Node may use one folder, and processes may have
 * different flags.
 */
const MOST_CACHES = 8;
/** The flags of the executables on which compiled code depends. */
const HEAP_FLAG = /^--[a-z-]*(space-size|growing-percent)=/;
/** Every bundle begins with a hash of its other lines. */
const FIRST_LINE = /^\/\/ ([0-9a-f]+)\n/;

/**
 * Returns the exports of the bundle.
 * @param keeps the functions in a new cache: `all`, or those that were `used` until the process ended, which load faster
 */
exports.loadBundle = function loadBundle(bundlePath, keeps = 'all') {
  const require = Module.createRequire(bundlePath);
  // The programs themselves say that they need Node.
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return require(bundlePath);
  const module = { exports: {} };
  const run = compiledBundle(bundlePath, keeps).script.runInThisContext();
  // Unused functions keep their code, because V8 would drop it after a few garbage collections, and a failover would compile it again.
  // The flag is set only now, because a cache depends on the flags.
  if (keeps === 'all') setFlagsFromString('--no-flush-bytecode');
  run.call(module.exports, module.exports, require, module, bundlePath, dirname(bundlePath));
  return module.exports;
};

/**
 * Returns the bundle as a script whose value is the function by which Node wraps a CommonJS module, and whether the
 * script came from a cache.
 */
function compiledBundle(bundlePath, keeps) {
  // The build writes only ASCII, which is read fastest as latin1.
  const text = fs.readFileSync(bundlePath, 'latin1');
  const hash = FIRST_LINE.exec(text)[1];
  const source = Module.wrap(text);
  const cachePath = cachePathOf(bundlePath, hash);
  const cachedData = readCache(cachePath);
  if (cachedData !== null) {
    const script = new Script(source, { filename: bundlePath, cachedData });
    if (!script.cachedDataRejected) return { script, isFromCache: true };
  }
  let script = null;
  if (keeps === 'all') {
    keepCache(bundlePath, cachePath, () => {
      const code = compileApart(bundlePath);
      script = code === null ? null : new Script(source, { filename: bundlePath, cachedData: code });
      if (script?.cachedDataRejected === false) return code;
      return (script = compileWhole(source, bundlePath)).createCachedData();
    });
  }
  script ??= new Script(source, { filename: bundlePath });
  if (keeps === 'used') {
    process.once('exit', () => keepCache(bundlePath, cachePath, () => script.createCachedData()));
  }
  return { script, isFromCache: false };
}
exports.compiledBundle = compiledBundle;

/** The path of this Node's cache for the text with this hash. */
function cachePathOf(bundlePath, hash) {
  const { version, platform, arch, execPath } = process;
  const dependencies = [
    // Covers V8's version, its flags and the processor's features.
    cachedDataVersionTag(),
    // One release has several builds, for example Debian's and the official one.
    fs.statSync(execPath, { throwIfNoEntry: false })?.size ?? 0,
    // The time shows that the file was changed. It does not tell versions apart, because packages are unpacked with the
    // same time for all of them.
    Math.round(fs.statSync(bundlePath).mtimeMs),
  ].map((number) => number.toString(36));
  return `${bundlePath}.${[version, platform, arch, ...dependencies, hash].join('-')}.cache`;
}

function readCache(path) {
  try {
    return fs.readFileSync(path);
  } catch {
    // A cache that cannot be read is made again.
    return null;
  }
}

/** Writes the cache that `make` returns, if the folder is writable and no other process is writing the same cache. */
function keepCache(bundlePath, path, make) {
  const unfinishedPath = `${path}.${process.pid}`;
  const file = beginCache(path, unfinishedPath);
  if (file === null) return;
  try {
    fs.writeFileSync(file, make());
    fs.fsyncSync(file);
    // Only a complete cache gets its final name.
    fs.renameSync(unfinishedPath, path);
    removeOldCaches(bundlePath);
  } catch {
    // For example, the disk may be full. The next start tries again.
    fs.rmSync(unfinishedPath, { force: true });
  } finally {
    fs.closeSync(file);
  }
}

/**
 * Opens a new file for a cache. Returns null when the folder is read-only or another process is writing the same cache.
 */
function beginCache(path, unfinishedPath) {
  const folder = dirname(path);
  try {
    for (const name of fs.readdirSync(folder)) {
      if (!name.startsWith(`${basename(path)}.`)) continue;
      const { mtimeMs } = fs.statSync(join(folder, name));
      if (Date.now() - mtimeMs < CACHE_WRITE_LIMIT_MS) return null;
      fs.rmSync(join(folder, name));
    }
    return fs.openSync(unfinishedPath, 'wx');
  } catch {
    return null;
  }
}

function removeOldCaches(bundlePath) {
  const folder = dirname(bundlePath);
  const caches = fs
    .readdirSync(folder)
    .filter((name) => name.startsWith(`${basename(bundlePath)}.`) && name.endsWith('.cache'))
    .map((name) => ({ path: join(folder, name), madeAtMs: fs.statSync(join(folder, name)).mtimeMs }))
    .sort((a, b) => b.madeAtMs - a.madeAtMs);
  for (const { path } of caches.slice(MOST_CACHES)) fs.rmSync(path, { force: true });
}

/**
 * Lets a child process make the code, because the compiler's 40 MB would stay with this process for its whole life. Null if
 * that fails.
 */
function compileApart(bundlePath) {
  // In a program that is packed with Node, the executable does not run scripts.
  if (!/^node/i.test(basename(process.execPath)) || process.permission !== undefined) return null;
  const flags = process.execArgv.filter((flag) => HEAP_FLAG.test(flag));
  const { status, stdout } = require('node:child_process').spawnSync(
    process.execPath,
    [...flags, join(__dirname, 'compile.js'), bundlePath],
    {
      env: { ...process.env, NODE_OPTIONS: '', NODE_EXTRA_CA_CERTS: '' },
      maxBuffer: Infinity,
      timeout: CACHE_WRITE_LIMIT_MS,
      windowsHide: true,
    },
  );
  return status === 0 ? stdout : null;
}

/** Compiles every function of the script, not only those that run at the start. */
function compileWhole(source, filename) {
  setFlagsFromString('--no-lazy');
  try {
    return new Script(source, { filename });
  } finally {
    setFlagsFromString('--lazy');
  }
}
exports.compileWhole = compileWhole;
