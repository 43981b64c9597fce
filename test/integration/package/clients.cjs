/** Sends a command with each client library, for the settings of fake timers that docs/reference/library.md names. */
const assert = require('node:assert');
const { Redis } = require('ioredis');
const { createClient } = require('redis');

exports.pingWithClients = async ({ startServer }) => {
  const server = await startServer();
  const ioredis = new Redis(server.ioredis());
  const nodeRedis = createClient(server.nodeRedis());
  try {
    await nodeRedis.connect();
    assert.strictEqual(await ioredis.ping(), 'PONG');
    assert.strictEqual(await nodeRedis.ping(), 'PONG');
  } finally {
    ioredis.disconnect();
    nodeRedis.destroy();
    await server.stop();
  }
};
