/** `vedette/setup` for Jest, which calls the function that a module in `setupFiles` exports, and waits for it. */
'use strict';

// Jest has these functions only after `setupFiles`. The application would get no REDIS_URL, and use another server.
if (typeof beforeAll === 'function') {
  throw new Error("Put 'vedette/setup' into setupFiles. In other places Jest does not wait for the server.");
}

module.exports = require('./prepare.cjs').prepareTestFile;
