/** A scraper that sends a whole password file, as Prometheus does with the chart's Secret. */
import { expect, onTestFinished, test } from 'vitest';
import { openSite, respond } from '../../src/operations/monitoring/web/http-server.js';
import { VirtualWorld } from '../../src/base/platform/virtual/index.js';

test.each([
  ['right\n', 200],
  ['right\nold\n', 200],
  ['new\r\n\r\nright\r\n', 200],
  ['new\nold\n', 401],
  ['\n', 401],
  ['a\nb\nc\nright', 401],
])('the password %j gets the status %i', async (password, status) => {
  const { hash } = new VirtualWorld().createProcess('a');
  const passwordHashes = (): string[] => [hash.sha256Hex('right')];
  const options = { host: '127.0.0.1', port: 0, tls: null, hostNames: null, passwordHashes };
  const site = await openSite(hash, options, () => respond(200, ''));
  onTestFinished(() => site.close());
  const headers = { authorization: `Basic ${btoa(`default:${password}`)}` };
  expect((await fetch(`${site.url}metrics`, { headers })).status).toBe(status);
});
