/** What a command needs to run a follower. Commands load this module on demand. */
export { followerSettings } from './context.js';
export { Follower } from './follower.js';
export { FollowerReporter } from './follower-reporter.js';
