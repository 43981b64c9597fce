/** The command of `up --exec` inherits no address of another deployment. */
import { expect, test } from 'vitest';
import { redirectedVariables } from '../../../../src/apps/vedette/exec-environment-variables.js';

const OWN = { VEDETTE_MASTER: '127.0.0.1:6379', VEDETTE_SENTINELS: '127.0.0.1:26379,127.0.0.1:26380' };

test.each([undefined, '', 'redis://cache.example', 'redis://:a@127.0.0.1:6390/2', 'unix:///run/redis.sock'])(
  'REDIS_URL=%s is replaced',
  (url) => {
    expect(redirectedVariables({ REDIS_URL: url, VEDETTE_NODES: 'cache.example:7000' }, OWN)).toEqual({
      REDIS_URL: 'redis://127.0.0.1:6379',
      VEDETTE_NODES: '',
    });
  },
);

test.each(['redis://localhost/3', 'redis+sentinel://:secret@127.0.0.1:26380/mymaster'])(
  'REDIS_URL=%s names the topology, and stays',
  (url) => {
    expect(redirectedVariables({ REDIS_URL: url }, OWN)).toEqual({ REDIS_URL: url });
  },
);
