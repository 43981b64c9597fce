/**
 * A command that the proxy splits over the slots of a cluster gets the reply that one server would give. After an excused write the
 * values of its keys are unknown until they are written again.
 */
import { ReplyError } from '../../../src/client/reply.js';
import { keptBySessionBytes } from '../plan/knobs.js';
import type { Scene } from '../run/scene.js';
import type { SplitCommand } from '../workload/splitting-client.js';

export function checkSplitReplies(scene: Scene): void {
  const commands: SplitCommand[] = [];
  scene.on('split', (command) => commands.push(command));
  scene.on('settled', () => {
    const isExcused = scene.lossWindows.excusePredicate('replies');
    const failures =
      keptBySessionBytes(scene.plan) > 0 ? [] : commands.filter(({ reply }) => reply instanceof ReplyError);
    const unknownKeys = new Set<string>();
    for (const command of commands) {
      const { args, keys, expected, reply } = command;
      // A read that is sent again can see a later write whose outcome is unknown.
      const isInDoubt =
        isExcused(command) ||
        failures.some(
          ({ sentMs, repliedAtMs }) => sentMs <= command.repliedAtMs && repliedAtMs >= command.sentMs,
        );
      const got = JSON.stringify(reply instanceof ReplyError ? reply.message : reply);
      const due = JSON.stringify(expected);
      if (got !== due && !isInDoubt && !keys.some((key) => unknownKeys.has(key)))
        return scene.violate('true-replies', `${args.join(' ')} got ${got} instead of ${due}`);
      for (const key of args[0] === 'MGET' ? [] : keys) {
        if (isInDoubt) unknownKeys.add(key);
        else unknownKeys.delete(key);
      }
    }
  });
}
