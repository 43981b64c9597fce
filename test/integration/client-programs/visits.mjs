// Counts a visit at REDIS_URL with node-redis.
import { createClient } from 'redis';

const redis = createClient({ url: process.env.REDIS_URL }).on('error', console.error);
await redis.connect();
console.log(await redis.incr('visits'));
await redis.close();
