import type { Rule } from '../../../../../operations/monitoring/model/findings/rule.js';
import type { GroupScene } from '../members.js';

/** A rule that reads the reports of the members. */
export type GroupRule = Rule<GroupScene>;
