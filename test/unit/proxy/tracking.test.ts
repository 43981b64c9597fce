import { expect, test } from 'vitest';
import { ConnectionState } from '../../../src/proxy/state/connection-state.js';
import { TrackingPeer } from '../../../src/proxy/state/tracking.js';

test('a tracking client drops its cache once when it has had no server for ten seconds', () => {
  const pushes: string[] = [];
  const state = new ConnectionState();
  state.protocol = 3;
  const events = { push: (message: Buffer) => pushes.push(String(message)), onReceiverLost: () => undefined };
  const peer = new TrackingPeer(new Map(), state, events);
  peer.noteTracking(['CLIENT', 'TRACKING', 'ON']);
  peer.onLinkLost();
  const counts = Array.from({ length: 30 }, () => (peer.tick(), pushes.length));
  expect(counts.indexOf(1)).toBe(9);
  expect(pushes).toEqual(['>2\r\n$10\r\ninvalidate\r\n_\r\n']);
});
