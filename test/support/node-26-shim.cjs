/** Gives Node 22 what the package uses of Node 26, because Wine cannot run that release (scripts/oracles.mjs). */
'use strict';

function addMethod(target, name, value) {
  Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

for (const { prototype } of [Map, WeakMap]) {
  addMethod(prototype, 'getOrInsertComputed', function (key, compute) {
    if (!this.has(key)) this.set(key, compute(key));
    return this.get(key);
  });
  addMethod(prototype, 'getOrInsert', function (key, value) {
    return this.getOrInsertComputed(key, () => value);
  });
}
addMethod(RegExp, 'escape', (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&'));
Object.defineProperty(process.versions, 'node', { value: '26.0.0' });
// Wine's console has no title, and this release aborts when it reads an empty one.
process.title = 'node';
