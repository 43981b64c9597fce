/** The logs of a release during one step. They are followed from its start, because a deleted pod takes its log with it. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** More than a release has pods. */
const MAX_PODS = 50;

export class Logs {
  #followed = [];

  constructor({ namespace, selector }) {
    this.namespace = namespace;
    this.command = ['logs', '--selector', selector, '--prefix', '--tail=-1', '--ignore-errors'];
  }

  follow() {
    this.follower = this.namespace.startKubectl(
      ...this.command,
      '--follow',
      `--max-log-requests=${MAX_PODS}`,
    );
    this.follower.stdout.on('data', (chunk) => this.#followed.push(chunk));
  }

  stop() {
    this.follower?.kill();
  }

  async save(folder) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'first-pods.log'), Buffer.concat(this.#followed));
    const commands = {
      'last-pods.log': this.command,
      'restarted-containers.log': [...this.command, '--previous'],
      'pods-and-events.txt': ['get', 'pods,events', '--output', 'wide'],
    };
    // A failure here is saved too, so that it does not hide that of the step.
    for (const [name, command] of Object.entries(commands))
      writeFileSync(
        join(folder, name),
        await this.namespace.kubectl(...command).catch(({ message }) => message),
      );
  }
}
