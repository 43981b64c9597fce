/** Increments a key with the library of CLIENT and the settings of CLIENT_OPTIONS. Each error is a line in CLIENT_ERRORS. */
import { appendFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const { env } = process;
const library = createRequire(`${env.CLIENT_DIRECTORY}/`)(env.CLIENT);
const options = JSON.parse(env.CLIENT_OPTIONS);
const addressesOf = (list) =>
  list.split(',').map((address) => ({ host: address.split(':')[0], port: Number(address.split(':')[1]) }));
const addresses = addressesOf(env.VEDETTE_PROXY || env.VEDETTE_SENTINELS || env.VEDETTE_NODES);
const name = env.VEDETTE_MASTER_NAME;

const IOREDIS = {
  sentinel: () => new library.Redis({ sentinels: addresses, name, ...options }),
  cluster: () => new library.Cluster(addresses, options),
  proxy: () => new library.Redis(env.REDIS_URL, options),
};
const NODE_REDIS = {
  sentinel: () => library.createSentinel({ name, sentinelRootNodes: addresses, ...options }),
  cluster: () => library.createCluster({ rootNodes: addresses.map((socket) => ({ socket })), ...options }),
  proxy: () => library.createClient({ url: env.REDIS_URL, ...options }),
};

async function connect() {
  if (library.GlideClient !== undefined) {
    const kind = env.VEDETTE_TOPOLOGY === 'cluster' ? library.GlideClusterClient : library.GlideClient;
    return kind.createClient({ addresses, ...options });
  }
  const isNodeRedis = library.createSentinel !== undefined;
  const client = (isNodeRedis ? NODE_REDIS : IOREDIS)[env.VEDETTE_TOPOLOGY]();
  // Only the errors of commands reach an application's callers.
  client.on('error', () => undefined);
  if (isNodeRedis) await client.connect();
  return client;
}

const client = await connect();
// A client that has given up may hold no socket, while its command never settles.
setInterval(() => undefined, 1000);
for (;;) {
  await client
    .incr('counter')
    .catch((error) => appendFileSync(env.CLIENT_ERRORS, `${error.constructor.name}\n`));
  await sleep(20);
}
