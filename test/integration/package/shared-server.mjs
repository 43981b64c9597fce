/** The test of several files that share the server of `vedette/setup`. Each file leaves data and an open client behind. */
import assert from 'node:assert';
import { createClient } from 'redis';

// No timeout of a test keeps the process alive at this point.
const redis = await createClient({ url: process.env.REDIS_URL }).connect();
const keysAtImport = await redis.dbSize();

export async function useServer() {
  assert.strictEqual(keysAtImport, 0);
  await redis.set('key', 'value');
  const [, runId] = /run_id:(\w+)/.exec(await redis.info('server'));
  console.log(`server ${runId}`);
}
