/**
 * The cost of an idle machine in a group, and with shards. It needs Linux.
 *
 *   npm run bench -- idle-shards [--shards 4] [--seconds 30]
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ServedMembers } from '../support/served-members.ts';
import { cpuNs, printTable, readOptions } from './support/harness.mjs';

const { shards, seconds } = readOptions({ shards: 4, seconds: 30 });
const MEMBERS = [1, 2, 3];
const SETTLING_MS = 45_000;

function megabytesOf(pids, field) {
  const kilobytes = pids.map(
    (pid) =>
      new RegExp(`^${field}: +(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'latin1'))[1],
  );
  return Math.round(kilobytes.reduce((sum, each) => sum + Number(each), 0) / 1024 / MEMBERS.length);
}

async function percentOf(pids) {
  const usedNs = () => cpuNs(...pids.map((pid) => ({ pid })));
  const beforeNs = usedNs();
  await sleep(1000 * seconds);
  return ((usedNs() - beforeNs) / seconds / 1e7 / MEMBERS.length).toFixed(2);
}

async function measure({ name, members }) {
  const pids = MEMBERS.flatMap((number) => members.pidsOf(number));
  const [all, own] = await Promise.all(
    [pids, MEMBERS.map((number) => members.pidsOf(number)[0])].map(percentOf),
  );
  return {
    'one machine of': name,
    processes: pids.length / MEMBERS.length,
    '% of a core': all,
    'of that, the member': own,
    'RSS, MB': megabytesOf(pids, 'Rss'),
    'PSS, MB': megabytesOf(pids, 'Pss'),
  };
}

// Both run at the same time, so other load on this machine affects them alike.
const groups = [
  { name: 'a group', members: new ServedMembers(7379), flags: [] },
  { name: `${shards} shards`, members: new ServedMembers(7380), flags: ['--shards', String(shards)] },
];
try {
  for (const { members, flags } of groups) {
    for (const number of MEMBERS) members.start(number, MEMBERS, ...flags);
    await members.untilReady(...MEMBERS);
  }
  await sleep(SETTLING_MS);
  printTable(`Without clients, over ${seconds} s`, await Promise.all(groups.map(measure)));
} finally {
  await Promise.all(groups.map(({ members }) => members.close()));
}
