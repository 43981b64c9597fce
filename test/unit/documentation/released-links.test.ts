/**
 * Users keep links to the pages and anchors of released versions, which released-links.txt lists. Messages, samples and the chart of
 * those versions name some pages for a subject, so each must have that subject, or lead to it. pages.test.ts checks the links.
 */
import { dirname, join } from 'node:path/posix';
import { expect, test } from 'vitest';
import { anchorsIn } from '../../../scripts/reference/anchors.mjs';
import { hasMoved, textOf } from '../../support/documentation.js';

const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  'docs/clients.md': ['#each-command-once)'],
  'docs/cluster.md': ['## Six nodes', '## Add nodes', '## On several hosts', '(sharding.md)'],
  'docs/durability.md': ['min-replicas-to-acknowledge', '+failover'],
  'docs/failover.md': ['#guards)', '#a-dead-master)', '### After a restart'],
  'docs/fast-failover.md': ['sentinel down-when-refused', 'cluster-down-when-refused'],
  'docs/guards.md': ['replica-refuse-empty-master', 'preferred-zone', 'unwritable-master', 'forget-after'],
  'docs/limits.md': ['proto-max-bulk-len'],
  'docs/monitoring.md': ['alerts.yml', 'vedette watch'],
  'docs/operating.md': ['## Replace a machine', '## Add or remove members'],
  'docs/persistence.md': ['a string that APPEND', '### A command fails'],
  'docs/production.md': ['#when-two-disks-are-lost)', '#systemd)', '## Docker Compose'],
  'docs/proxy.md': ['#each-command-once)'],
  'docs/security.md': ['(service.md#tls)'],
  'docs/service.md': ['NotifyAccess=all'],
  'docs/tls.md': ['tls-port', 'tls-replication'],
  'docs/troubleshooting.md': ['propagation-error-behavior', '## When two disks are lost'],
};

/** The text of a page, or of the sections to which it has moved. */
function contentOf(page: string): string {
  if (!hasMoved(page)) return textOf(page);
  return [...textOf(page).matchAll(/\]\((.*)\)/g)]
    .map(([, link]) => textOf(join(dirname(page), link)))
    .join('\n');
}

const RELEASED = textOf('test/unit/documentation/released-links.txt')
  .trim()
  .split(/\r?\n/)
  .map((line) => line.split(' '))
  .map(([page, ...anchors]) => [page, anchors] as const);

test.each(RELEASED)('%s has its released anchors', (page, anchors) => {
  const present = anchorsIn(textOf(page));
  expect(anchors.filter((anchor) => !present.includes(anchor))).toEqual([]);
  expect(present.filter((anchor, index) => present.indexOf(anchor) !== index)).toEqual([]);
});

test.each(Object.entries(SUBJECTS))(
  '%s leads to the subjects for which releases name it',
  (page, subjects) => {
    expect(subjects.filter((subject) => !contentOf(page).includes(subject))).toEqual([]);
  },
);
