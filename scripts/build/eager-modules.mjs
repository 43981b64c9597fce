/**
 * The bundler wraps each module that an `import()` can reach in a function, and turns its constants and classes into variables.
 * V8 must then read and check them at every use, also in the proxy's hot path. A module that the entry imports runs at startup
 * anyway, so this step takes it out of its wrapper. The bundle already has these modules in the order of their execution.
 */

/** The name in a statement `name(...);`. */
const calleeOf = (statement) => statement.expression?.callee?.name;

/** The statements of `var init_module = __esmMin(() => { ... });`. */
function wrappedBody(statement) {
  const call = statement.declarations?.[0].init;
  return call?.callee?.name === '__esmMin' && !call.arguments[0].async ? call.arguments[0].body.body : null;
}

export async function unwrapEagerModules(code) {
  if (!code.includes('__esmMin')) return code;
  const { parseAst } = await import('rolldown/parseAst');
  const { body: program } = parseAst(code);
  const wrappers = new Map(program.filter(wrappedBody).map((each) => [each.declarations[0].id.name, each]));
  const importsOf = (statements) => statements.map(calleeOf).filter((name) => wrappers.has(name));
  const eager = new Set(importsOf(program));
  for (const name of eager) for (const next of importsOf(wrappedBody(wrappers.get(name)))) eager.add(next);

  const textOf = ({ start, end }) => code.slice(start, end);
  const texts = program.map(textOf);
  const unwrapped = new Set();
  for (const [name, wrapper] of wrappers) {
    if (!eager.has(name)) continue;
    const early = importsOf(wrappedBody(wrapper)).find((each) => !unwrapped.has(each));
    if (early !== undefined) throw new Error(`the bundle has ${name} before its import ${early}`);
    unwrapped.add(name);
    const index = program.indexOf(wrapper);
    const before = program[index - 1];
    const isHoisted = before.kind === 'var' && before.declarations.every(({ init }) => init === null);
    const variables = new Set(isHoisted ? before.declarations.map(({ id }) => id.name) : []);
    const statements = wrappedBody(wrapper)
      .filter((statement) => !wrappers.has(calleeOf(statement)))
      .map((statement) => {
        const { operator, left } = statement.expression ?? {};
        // V8 treats a `let` that is never assigned again as a constant.
        return (operator === '=' && variables.delete(left.name) ? 'let ' : '') + textOf(statement);
      });
    if (isHoisted) texts[index - 1] = variables.size > 0 ? `var ${[...variables].join(', ')};` : '';
    texts[index] = [...statements, `function ${name}() {}`].join('\n');
  }
  const gapBefore = (index) => code.slice(program[index - 1]?.end ?? 0, program[index]?.start);
  return texts.map((text, index) => gapBefore(index) + text).join('') + gapBefore(program.length);
}
