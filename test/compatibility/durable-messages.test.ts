/**
 * Servers of the last release and of this one work together in a durable group, and earlier ones are refused. The recorded texts
 * are the answers and files of a master and two replicas, and the records in the stream while one replica restarted.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { formatVoterStatus, parseVoterStatus } from '../../src/failover/durable/voter-status.js';
import { formatRecord, parseRecord } from '../../src/failover/durable/membership-record.js';
import { formatState, parseState } from '../../src/failover/durable/persistent-state.js';
import { MIN_PROTOCOL_VERSION } from '../../src/failover/protocol-version.js';
import { groupIntroduction } from '../../src/replication/group/replconf-handlers.js';
import { BareGroup } from '../support/bare-group.js';
import { DrivenMachine } from '../support/driven-machine.js';
import { directoryOf, RELEASES } from './release-archives.ts';

type ByServer = Readonly<Record<'master' | 'replica' | 'restarted', string>>;

const pathOf = (release: string): string => join(directoryOf(release), 'durable-messages.json');

describe.each(RELEASES.filter((release) => existsSync(pathOf(release))))('with release %s', (release) => {
  const { records, answers, files } = JSON.parse(readFileSync(pathOf(release), 'utf8')) as {
    readonly records: readonly string[];
    readonly answers: ByServer;
    readonly files: ByServer;
  };

  const master = parseVoterStatus(answers.master)!;
  const other = parseVoterStatus(answers.restarted)!;
  const [masterAddress, replicaAddress, otherAddress] = [
    master,
    parseVoterStatus(answers.replica)!,
    other,
  ].map(({ id }) => master.record!.members.find((member) => member.id === id)!);

  const isRefused = Number(release.split('.')[1]) < MIN_PROTOCOL_VERSION;

  describe('each field is read, and written with the same value, in', () => {
    test('records', () => {
      for (const text of records) expect(formatRecord(parseRecord(text)!)).toBe(text);
    });

    if (!isRefused)
      test('answers', () => {
        for (const text of Object.values(answers)) {
          // No supported release reads `rules`, and each one sends its own version.
          const {
            rules: _rules,
            protocol: _protocol,
            ...fields
          } = JSON.parse(text) as Record<string, unknown>;
          // These two fields are false if they are missing.
          expect({
            wasBehind: false,
            isIncumbent: false,
            ...JSON.parse(formatVoterStatus(parseVoterStatus(text)!)),
          }).toMatchObject(fields);
        }
      });

    test('files', () => {
      for (const text of Object.values(files)) {
        // The origin names the file itself, so it is no part of the state.
        const fields = JSON.parse(text) as { readonly origin?: string };
        expect(JSON.parse(formatState(parseState(text)!, fields.origin))).toMatchObject(fields);
      }
    });
  });

  if (isRefused) {
    test('its replica and its candidate are refused, and learn the way', () => {
      const group = new BareGroup();
      const { promised } = group.stateOf('a')!.status();
      expect(String(group.call('a', 'REPLCONF', 'GROUP-MEMBER', answers.replica))).toMatch(
        /LOADING .*one release at a time/,
      );
      expect(String(group.call('a', 'REPLCONF', 'PREPARE', `99.${other.id}`))).toContain(
        'one release at a time',
      );
      expect(group.stateOf('a')!.status().promised).toEqual(promised);
      expect(group.call('a', 'INFO', 'replication')).toContain('durable_old_releases:');
    });

    test('its master is not followed', () => {
      const group = new BareGroup();
      const { server, replication } = group.member('b').dataService!;
      const introduction = groupIntroduction(replication.group, server, 'b', false)!;
      expect(introduction.refusal(answers.master)).toContain('one release at a time');
      expect(group.call('b', 'INFO', 'replication')).toContain(`durable_old_releases:${group.address('a')}:`);
    });
    return;
  }

  describe('a replica that is upgraded among its servers', () => {
    function upgraded(): DrivenMachine {
      const replica = new DrivenMachine({ master: masterAddress, offset: master.history.offset });
      replica.start({
        saved: parseState(files.replica),
        isFileCopied: true,
        dataset: {
          replicationId: 'history',
          offset: master.history.offset,
          term: undefined,
          ending: 'mark',
          isAhead: false,
        },
      });
      replica.send({ kind: 'persisted', error: null });
      replica.send({ kind: 'handshake-begun' });
      return replica;
    }

    test('names its former id, and follows their master', () => {
      const replica = upgraded();
      const introduction = JSON.parse(formatVoterStatus(replica.machine.status(replica))) as object;
      expect(introduction).toMatchObject({
        formerIds: expect.arrayContaining([replicaAddress.id]),
        record: records.at(-1),
      });
      // A replica has the id of its master only after the introductions. No supported release reads `rules`.
      expect([...Object.keys(introduction), 'masterId', 'rules']).toEqual(
        expect.arrayContaining(Object.keys(JSON.parse(answers.replica) as object)),
      );
      replica.send({ kind: 'master-introduced', master });
      expect(replica.machine.follower.refusal).toBeNull();
      const record = { ...parseRecord(records[0])!, version: master.record!.version + 1 };
      expect(replica.send({ kind: 'record-received', record }).persist?.record).toEqual(record);
    });

    test('wins an election with their answers', () => {
      const replica = upgraded();
      const answerAll = (promised = master.promised): void => {
        for (const { poll, address } of replica.actions('ask')) {
          const answer = address.host === otherAddress.host ? other : master;
          replica.send({ kind: 'answered', poll, address, result: { ...answer, promised, isMaster: false } });
        }
      };
      replica.send({ kind: 'campaign', request: 1, cause: 'ordered' });
      answerAll();
      answerAll(replica.machine.member.promised);
      replica.send({ kind: 'persisted', error: null });
      expect(replica.actions('campaign-ended')).toEqual([
        { do: 'campaign-ended', request: 1, refusal: null },
      ]);
    });
  });
});
