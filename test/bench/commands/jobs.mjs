/**
 * Work of several clients that is measured for each job. `open(server)` returns `run(count)`, which resolves when that
 * many jobs are done, and `close()`.
 */
import { encode } from '../support/connection.mjs';

const WORKER_COUNT = 500;
const BULLMQ_CONCURRENCY = 16;

/** One job at a time goes to one of many blocked workers. The worker finishes it and blocks again. */
async function openWorkers(server, { add, wait, finish }) {
  const producer = await server.connect();
  const workers = [];
  let job = 0;
  let onJobDone = () => {};
  const blockedBefore = /blocked_clients:(\d+)/.exec(await server.administrator.call('INFO', 'clients'))[1];
  for (let index = 0; index < WORKER_COUNT; index++) {
    const worker = await server.connect();
    const onJob = () => {
      if (worker.error === null) {
        const commands = [...finish(job), wait(index)];
        worker.send(commands.map(encode).join(''), commands.length, onJob);
      }
      onJobDone(worker.error);
    };
    worker.send(encode(wait(index)), 1, onJob);
    workers.push(worker);
  }
  await server.waitForInfo('clients', `blocked_clients:${Number(blockedBefore) + WORKER_COUNT}\r`);
  return {
    async run(count) {
      for (let index = 0; index < count; index++) {
        const done = new Promise((resolve) => (onJobDone = resolve));
        await producer.call(...add(++job));
        const error = await done;
        if (error !== null) throw new Error(`${server.program}: ${error}`);
      }
    },
    close: () => [producer, ...workers].forEach((connection) => connection.close()),
  };
}

function openListWorkers(server) {
  return openWorkers(server, {
    add: (job) => ['RPUSH', 'jobs', `job ${job}`],
    wait: () => ['BLPOP', 'jobs', 0],
    finish: () => [],
  });
}

async function openStreamWorkers(server) {
  await server.administrator.call('XGROUP', 'CREATE', 'jobs', 'group', '$', 'MKSTREAM');
  return openWorkers(server, {
    add: (job) => ['XADD', 'jobs', `${job}-0`, 'task', 'resize'],
    wait: (index) => `XREADGROUP GROUP group worker${index} COUNT 1 BLOCK 0 STREAMS jobs >`.split(' '),
    finish: (job) => [['XACK', 'jobs', 'group', `${job}-0`]],
  });
}

/** A job is added, taken by a worker and completed. */
export async function openBullMq(server) {
  const { Queue, Worker } = await import('bullmq');
  const [username, password] = server.login ?? [];
  const connection = { host: server.host ?? '127.0.0.1', port: server.port, username, password };
  const { prefix = 'bull' } = server;
  // BullMQ reads INFO to check the version, and prints a warning for the eviction policy of the production setup.
  const queue = new Queue('jobs', { connection, prefix, skipVersionCheck: true });
  const options = { connection, prefix, skipVersionCheck: true, concurrency: BULLMQ_CONCURRENCY };
  const worker = new Worker('jobs', async ({ data }) => ({ sent: data.number }), options);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  return {
    async run(count) {
      let [added, completed] = [0, 0];
      const allCompleted = new Promise((done, fail) => {
        worker.removeAllListeners('completed').removeAllListeners('error');
        worker.on('completed', () => ++completed === count && done()).on('error', fail);
      });
      const produce = async () => {
        while (added < count) {
          await queue.add('mail', { to: 'someone@example.com', number: added++ }, { removeOnComplete: 1000 });
        }
      };
      await Promise.all([allCompleted, ...Array.from({ length: BULLMQ_CONCURRENCY }, produce)]);
    },
    close: () => Promise.all([worker.close(), queue.close()]),
  };
}

export const jobCases = [
  { name: 'blpop-500-workers', open: openListWorkers, roundCount: 500, warmUpCount: 3000 },
  { name: 'xreadgroup-500-workers', open: openStreamWorkers, roundCount: 500, warmUpCount: 3000 },
  { name: 'bullmq', open: openBullMq, roundCount: 1000, warmUpCount: 4000 },
];
