/** What a command needs to run a follower. Commands load this module on demand. */
export { followerSettings } from './continuous-backup-context.js';
export { ContinuousBackup } from './continuous-backup.js';
export { ContinuousBackupReporter } from './continuous-backup-reporter.js';
