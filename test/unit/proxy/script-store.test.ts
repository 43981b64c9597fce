import { expect, test } from 'vitest';
import { ScriptStore } from '../../../src/proxy/script-store.js';

test('a server that keeps loaded scripts for ever gets a bounded amount of those of EVAL over any number of failovers', () => {
  const store = new ScriptStore();
  const received = new Set<string>();
  store.add('return "loaded"', 'SCRIPT LOAD');
  for (let failover = 0; failover < 10; failover++) {
    store.add('return "usual"', 'EVAL');
    for (let count = 0; count < 400; count++) store.add(`return ${failover}.${count}`, 'EVAL');
    store.add('return "usual"', 'EVAL');
    const sources = store.pinnable(store.sources);
    store.recordPinned(sources);
    expect(sources).toEqual(expect.arrayContaining(['return "loaded"', 'return "usual"']));
    for (const source of sources) received.add(source);
  }
  expect(received.size).toBe(501);
});
