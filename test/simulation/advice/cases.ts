/**
 * Declares the tests in which an operator follows the advice of `vedette status` in random broken states.
 *
 * Following the advice must improve the verdict, and lose no key without a warning.
 */
import { appendFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SEED } from '../../support/fixed-seeds.js';
import { drawCase } from '../verdict/experiment.js';
import { drawGroupCase, groupSite } from './group-site.js';
import { instanceSite } from './instance-site.js';
import { followAdvice, type Site } from './operator.js';

/** A case takes seconds of CPU time. The long limit only protects against a busy machine. */
const CASE_LIMIT_MS = 60_000;

function testSites<Case>(
  kind: string,
  first: number,
  count: number,
  draw: (seed: number) => Case,
  siteOf: (drawn: Case) => Site,
): void {
  test(
    `the advice loses no key silently and improves the verdict of ${kind}`,
    { timeout: count * CASE_LIMIT_MS },
    async () => {
      let actionCount = 0;
      for (let number = first; number < first + count; number++) {
        const drawn = draw(SEED + number);
        const { violation, actions, outputs } = await followAdvice(siteOf(drawn));
        actionCount += actions.length;
        // For reading the messages.
        if (process.env.VEDETTE_STATUS_LOG !== undefined)
          appendFileSync(
            process.env.VEDETTE_STATUS_LOG,
            outputs.map((output) => `=== ${JSON.stringify(drawn)} ${actions.length}\n${output}`).join(''),
          );
        expect.soft(violation, JSON.stringify(drawn)).toBeNull();
      }
      expect(actionCount).toBeGreaterThan(0);
    },
  );
}

export function testGroups(first: number, count: number): void {
  testSites('groups', first, count, drawGroupCase, groupSite);
}

export function testInstances(first: number, count: number): void {
  testSites('sentinels and clusters', first, count, drawCase, instanceSite);
}
