import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import {
  HandshakeThrottle,
  type Handshake,
} from '../../../../../../src/base/platform/node/tls/handshake-throttle.js';

function handshakeUnder(brake: HandshakeThrottle): Handshake & { isReading: boolean } {
  const handshake = {
    isReading: true,
    stopReading: (): void => void (handshake.isReading = false),
    startReading: (): void => void (handshake.isReading = true),
  };
  brake.add(handshake);
  return handshake;
}

test('after four steps of handshakes the others wait for the next turn', async () => {
  const brake = new HandshakeThrottle();
  const handshake = handshakeUnder(brake);
  for (let turn = 0; turn < 2; turn++) {
    for (let step = 0; step < 4; step++) {
      expect(handshake.isReading).toBe(true);
      brake.recordStep();
    }
    expect(handshake.isReading).toBe(false);
    await nextTurn();
  }
});

test('a connection whose handshake has ended reads at once, and is left to its owner afterwards', async () => {
  const brake = new HandshakeThrottle();
  const handshake = handshakeUnder(brake);
  for (let step = 0; step < 4; step++) brake.recordStep();
  brake.remove(handshake);
  expect(handshake.isReading).toBe(true);
  handshake.stopReading();
  await nextTurn();
  expect(handshake.isReading).toBe(false);
});
