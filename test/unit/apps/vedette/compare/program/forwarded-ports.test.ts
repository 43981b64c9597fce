import { expect, onTestFinished, test } from 'vitest';
import { FaultNetwork } from '../../../../../../src/apps/topologies/fault-network.js';
import { ForwardedPorts } from '../../../../../../src/apps/vedette/compare/program/forwarded-ports.js';
import { createNodePlatform } from '../../../../../../src/base/platform/node/index.js';

test.each([
  'PORT',
  'redis://127.0.0.1:PORT',
  '-MOVED 12001 127.0.0.1:PORT\r\n',
  '*2\r\n$9\r\n127.0.0.1\r\n$5\r\nPORT\r\n',
  '*3\r\n:10923\r\n:12001\r\n*3\r\n$9\r\n127.0.0.1\r\n:PORT\r\n',
  '$4\r\nport\r\n$5\r\nPORT\r\n$6\r\noffset\r\n$5\r\n12001\r\n',
  'mymaster 127.0.0.1 12002 127.0.0.1 PORT',
  'id 127.0.0.1:PORT@22001 master - 0 0 1 connected 12001-16383',
])('in %j only the port of the member is replaced', async (text) => {
  const platform = createNodePlatform();
  const network = new FaultNetwork(platform);
  const ports = new ForwardedPorts(platform, network);
  onTestFinished(() => {
    network.close();
    ports.release();
  });
  const port = await ports.forward({ host: '127.0.0.1', port: 12_001 });
  expect(ports.translate(text.replace('PORT', '12001'))).toBe(text.replace('PORT', String(port)));
});
