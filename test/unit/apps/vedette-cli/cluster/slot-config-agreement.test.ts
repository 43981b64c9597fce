import { expect, test } from 'vitest';
import { configurationSignature } from '../../../../../src/apps/vedette-cli/cluster/slot-config-agreement.js';
import { parseClusterNodes } from '../../../../../src/client/cluster-nodes.js';

const A = 'a'.repeat(40);
const B = 'b'.repeat(40);
const C = 'c'.repeat(40);

function signatureOf(reply: string): string {
  return configurationSignature(parseClusterNodes(reply));
}

test('two nodes agree if the owners of the slots are the same, in any order and with any open slots', () => {
  const one =
    `${A} 127.0.0.1:7000@17000 myself,master - 0 0 7 connected 0-5460 7000 [93->-${B}] [77-<-${B}]\n` +
    `${B} 127.0.0.1:7001@17001,host-b master - 0 1700000000000 2 connected 5461-6999\n` +
    `${C} :0@0 slave,fail,noaddr ${B} 0 1700000000000 2 disconnected\n`;
  const other =
    `${B} 127.0.0.1:7001@17001 myself,master - 0 0 2 connected 5461-6999 [5461->-${A}]\n` +
    `${A} 127.0.0.1:7000@17000 master - 0 0 7 connected 0-5460 7000\n`;
  expect(signatureOf(other)).toBe(signatureOf(one));
  expect(signatureOf(other.replace('5461-6999', '5461-6998'))).not.toBe(signatureOf(one));
});
