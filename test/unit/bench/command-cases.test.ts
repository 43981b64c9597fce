/** The benchmark of commands must measure every data command, so that no slow one stays unseen. */
import { describe, expect, it } from 'vitest';
import { dataCommands } from '../../../src/engine/commands/index.js';
import { commandsWithoutCase } from '../../bench/commands/index.mjs';

describe('the cases in test/bench/commands', () => {
  it('run every data command and subcommand', () => {
    expect(commandsWithoutCase(dataCommands)).toEqual([]);
  });

  it('are found to lack a new command and a new subcommand', () => {
    const table = [
      { name: 'get' },
      { name: 'newcommand' },
      { name: 'xinfo', subcommands: [{ name: 'stream' }, { name: 'new' }] },
    ];
    expect(commandsWithoutCase(table)).toEqual(['newcommand', 'xinfo new']);
  });
});
