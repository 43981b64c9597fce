/** A queue and a worker of BullMQ, with the options of ioredis in its argument. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const { env } = process;
const addressOf = (text) => ({ host: text.split(':')[0], port: Number(text.split(':')[1]) });
const connection = {
  ...(env.VEDETTE_PROXY
    ? addressOf(env.VEDETTE_PROXY)
    : { sentinels: env.VEDETTE_SENTINELS.split(',').map(addressOf), name: env.VEDETTE_MASTER_NAME }),
  ...JSON.parse(process.argv[2]),
};
const report = (error) => console.error(error.message);
const queue = new Queue('jobs', { connection }).on('error', report);
new Worker('jobs', () => Promise.resolve(), { connection, drainDelay: 1 }).on('error', report);
for (;;) {
  await queue.add('job', {}).catch(report);
  await sleep(50);
}
