import { expect, test } from 'vitest';
import { needs } from '../support/programs.js';
import { CLI, compareProgram, OWN_PROGRAM } from './compare-program.js';

needs('posix', 'loopback-addresses');

/** Counts the keys of the shard that has the program's list. */
const COUNT_KEYS = `printf 'LLEN app:list\\nDBSIZE\\n' | ${CLI} -c -p $VEDETTE_PORT --user app --pass secret --no-auth-warning | tail -1`;

test(
  'compare --exec counts the writes that a program has lost, and a limit sets the status',
  { timeout: 240_000 },
  async () => {
    const { status, output, errors, trial, own } = await compareProgram(
      [
        ...[
          '--topology',
          'cluster',
          '--fault',
          'split-brain',
          '--config',
          'redis.conf',
          '--hold',
          '1s',
          '--verbose',
          '--max-lost',
          '0',
        ],
        ...['--exec', `APP_USER=app APP_PASSWORD=secret ${OWN_PROGRAM}`],
        ...['--check', `echo $VEDETTE_FAULT: $(${COUNT_KEYS}) key`],
      ],
      {
        'redis.conf': 'cluster-node-timeout 2000\nuser default off\nuser app on >secret ~app:* +@all -setbit',
      },
    );
    expect(status, errors).toBe(2);
    const { writes, program } = trial();
    expect(writes.lost).toBeGreaterThan(0);
    expect(own()).toEqual({ lost: writes.lost, members: '', url: expect.stringContaining('127.0.0.1') });
    expect(program).toMatchObject({
      exitStatus: 0,
      uncheckedWrites: 0,
      errorReplies: { CLUSTERDOWN: expect.any(Number) },
    });
    expect(trial().evidence!.lost.unreplicated).toBeGreaterThan(0);
    expect(trial().check).toEqual({ exitStatus: 0, output: 'split-brain: 1 key\n' });
    expect(errors).toContain('fails the fault split-brain under Cluster');
    expect(output).toMatch(/lost by asynchronous replication[^]*durable mode[^]*cluster-node-timeout\s+2000/);
  },
);
