/** Prepared reports of members without `--shards`, for the tests of pure decisions. */
import { GroupView } from '../../src/member/decisions/group-view.js';
import { LocalGroupView } from '../../src/member/decisions/local-group-view.js';
import type { Report } from '../../src/member/model/status-report.js';

const NAMES = ['a:6379', 'b:6379', 'c:6379'];

/**
 * A ready member of a group of three.
 * @param view what differs from a replica that is in sync; null without a running server
 * @param fields of the member, and as `server` those of its server
 */
export function reportOf(name: string, view: object | null, fields: Record<string, unknown> = {}): Report {
  const { server, ...member } = fields;
  const usual = {
    master: null,
    isLeading: false,
    isInSync: true,
    acknowledgements: 1,
    term: 0,
    offset: 0,
    node: null,
  };
  return {
    name,
    group: { id: '1', founder: NAMES[0], size: { acknowledgements: 1 }, layout: null },
    list: { names: NAMES, witnesses: [], isCluster: false },
    phase: 'running',
    isReady: true,
    sentinel: null,
    servers: [
      { name, hasData: true, isReady: true, view: view && { ...usual, ...view }, ...(server as object) },
    ],
    ...member,
  } as unknown as Report;
}

/** The view of the first member's server. */
export function localViewOf(...reports: Report[]): LocalGroupView {
  return LocalGroupView.of(GroupView.of(reports)!)!;
}
