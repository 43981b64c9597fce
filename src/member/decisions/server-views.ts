/** The group view as each server of a member sees it (model/server-reports.ts). Without `--shards` that is the member's view. Pure. */
import type { Contact } from '../model/contact.js';
import { isSharded, type MemberName } from '../model/member-list.js';
import { projectionIn } from '../model/server-reports.js';
import { GroupView } from './group-view.js';

export class ServerViews {
  /** Has the reports of all servers. */
  readonly whole: GroupView;
  /** One for each server that the layout gives this member. */
  readonly own: readonly GroupView[];

  constructor(readonly member: GroupView) {
    const projection = isSharded(member.list) ? projectionIn(member.group) : null;
    if (projection === null) {
      this.whole = member;
      this.own = [member];
      return;
    }
    const { group, list } = projection;
    const contacts = new Map<MemberName, Contact>();
    for (const [name, server] of projection.servers) {
      const contact = member.contacts.get(server.member);
      if (contact !== undefined && contact.kind !== 'answered') contacts.set(name, contact);
    }
    // The member's own report is never outdated.
    const local: Contact = { kind: 'answered', report: member.own, secret: null, round: Infinity };
    for (const contact of [local, ...member.contacts.values()])
      if (contact.kind === 'answered')
        for (const report of projection.reportsOf(contact.report))
          contacts.set(report.name, { ...contact, report });
    const [first, ...others] = projection.reportsOf(member.own);
    // A member without servers is like a spare of a cluster.
    this.whole = new GroupView(first ?? { ...member.own, list, group }, group, contacts);
    this.own =
      first === undefined
        ? []
        : [this.whole, ...others.map((report) => new GroupView(report, group, contacts, this.whole))];
  }

  of(server: MemberName): GroupView | undefined {
    return this.own.find(({ own }) => own.name === server);
  }
}
