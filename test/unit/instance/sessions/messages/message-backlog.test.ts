/** The positions from which a subscriber can resume. */
import { expect, it } from 'vitest';
import { encodeCommand } from '../../../../../src/base/resp/command-writer.js';
import { MessageBacklog } from '../../../../../src/instance/sessions/messages/message-backlog.js';

const MESSAGE = encodeCommand(['PUBLISH', 'channel', 'text']);

it('a subscriber cannot resume after a message that the new master never got', () => {
  const backlog = new MessageBacklog('old', 0, 1024);
  backlog.continueUnder('new');
  backlog.append(MESSAGE, 0, MESSAGE.length);
  expect(backlog.spansAfter('old', 0)).toContainEqual({ id: 'new', start: 0, end: MESSAGE.length });
  expect(backlog.spansAfter('old', MESSAGE.length)).toBe('it lacks messages of the former master');
});

it('a subscriber cannot resume inside a message', () => {
  const backlog = new MessageBacklog('master', 0, 1024);
  backlog.append(MESSAGE, 0, MESSAGE.length);
  expect(backlog.read({ id: 'master', start: 1, end: backlog.end }, () => expect.unreachable())).toBe(false);
});
