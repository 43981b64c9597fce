import type { Rule } from '../../findings/rule.js';
import type { GroupContext } from '../members.js';

/** A rule that reads the reports of the members. */
export type GroupRule = Rule<GroupContext>;
