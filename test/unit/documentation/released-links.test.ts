/**
 * Messages, samples and the chart of released versions name these pages, and users keep their copies of them. Each page
 * must have the subject for which it is named, or a link to it. pages.test.ts checks those links.
 */
import { expect, test } from 'vitest';
import { textOf } from '../../support/documentation.js';

const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  'docs/clients.md': ['#each-command-once)'],
  'docs/cluster.md': ['## Six nodes', '## Add nodes', '## On several hosts', '(sharding.md)'],
  'docs/durability.md': ['min-replicas-to-acknowledge', '+failover'],
  'docs/failover.md': ['(guards.md)', '(fast-failover.md)', '#after-a-restart)'],
  'docs/fast-failover.md': ['sentinel down-when-refused', 'cluster-down-when-refused'],
  'docs/guards.md': ['replica-refuse-empty-master', 'preferred-zone', 'unwritable-master', 'forget-after'],
  'docs/limits.md': ['(reference/limits.md)'],
  'docs/monitoring.md': ['alerts.yml', 'vedette watch'],
  'docs/operating.md': ['## Replace a machine', '## Add or remove members'],
  'docs/persistence.md': ['[long strings]', '#a-command-fails)'],
  'docs/production.md': ['#when-two-disks-are-lost)', '#systemd)', '## Docker Compose'],
  'docs/proxy.md': ['#each-command-once)'],
  'docs/security.md': ['(tls.md)'],
  'docs/service.md': ['NotifyAccess=all'],
  'docs/tls.md': ['tls-port', 'tls-replication'],
  'docs/troubleshooting.md': ['propagation-error-behavior', '## When two disks are lost'],
};

test.each(Object.entries(SUBJECTS))(
  '%s leads to the subjects for which releases name it',
  (page, subjects) => {
    expect(subjects.filter((subject) => !textOf(page).includes(subject))).toEqual([]);
  },
);
