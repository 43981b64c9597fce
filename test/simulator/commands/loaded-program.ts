/**
 * The `vedette` command, with the modules that it would load on demand. Reading a module takes real time, so the first run
 * of a process would differ from later ones. test/simulation/careless-operator.test.ts checks that the list is complete.
 */
import '../../../src/apps/vedette/accept-loss/accept-loss.js';
import '../../../src/apps/vedette/backup/backup.js';
import '../../../src/apps/vedette/backup/list-backups.js';
import '../../../src/apps/vedette/backup/restore.js';
import '../../../src/apps/vedette/reshard/reshard.js';
import '../../../src/apps/vedette/serve/changes-and-secret-commands.js';
import '../../../src/apps/vedette/serve/member-discovery.js';
import '../../../src/apps/vedette/serve/member-client.js';
import '../../../src/apps/vedette/serve/admin-commands.js';
import '../../../src/apps/vedette/status/can-stop.js';
import '../../../src/apps/vedette/status/harden.js';
import '../../../src/apps/vedette/status/history.js';
import '../../../src/apps/vedette/status/load-command.js';
import '../../../src/apps/vedette/status/status.js';
import '../../../src/apps/vedette/status/watch.js';
import '../../../src/apps/vedette/verify/resync.js';
import '../../../src/apps/vedette/verify/verify.js';
import '../../../src/operations/backup/following/index.js';
import '../../../src/operations/backup/restoring/replay-server.js';
import '../../../src/operations/backup/snapshot-rewriting.js';
import '../../../src/operations/backup/taking/migrating-slot-copier.js';

export { runVedette } from '../../../src/apps/vedette/program.js';
