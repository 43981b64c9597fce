/** Reads the `#` fields of an object through the debugger's protocol, which answers synchronously inside its own process. */
import { Session } from 'node:inspector';

interface Described {
  readonly objectId?: string;
}

const SLOT = 'vedetteInspected';
const declaresFields = new WeakMap<object, boolean>();

function hasPrivateFields(prototype: object | null): boolean {
  if (prototype === null) return false;
  if (!declaresFields.has(prototype)) {
    const isOwn = /\bthis\.#/.test(String(prototype.constructor));
    declaresFields.set(
      prototype,
      isOwn || hasPrivateFields(Object.getPrototypeOf(prototype) as object | null),
    );
  }
  return declaresFields.get(prototype)!;
}

/** The names and values of the `#` fields that hold an object. */
export function privateEntries(owner: object): [string, unknown][] {
  if (!hasPrivateFields(Object.getPrototypeOf(owner) as object | null)) return [];
  const session = new Session();
  const post = <Result>(method: string, parameters: object): Result => {
    let outcome: [Error | null, unknown] = [new Error(`${method} has not answered`), null];
    session.post(method, parameters, (error, result) => (outcome = [error, result]));
    if (outcome[0] !== null) throw outcome[0];
    return outcome[1] as Result;
  };
  const exchange = { owner, entries: [] as [string, unknown][] };
  Reflect.set(globalThis, SLOT, exchange);
  session.connect();
  try {
    const { objectId } = post<{ result: Described }>('Runtime.evaluate', {
      expression: `${SLOT}.owner`,
    }).result;
    const { privateProperties = [] } = post<{ privateProperties?: { name: string; value?: Described }[] }>(
      'Runtime.getProperties',
      { objectId, ownProperties: true },
    );
    for (const { name, value } of privateProperties) {
      if (value?.objectId === undefined) continue;
      const functionDeclaration = `function () { ${SLOT}.entries.push(['${name}', this]); }`;
      post('Runtime.callFunctionOn', { objectId: value.objectId, functionDeclaration });
    }
    return exchange.entries;
  } finally {
    session.disconnect();
    Reflect.deleteProperty(globalThis, SLOT);
  }
}
