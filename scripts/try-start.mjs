/** Runs `npm start` without a user: writes through its proxy, and ends it. Further arguments go to `npm start`. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';

const isWindows = process.platform === 'win32';
// On Windows npm is a script for the shell.
const child = spawn('npm', ['start', '--', ...process.argv.slice(2)], {
  cwd: fileURLToPath(new URL('..', import.meta.url)),
  env: { ...process.env, NO_COLOR: '1' },
  shell: isWindows,
  detached: !isWindows,
  stdio: ['ignore', 'pipe', 'inherit'],
});
const ended = once(child, 'close');

const port = await new Promise((resolve, reject) => {
  let output = '';
  child.stdout.on('data', (chunk) => {
    process.stdout.write(chunk);
    output += chunk;
    const address = /^\s*proxy\s+127\.0\.0\.1:(\d+)\s/m.exec(output);
    if (address !== null) resolve(Number(address[1]));
  });
  ended.then(() => reject(new Error('npm start has ended before it named its proxy.')), reject);
});
const redis = new Redis({ host: '127.0.0.1', port });
try {
  await redis.set('greeting', 'hello');
  assert.equal(await redis.get('greeting'), 'hello');
  console.log('The proxy has taken a write.');
} finally {
  redis.disconnect();
  if (isWindows) spawnSync('taskkill', ['/pid', String(child.pid), '/t', '/f']);
  else process.kill(-child.pid, 'SIGINT');
  await ended;
}
