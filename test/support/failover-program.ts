/** A user's program that kills a master through the library, writes again, and prints `hello again`. */
export const FAILOVER_PROGRAM = `import { Redis } from 'ioredis';
import { startSentinelTopology } from 'vedette';

const topology = await startSentinelTopology();
const redis = new Redis(topology.ioredis());
redis.on('error', () => {});
await redis.set('greeting', 'hello');
await (await topology.master()).kill();
await topology.waitForFailover();
await redis.set('greeting', 'hello again');
console.log(await redis.get('greeting'));
redis.disconnect();
await topology.stop();
`;
