/**
 * Clients with a known behavior, and the verdict that each must get: `pass`, `unmeasured`, or the first cause of the failure.
 *
 * A client has threads, and each part of a thread has a connection of its own. By default a part sends its command every 20 ms, has a
 * timeout of a second, and asks a sentinel for the master after each error (client.mjs).
 */
const orders = { command: 'SADD orders #' };
const news = { command: 'PUBLISH news #' };
const audit = { command: 'SET audit #', everyMs: 4000 };
const consumer = { command: 'BRPOP jobs 1', timeoutMs: 2000 };
const cache = { command: 'EXISTS page:#', everyMs: 200, retryMs: 600 };
const flags = { command: 'EXISTS flags', everyMs: 100 };
const listener = { channel: 'news', command: null, timeoutMs: null, everyMs: 0 };
const subscriber = { channel: 'alerts', command: 'PING', everyMs: 500 };
const warmer = { command: 'HSET product:# name x', everyMs: 3_600_000 };
const pool = [warmer, warmer, warmer, { ...orders, first: warmer.command }];
const script = (text) => ({ command: `EVAL "return redis.call(${text})" 1 jobs #` });
const request = { closes: true, onError: 'skip' };
const fixed = { finds: 'never' };
const watchful = { finds: 'each time' };
const patient = { timeoutMs: null };

const client = (fault, verdict, ...threads) => ({ fault, verdict, threads });
const resending = (verdict, thread) => ({ ...client('partition-client', verdict, thread), maxRepeated: 0 });
const bullMq = (topology, fault, verdict, options) => ({ topology, fault, verdict, options });

export const CLIENTS = {
  prompt: client('partition-master', 'pass', orders),
  'long-timeout': client('partition-master', 'pass', { ...orders, timeoutMs: 5000 }),
  'two-in-turn': client('partition-master', 'pass', [{ ...orders, retryMs: 600 }, cache]),
  'leaves-sockets-open': client('partition-master', 'pass', { ...orders, onError: 'leave open' }),
  'connection-per-command': client('kill', 'pass', { ...orders, closes: true }),
  publisher: client('partition-master', 'pass', orders, news),
  'rare-connection': client('partition-master', 'pass', orders, audit),
  'pool-with-a-spare': client('partition-master', 'pass', orders, { ...orders, everyMs: 3_600_000 }),
  'blocking-consumer': client('partition-master', 'pass', orders, consumer),
  'twin-workers': client('split-brain', 'pass', { ...orders, ...watchful }, { ...orders, ...watchful }),
  'rare-request': client('kill', 'pass', orders, { ...audit, ...request }),
  'warmed-pool': client('kill', 'pass', ...pool),
  'warmed-pool-in-a-partition': client('partition-master', 'pass', ...pool),
  subscriber: client('partition-master', 'pass', orders, subscriber),
  listener: client('kill', 'pass', orders, news, listener),
  'resends-a-harmless-script': resending('pass', script("'SADD', KEYS[1], ARGV[1]")),
  bullmq: bullMq('guarded-sentinel', 'kill', 'pass', {}),
  'bullmq-with-timeout': bullMq('guarded-sentinel', 'partition-master', 'pass', { socketTimeout: 3000 }),
  'bullmq-with-serve': bullMq('serve', 'partition-master', 'pass', {}),

  'no-timeout': client('partition-master', 'stuck', { ...orders, ...patient }),
  'one-address': client('kill', 'never-asked', { ...orders, ...fixed }),
  'one-address-with-timeout': client('partition-master', 'never-asked', { ...orders, ...fixed }),
  'deaf-to-sentinels': client('split-brain', 'former-master', orders),
  crashes: client('kill', 'exited', { ...orders, onError: 'exit' }),
  'dead-producer': client('kill', 'stuck', orders, { command: 'SADD payments #', onError: 'give up' }),
  'publisher-without-timeout': client('partition-master', 'stuck', orders, { ...news, ...patient }),
  'publisher-left-behind': client('split-brain', 'former-master', { ...orders, ...watchful }, news),
  'rare-connection-without-timeout': client('partition-master', 'stuck', orders, { ...audit, ...patient }),
  'consumer-without-timeout': client('partition-master', 'stuck', orders, {
    command: 'BRPOP jobs 0',
    ...patient,
  }),
  'twin-without-timeout': client('partition-master', 'stuck', orders, { ...orders, ...patient }),
  'bullmq-without-timeout': bullMq('guarded-sentinel', 'partition-master', 'stuck', {}),
  'twin-with-one-address': client('kill', 'former-master', orders, { ...orders, ...fixed }),
  'rare-connection-with-one-address': client('kill', 'former-master', orders, { ...audit, ...fixed }),
  'rare-request-with-one-address': client('kill', 'former-master', orders, {
    ...audit,
    ...request,
    ...fixed,
  }),
  'twin-request-with-one-address': client('partition-master', 'former-master', orders, {
    ...audit,
    ...orders,
    ...request,
    ...fixed,
  }),
  'reader-with-one-address': client('kill', 'stuck', orders, { ...flags, ...fixed }),
  'listener-in-a-partition': client('partition-master', 'stuck', orders, news, listener),
  'subscriber-with-one-address': client('kill', 'stuck', orders, { ...subscriber, ...fixed }),
  'resends-a-script': resending('repeated', script("'RPUSH', KEYS[1], ARGV[1]")),
  // The trial sees no attempt of this one, so it must neither pass nor fail it.
  'hourly-connection': client('partition-master', 'unmeasured', orders, { ...audit, everyMs: 3_600_000 }),
  // A restart of a master without persistence empties its replicas, whatever the client does.
  emptied: { ...client('restart', 'empty-restart', orders), topology: 'sentinel', maxLost: 0 },
};
