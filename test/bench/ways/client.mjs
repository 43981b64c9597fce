/** The clients of ioredis and node-redis; see clients.mjs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createClient } from 'redis';

const password = process.env.VEDETTE_PASSWORD;
const TIMEOUTS = { socketTimeout: 2000, connectTimeout: 1000 };
/** An error that concerns a command rejects that too, and is counted there. */
const ignore = () => undefined;

/** Each resolves to the function that appends to a list. */
const LIBRARIES = {
  ioredis(address, hasTimeouts) {
    const client = new Redis({
      ...address,
      password,
      ...(hasTimeouts && { ...TIMEOUTS, maxRetriesPerRequest: 0 }),
    }).on('error', ignore);
    return (key, value) => client.rpush(key, value);
  },
  async 'node-redis'(address, hasTimeouts) {
    // Its timeout also ends an idle connection, and by default it does not connect again after that.
    const options = hasTimeouts
      ? { socket: { ...address, ...TIMEOUTS, reconnectStrategy: 100 }, pingInterval: 1000 }
      : { socket: address };
    const client = await createClient({ password, ...options })
      .on('error', ignore)
      .connect();
    return (key, value) => client.rPush(key, value);
  },
};

async function write({ key, library, settings, restMs, host, port }) {
  const push = await LIBRARIES[library]({ host, port }, settings === 'timeouts');
  for (let number = 0; ; number++) {
    const outcome = await push(key, String(number)).then(
      () => 'answered',
      () => 'failed',
    );
    console.log(`${key} ${number} ${outcome}`);
    await sleep(restMs);
  }
}

await Promise.all(JSON.parse(process.argv[2]).map(write));
