/** Runs `npm start` without a user: writes through its proxy, and ends it. Further arguments go to `npm start`. */
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { NpmStart } from '../test/support/npm-start.ts';

const started = new NpmStart(process.argv.slice(2), process.env);
let redis: Redis | undefined;
try {
  const [, port] = await started.prints(/^\s*proxy\s+127\.0\.0\.1:(\d+)\s/m);
  redis = new Redis({ host: '127.0.0.1', port: Number(port) });
  await redis.set('greeting', 'hello');
  assert.equal(await redis.get('greeting'), 'hello');
  console.log(`${started.output}\nThe proxy has taken a write.`);
} finally {
  redis?.disconnect();
  await started.stop();
}
