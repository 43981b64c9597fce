/** The parts with which a command runs a follower. Commands load this module on demand. */
export { followerSettings } from './context.js';
export { Follower } from './follower.js';
export { Notes } from './notes.js';
