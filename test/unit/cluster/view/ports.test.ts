import { expect, test } from 'vitest';
import { formatNodesFile, parseNodesFile } from '../../../../src/cluster/nodes-file/codec.js';
import type { ClusterView } from '../../../../src/cluster/view/cluster-view.js';
import { clientPort, replicationPortOf, setBusTls } from '../../../../src/cluster/view/ports.js';

const ID = 'a'.repeat(40);
const SHARD = 'b'.repeat(40);
const LINE = `${ID} 127.0.0.1:7000@17000,,tls-port=7001,shard-id=${SHARD} myself,master - 0 0 1 connected`;
const TEXT = `${LINE}\nvars currentEpoch 1 lastVoteEpoch 0\n`;

function read(text: string, isBusTls: boolean): ClusterView {
  return parseNodesFile(text, { nowMs: 0, isBusTls, newShardId: () => SHARD });
}

test.each([false, true])('clients are told the port that fits their connection; TLS bus: %s', (isBusTls) => {
  const view = read(TEXT, isBusTls);
  expect([clientPort(view.myself, view, false), clientPort(view.myself, view, true)]).toEqual([7000, 7001]);
  expect(view.myself.port).toBe(isBusTls ? 7001 : 7000);
});

test('replicas follow a node by its TLS port if replication uses TLS', () => {
  const view = read(TEXT, false);
  expect(replicationPortOf(view.myself, view)).toBe(7000);
  view.isReplicationTls = true;
  expect(replicationPortOf(view.myself, view)).toBe(7001);
});

test('nodes.conf is the same with and without TLS on the bus, and after a change', () => {
  const view = read(TEXT, true);
  expect(formatNodesFile(view)).toBe(TEXT);
  setBusTls(view, false);
  expect(formatNodesFile(view)).toBe(TEXT);
  expect(clientPort(view.myself, view, true)).toBe(7001);
});

test('a line of Redis with the TLS port first is understood', () => {
  const text = TEXT.replace(':7000@', ':7001@').replace('tls-port=7001', 'tcp-port=7000');
  for (const isBusTls of [false, true]) {
    const view = read(text, isBusTls);
    expect([clientPort(view.myself, view, false), clientPort(view.myself, view, true)]).toEqual([7000, 7001]);
  }
});
